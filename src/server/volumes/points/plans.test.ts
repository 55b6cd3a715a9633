import { expect, test } from 'vitest';
import { buildState, builtAt } from '../../../../test/kit/builders.ts';
import { buildVolume, volumeCell, volumeTexts } from '../../../../test/kit/volumes/volume-play.ts';
import type { Application } from '../../../model/application-record.ts';
import type { CellId } from '../../../model/ids.ts';
import type { PointSummary } from '../../../model/restore-point.ts';
import type { DataSet, Volume } from '../../../model/volume.ts';
import { newMirror } from '../../../model/volume-mirror.ts';
import { encode } from '../../../store/core/codec.ts';
import { applicationKey } from '../../../store/core/keys.ts';
import { restorePointLines } from '../../applications/verdict/restore-points.ts';
import { pointPlansFor } from './plans.ts';

const [home, standbyHost] = ['a', 'b'] as [CellId, CellId];
const at = builtAt + 60_000;
const protection = {
  standby: { everyMs: 60_000, pauseLimitMs: 9_000, since: 0 },
  failover: { maxLossMs: 300_000 },
};

const synced = (name: string, copy: Partial<DataSet> = {}) =>
  buildVolume(`shop/${name}`, home, {
    ...protection,
    sets: [{ id: `copy-${name}`, kind: 'standby', cellId: standbyHost, epoch: 1, at, ...copy }],
  });
const mirrored = (change: Partial<Volume> = {}) =>
  buildVolume('shop/db', home, { ...protection, mirror: newMirror, ...change });

interface Scene {
  readonly volumes: Volume[];
  readonly canSnapshot?: boolean;
  readonly restorePoints?: boolean;
  readonly points?: PointSummary[];
}

function sceneOf({ volumes, canSnapshot = false, restorePoints, points }: Scene) {
  const application: Application = {
    v: 1,
    name: 'shop',
    restorePoints,
    history: [{ number: 4, at: builtAt, by: 'ann', message: '', changes: [] }],
    services: [],
    routes: [],
    secrets: [],
    filled: {},
    middlewares: [],
    apply: { id: 'a1', kind: 'up', at: builtAt, by: 'ann', steps: [], endedAt: builtAt },
  };
  const disk = { folder: '/volumes', canSnapshot, freeMb: 90_000, totalMb: 100_000 };
  const state = buildState({
    cells: [
      volumeCell(home, { volumeDisk: disk }),
      volumeCell(standbyHost, { volumeDisk: { ...disk, points } }),
    ],
    raw: { ...volumeTexts(...volumes), [applicationKey('shop')]: encode('application', application) },
  });
  const parts = volumes.map((volume) => ({ volume, isPlanned: false }));
  return {
    state,
    parts: { name: 'shop', application, isRequested: true, services: [], routes: [], volumes: parts },
  };
}

test.each<[string, Scene, string[]]>([
  ['one sync', { volumes: [synced('db'), synced('up')] }, ['b: db up']],
  ['separate syncs', { volumes: [synced('db'), synced('up', { at: at + 1 })] }, []],
  ['a volume that has not synced yet', { volumes: [synced('db'), { ...synced('up'), sets: [] }] }, []],
  [
    'volumes on two hosts',
    { volumes: [synced('db'), { ...synced('up', { at: at + 1 }), home: 'c' as CellId }] },
    ['b: db', 'b: up'],
  ],
  ['a damaged copy', { volumes: [synced('db'), synced('up', { damage: 'emptied' })] }, []],
  ['a copy from before a restore', { volumes: [{ ...synced('db'), epoch: 2 }] }, []],
  ['a copy from before the deployment', { volumes: [synced('db', { at: builtAt - 1 })] }, []],
  ['points turned off', { volumes: [synced('db')], restorePoints: false }, []],
  ['a mirror on ext4', { volumes: [mirrored(), synced('up')] }, ['b: up']],
  ['a mirror on XFS', { volumes: [mirrored(), synced('up')], canSnapshot: true }, ['a: db up, paused 5000']],
  ['a mirror on ext4, on request', { volumes: [mirrored()], restorePoints: true }, ['a: db, paused 5000']],
  [
    'a mirror that is being backed up',
    { volumes: [mirrored({ job: { kind: 'backup', id: 'j', since: at } })], canSnapshot: true },
    [],
  ],
])('the points to make for %s', (_name, scene, expected) => {
  const { state } = sceneOf(scene);
  const plans = [home, standbyHost].flatMap((host) =>
    pointPlansFor(state, host, at).map(
      ({ volumes, pauseLimitMs }) =>
        `${host}: ${volumes.map(({ name }) => name).join(' ')}${pauseLimitMs ? `, paused ${pauseLimitMs}` : ''}`,
    ),
  );
  expect(plans).toEqual(expected);
});

const summary = { application: 'shop', count: 9, oldestAt: 0, newestAt: 7_200_000, gapMs: 900_000 };

test.each<[string, Scene, RegExp]>([
  ['separate syncs', { volumes: [synced('db'), synced('up', { at: at + 1 })] }, /no new restore points/],
  ['no point yet', { volumes: [synced('db')] }, /^$/],
  [
    'some points',
    { volumes: [synced('db')], points: [summary] },
    /^Its 9 restore points cover 2 h; .* 15 min apart$/,
  ],
  [
    'a slow ext4 disk',
    { volumes: [synced('db')], points: [{ ...summary, limit: 'time' }] },
    /b makes restore points less often .*: skep host storage b --size/,
  ],
  [
    'a full pool',
    {
      volumes: [synced('db')],
      canSnapshot: true,
      points: [{ application: 'shop', count: 0, limit: 'space' }],
    },
    /^b keeps fewer restore points .* stays free$/,
  ],
  [
    'a mirror on ext4',
    { volumes: [mirrored()] },
    /shop\/db gets no restore points.*skep host storage a.*true/,
  ],
  ['a mirror on XFS', { volumes: [mirrored()], canSnapshot: true }, /^$/],
])('the verdict with %s', (_name, scene, expected) => {
  const { state, parts } = sceneOf(scene);
  expect(restorePointLines(state, parts).join('\n')).toMatch(expected);
});
