import { expect, test } from 'vitest';
import {
  ApplicationWorld,
  buildService,
  buildShop,
} from '../../../../test/kit/applications/application-world.ts';
import { started } from '../../../../test/kit/cells/cell-requests.ts';
import { snapshotsIn, tagsOf } from '../../../agent/volumes/core/restic-text.ts';
import type { CellId } from '../../../model/ids.ts';
import { switchData } from '../../../model/volume.ts';
import { volumeOf } from '../../../store/core/volumes.ts';
import { hostnameFor } from './hostnames.ts';

const mounts = [{ kind: 'volume' as const, volume: 'data', path: '/data' }];
const recorded = [{ service: 'mq', index: 0, name: 'abc123' }];

async function running() {
  const world = await ApplicationWorld.begin();
  await world.up(buildShop([buildService('mq', { mounts })]));
  const nameOf = (service: string, index = 0) => {
    const lrp = world.lrp(service);
    return lrp && hostnameFor(world.state, lrp, { index });
  };
  expect(nameOf('mq')).toEqual({ isRecorded: false });

  const { instanceGuid, cellId } = world.instance('mq') ?? {};
  await world.server.ask(
    'started',
    started(instanceGuid, { guid: 'shop_mq', hostname: 'abc123' }),
    world.server.contextOf(cellId),
  );
  return { world, nameOf };
}

test('a running hostname is recorded without a restart, and survives an update and a rename', async () => {
  const { world, nameOf } = await running();
  expect(nameOf('mq')).toEqual({ name: 'abc123', isRecorded: true });
  expect(nameOf('mq', 1)).toEqual({ isRecorded: false });
  expect(world.started).toEqual(['mq/0 1']);

  await world.up(
    buildShop([buildService('mq', { mounts, image: 'mq:2' }), buildService('cron', { mounts })]),
  );
  expect([nameOf('mq')?.name, nameOf('cron')?.name]).toEqual(['abc123', undefined]);

  await world.up(buildShop([buildService('broker', { mounts })]));
  expect(nameOf('broker')).toEqual({ name: 'abc123', isRecorded: false });
});

test('hostnames follow the data through a move, a restore and its undo', async () => {
  const { world } = await running();
  const stored = volumeOf(world.state, { domain: 'shop', name: 'data' });
  if (stored === undefined) throw new Error('the volume is missing');
  const cellId = 'b' as CellId;

  const moved = switchData(stored, { id: 'moved', cellId }, 1);
  expect(moved.hostnames).toEqual(recorded);
  const hostnames = [{ service: 'mq', index: 0, name: 'older' }];
  const restored = switchData(moved, { id: 'restored', cellId, hostnames }, 2);
  expect(restored.hostnames).toEqual(hostnames);
  expect(switchData(restored, { id: 'moved', cellId }, 3).hostnames).toEqual(recorded);
});

test('a backup carries the hostnames in its tags', () => {
  const tags = tagsOf({
    volume: 'data',
    writers: [],
    hostnames: recorded,
    source: 's',
    syncedAt: 0,
    order: 1,
  });
  const [snapshot] = snapshotsIn(JSON.stringify([{ id: 'a', time: '2026-01-01T00:00:00Z', tags }]));
  expect(snapshot?.hostnames).toEqual(recorded);
});

test('a renamed service keeps its hostname when another service reads the volume', async () => {
  const { world, nameOf } = await running();
  const reader = buildService('bak', { mounts: mounts.map((mount) => ({ ...mount, readOnly: true })) });
  const shop = buildShop([buildService('broker', { mounts }), reader]);
  expect((await world.plan(shop)).warnings.join()).not.toContain('hostname');
  await world.up(shop);
  expect(nameOf('broker')?.name).toBe('abc123');
});

test('the plan warns if several services could inherit a hostname', async () => {
  const { world, nameOf } = await running();
  const shop = buildShop([buildService('broker', { mounts }), buildService('cron', { mounts })]);
  expect((await world.plan(shop)).warnings.join()).toContain('hostname: abc123');
  await world.up(shop);
  expect([nameOf('broker')?.name, nameOf('cron')?.name]).toEqual([undefined, undefined]);
});
