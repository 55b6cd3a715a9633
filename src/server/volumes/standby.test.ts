import { expect, test } from 'vitest';
import { buildState } from '../../../test/kit/builders.ts';
import { buildVolume, volumeCell, volumeTexts } from '../../../test/kit/volumes/volume-play.ts';
import { standbySchema } from '../../model/volume-standby.ts';
import { standbyProblems } from './standby.ts';

test('a standby copy that userns-remap prevents says so', () => {
  const volume = buildVolume('data', 'a', { standby: standbySchema.parse({ everyMs: 300_000, since: 0 }) });
  const cells = [volumeCell('a'), volumeCell('b', { remappedTo: '300000:300000' })];
  expect(standbyProblems(buildState({ cells, raw: volumeTexts(volume) }), volume, 0)).toMatchObject([
    {
      text: expect.stringContaining('0:0 on a, but 300000:300000 on b'),
      hint: expect.stringContaining('userns-remap'),
    },
  ]);
});
