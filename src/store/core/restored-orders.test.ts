import { expect, test } from 'vitest';
import { buildVolume } from '../../../test/kit/volumes/volume-play.ts';
import type { CellId } from '../../model/ids.ts';
import { previousFormat } from '../../model/release.ts';
import { encodeAt, type RecordValue } from './codec.ts';
import { discardKey, volumeKey } from './keys.ts';
import { restoredValue } from './restored-orders.ts';

const cellId = 'a' as CellId;
const restored = (key: string, value: RecordValue): unknown =>
  JSON.parse(restoredValue(key, encodeAt(key, value), 9));

test('a restored discard only deletes a copy that was never active', () => {
  const discard = { v: 1, cellId, id: 's1', volumeId: 'v1', at: 1 } as const;
  expect(restored(discardKey(cellId, 's1'), discard)).toEqual({
    ...discard,
    v: previousFormat,
    isCopy: true,
  });
});

test('a new volume with an unfinished import does not start empty', () => {
  const job = { kind: 'import', id: 'j', since: 1, to: cellId, set: 's2', ifNew: true } as const;
  const volume = buildVolume('data', 'a', { isNew: true, job });
  const after = restored(volumeKey(volume), volume);
  expect(after).toMatchObject({ hold: { text: expect.stringContaining('skep volume use data') } });
  expect(after).not.toHaveProperty('job');
});
