/** Tests the end of a restore, from the cell's response to the message shown to the operator. */
import { expect, test } from 'vitest';
import { copyWorld } from '../../../test/kit/images/copy-world.ts';
import { socketPair } from '../../../test/kit/socket-pair.ts';
import { eventually } from '../../../test/kit/wait.ts';
import { sendControl, sendData } from '../../agent/links/send.ts';
import type { CellId } from '../../model/ids.ts';
import { volumeKey } from '../../store/core/keys.ts';

test.each([
  [
    { lacks: ['pg'] },
    false,
    /contains no data for the image's VOLUME path pg, .* The volume was not changed; .*--allow-missing/,
  ],
  [{ lacks: ['pg'] }, true, /as data@1\. Warning: it contains no data for the image's VOLUME path pg/],
  [{}, false, /as data@1$/],
])('reports the outcome for cell response %j with allowMissing %s', async (answer, allowMissing, text) => {
  const { cells, put, volume } = await copyWorld();
  cells.a.openStream = () => {
    const { left, right } = socketPair();
    void sendData(right, answer).then(() => sendControl(right, { kind: 'exit' }));
    return left;
  };
  const backup = { id: 'abcd1234', at: 1, volume: 'data', bytes: 1, writers: [] };
  const job = {
    kind: 'restore',
    id: 'j',
    since: 0,
    to: 'a' as CellId,
    backup,
    isForeign: false,
    set: 'next',
    allowMissing,
  } as const;
  await put(volumeKey(volume()), { ...volume(), job });
  await eventually(() => expect(volume().ended?.['restore']).toBeDefined());
  expect(volume().ended?.['restore']?.text).toMatch(text);
  expect(volume().data === 'next').toBe(allowMissing || !('lacks' in answer));
  expect(volume().gaps?.[0]?.from).toBe(volume().data === 'next' ? backup.at : undefined);
  expect(volume().hold).toBeUndefined();
});
