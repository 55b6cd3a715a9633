import { expect, test } from 'vitest';
import { buildVolume } from '../../test/kit/volumes/volume-play.ts';
import { namedCopy } from '../api/volumes/restore-points.ts';
import type { CellId } from '../model/ids.ts';
import type { DataSet } from '../model/volume.ts';
import { setName } from '../wording/volumes/volume-text.ts';
import { retainedAfterSync, retainedMax } from './retained-copies.ts';

const volume = buildVolume('data', 'a');

const copy = (files: number | undefined, bytes = 8_192): DataSet => ({
  id: 'copy',
  kind: 'standby',
  cellId: 'b' as CellId,
  epoch: 1,
  at: 1,
  bytes,
  ...(files !== undefined && { fingerprint: { files, bytes, hash: 1, sample: [...Array(files).keys()] } }),
});
const retained: DataSet = { ...copy(2), kind: 'aside', retainedFor: 'emptied' };

test.each([
  ['all files are deleted', true, copy(2), copy(0), 2],
  ['all files are replaced by others', true, copy(10), copy(16), 10],
  ['a database is initialised again', true, copy(10, 2e9), copy(10, 4e7), 0],
  ['a volume last synced by 0.4.0 is emptied', true, copy(undefined), copy(0, 4_096), 0],
  ['a volume last synced by 0.4.0 is unchanged', false, copy(undefined), copy(2), 0],
  ['a log is compacted', false, copy(3, 2e8), copy(3, 5e7), 2],
  ['a volume stays empty', false, copy(0), copy(0), 0],
  ['a volume gets its first files', false, copy(0), copy(2), 0],
])('when %s, the previous copy is retained: %s', (_name, expected, previous, next, missing) => {
  expect(retainedAfterSync(volume, previous, next, missing) !== undefined).toBe(expected);
});

test('restoring less data is not reported as a loss', () => {
  const ended = { restore: { id: 'job', at: 2, outcome: 'done', text: '' } } as const;
  expect(retainedAfterSync({ ...volume, epoch: 2, ended }, copy(2), copy(0), 2)).toBeUndefined();
});

test('at the limit, only a much larger copy is retained', () => {
  const full = { ...volume, sets: Array.from({ length: retainedMax }, () => retained) };
  expect(retainedAfterSync(full, copy(2), copy(0), 2)).toBeUndefined();
  expect(retainedAfterSync(full, copy(2, 1e6), copy(0), 2)).toBeDefined();
});

test('an epoch names the copy that was active, not a retained one', () => {
  const both = { ...volume, sets: [{ ...copy(2), id: 'old', kind: 'aside' as const }, retained] };
  expect(both.sets.map((set) => setName(both, set))).toEqual(['data@1', 'data@copy']);
  expect(namedCopy(both, '1')?.id).toBe('old');
});
