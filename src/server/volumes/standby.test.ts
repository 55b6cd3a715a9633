import { expect, test } from 'vitest';
import { lostHosts } from '../../../test/kit/alerts/unhealthy-cluster.ts';
import { buildState, builtAt } from '../../../test/kit/builders.ts';
import { buildVolume, volumeCell, volumeTexts } from '../../../test/kit/volumes/volume-play.ts';
import { featureFields } from '../../model/host-features.ts';
import { standbySchema } from '../../model/volume-standby.ts';
import { standbyKind, standbyProblems } from './standby.ts';

test('reports when userns-remap prevents a standby copy', () => {
  const volume = buildVolume('data', 'a', { standby: standbySchema.parse({ everyMs: 300_000, since: 0 }) });
  const cells = [volumeCell('a'), volumeCell('b', { remappedTo: '300000:300000' })];
  expect(standbyProblems(buildState({ cells, raw: volumeTexts(volume) }), volume, 0)).toMatchObject([
    {
      text: expect.stringContaining('0:0 on a, but to 300000:300000 on b'),
      hint: expect.stringContaining('userns-remap'),
    },
  ]);
});

test('reports a sync delayed by a long pause until the user accepts the longer interval', () => {
  const cells = ['a', 'b'].map((id) => volumeCell(id, { volumeDisk: { folder: '/v', canSnapshot: false } }));
  const hints = (everyMinutes: number, ageMinutes: number) => {
    const standby = standbySchema.parse({
      everyMs: everyMinutes * 60_000,
      since: 0,
      pause: { at: 0, ms: 3_500 },
    });
    const sets = [{ id: 'copy', kind: 'standby', cellId: volumeCell('b').cellId, epoch: 1, at: 0 } as const];
    const volume = buildVolume('data', 'a', { standby, sets });
    const state = buildState({ cells, raw: volumeTexts(volume) });
    return standbyProblems(state, volume, ageMinutes * 60_000).map(({ hint }) => hint);
  };
  expect([hints(1, 1), hints(1, 3), hints(59, 58)]).toEqual([
    [],
    [expect.stringContaining('--every 59m')],
    [],
  ]);
});

test('a sync that is dated in the future does not delay the next one', () => {
  const [now, at] = [1_000_000, 365 * 86_400_000];
  const standby = standbySchema.parse({ everyMs: 60_000, since: 0 });
  const sets = [{ id: 'copy', kind: 'standby', cellId: volumeCell('b').cellId, epoch: 1, at } as const];
  const volume = buildVolume('data', 'a', { standby, sets });
  const cells = ['a', 'b'].map((id) =>
    volumeCell(id, { ...featureFields(), volumeDisk: { folder: '/v', canSnapshot: false } }),
  );
  const state = buildState({ cells, raw: volumeTexts(volume) });
  expect(standbyKind.due?.(state, volume, now)?.at).toBeLessThanOrEqual(now);
});

test('suggests a manual takeover only if automatic failover stays blocked', () => {
  const standby = standbySchema.parse({ everyMs: 60_000, since: 0 });
  const cell = volumeCell('b', { volumeDisk: { folder: '/v', canSnapshot: false } });
  const sets = [{ id: 'copy', kind: 'standby', cellId: cell.cellId, epoch: 1, at: builtAt } as const];
  const failover = { maxLossMs: 300_000, obstacle: { text: 'no heartbeats', hint: 'wait' } };
  const volume = buildVolume('data', 'a', { standby, sets, failover });
  const state = buildState({ ...lostHosts(['a'], ['b']), cells: [cell], raw: volumeTexts(volume) });

  expect(standbyKind.note?.(state, volume, builtAt + 2_000)).toBeUndefined();
  expect(standbyKind.note?.(state, volume, builtAt + 30_000)?.line?.type).toBe('volume.offered');
});
