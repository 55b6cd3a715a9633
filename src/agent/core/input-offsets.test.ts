import { expect, test } from 'vitest';
import { InputOffsets, writersMax } from './input-offsets.ts';

const data = Uint8Array.of(1, 2, 3);

test('skips resent bytes per writer, and rejects a gap', () => {
  const offsets = new InputOffsets();
  expect(offsets.accept({ writer: 'a', offset: 0 }, data)).toEqual(data);
  expect(offsets.accept({ writer: 'b', offset: 0 }, data)).toEqual(data);
  expect(offsets.accept({ writer: 'a', offset: 1 }, data)).toEqual(Uint8Array.of(3));
  expect(offsets.accept({ writer: 'a', offset: 5 }, data)).toBeUndefined();
});

test('at the limit, rejects new writers and keeps the known ones', () => {
  const offsets = new InputOffsets();
  for (let i = 0; i < writersMax; i++) offsets.accept({ writer: `${i}`, offset: 0 }, data);
  expect(offsets.accept({ writer: 'new', offset: 0 }, data)).toBeUndefined();
  expect(offsets.accept({ writer: '0', offset: 0 }, data)).toHaveLength(0);
});
