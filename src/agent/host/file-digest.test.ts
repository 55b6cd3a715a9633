import { expect, test } from 'vitest';
import { Checksum } from './file-digest.ts';

function digestOf(...parts: Uint8Array[]): number {
  const sum = new Checksum();
  for (const part of parts) sum.update(part);
  return sum.digest();
}

const content = Uint8Array.from({ length: 600 }, (_, at) => at % 251);

test('the checksum stays the same in each release, because cells compare it', () => {
  // The first test case of GCM's specification.
  expect(digestOf()).toBe(0x58e2fccefa7e);
});

test('it does not matter where the content is cut', () => {
  for (const at of content.keys())
    expect(digestOf(content.subarray(0, at), content.subarray(at))).toBe(digestOf(content));
});

test('each flipped bit, each rotation and each number of zeros has a checksum of its own', () => {
  const all = [...content].flatMap((byte, at) => [
    ...Array.from({ length: 8 }, (_, bit) => digestOf(content.with(at, byte ^ (1 << bit)))),
    digestOf(content.subarray(at), content.subarray(0, at)),
    digestOf(new Uint8Array(at)),
  ]);
  expect(new Set(all).size).toBe(all.length);
});
