import { expect, test } from 'vitest';
import { buildState } from '../../../test/kit/builders.ts';
import { buildVolume, volumeCell } from '../../../test/kit/volumes/volume-play.ts';
import { pauseOutlook } from '../../rules/standby-pause.ts';
import { createPoolFix } from '../../wording/volumes/storage-pool.ts';
import { pauseFacts } from '../volumes/pause-facts.ts';

const ext4 = { folder: '/v', canSnapshot: false, freeMb: 81_920, totalMb: 102_400 };

test.each([
  ['a pause over the limit', ext4, 8_000, 'a --size 40G'],
  ['a long pause within the limit', ext4, 2_000, 'a --size 40G'],
  ['a disk without room for a pool', { ...ext4, freeMb: 25_000 }, 8_000, 'a --device DEVICE'],
  ['a short pause', ext4, 200, undefined],
  ['a host with snapshots', { ...ext4, canSnapshot: true }, 8_000, undefined],
])('the suggested pool for %s', (_, volumeDisk, ms, suggested) => {
  const state = buildState({ cells: [volumeCell('a', { volumeDisk })] });
  const standby = { everyMs: 300_000, pauseLimitMs: 5_000, since: 0, pause: { at: 0, ms } };
  const { text, advice } = pauseOutlook(pauseFacts(state, [buildVolume('data', 'a', { standby })], 5_000));

  expect(/skep host storage (a \S+ \w+)/.exec(`${text} ${advice?.hint}`)?.[1]).toBe(suggested);
});

test('suggests a device if the data would leave a loop file nearly full', () => {
  expect(createPoolFix('a', ext4, 35 * 2 ** 30).text).toContain('--device');
});
