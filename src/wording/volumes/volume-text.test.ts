import { expect, test } from 'vitest';
import type { CellId } from '../../model/ids.ts';
import { setText } from './volume-text.ts';

const copy = { id: 'old', kind: 'aside', cellId: 'a' as CellId, epoch: 1, at: 0, bytes: 2_048 } as const;

test.each([
  [{}, 'old copy on a, 2K, with data as of 25 s ago'],
  [{ lostWrites: { from: 0, until: 0 } }, 'old copy on a, 2K, replaced by a failover 25 s ago'],
  [{ damage: 'empty' }, 'old copy on a (damaged: empty), with data as of 25 s ago'],
])('describes only what is known about a copy with %j', (fields, text) => {
  expect(setText({ ...copy, ...fields }, 25_000)).toBe(text);
});
