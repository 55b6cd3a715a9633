import { expect, test } from 'vitest';
import { Checksum } from './file-digest.ts';

function digestOf(...parts: Uint8Array[]): number {
  const sum = new Checksum();
  for (const part of parts) sum.update(part);
  return sum.digest();
}

const content = Uint8Array.from({ length: 600 }, (_, at) => at % 251);

test('the checksum is stable across releases, because cells compare it', () => {
  // The first test case of GCM's specification.
  expect(digestOf()).toBe(0x58e2fccefa7e);
});

test('the checksum does not depend on chunk boundaries', () => {
  for (const at of content.keys())
    expect(digestOf(content.subarray(0, at), content.subarray(at))).toBe(digestOf(content));
});

test('every bit flip, rotation and run of zeros has a distinct checksum', () => {
  const all = [...content].flatMap((byte, at) => [
    ...Array.from({ length: 8 }, (_, bit) => digestOf(content.with(at, byte ^ (1 << bit)))),
    digestOf(content.subarray(at), content.subarray(0, at)),
    digestOf(new Uint8Array(at)),
  ]);
  expect(new Set(all).size).toBe(all.length);
});
