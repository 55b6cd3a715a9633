/** The second half of a recovery, over HTTP. */
import { expect, onTestFinished, test } from 'vitest';
import { startApiServer } from '../../../test/kit/api-server.ts';
import {
  buildActual,
  buildDesired,
  type ClusterRecords,
  clusterRecords,
} from '../../../test/kit/builders.ts';
import { buildVolume, mountOf, volumeCell, volumeTexts } from '../../../test/kit/volumes/volume-play.ts';
import type { CellId, ProcessGuid } from '../../model/ids.ts';
import { volumeIdOf } from '../../model/volume-use.ts';
import { encode } from '../../store/core/codec.ts';
import { recoveryKey } from '../../store/core/keys.ts';
import { onNewHosts } from '../../store/core/new-hosts.ts';
import { volumeOf } from '../../store/core/volumes.ts';
import { volumeProblems } from '../volumes/problems.ts';

const limits = () => ({ signal: AbortSignal.timeout(30_000) });
const recovery = { [recoveryKey]: encode('recovery', { v: 1, at: 1, asOf: 1, heirs: {} }) };
const lost = Object.fromEntries(
  Object.entries(volumeTexts(buildVolume('data', 'old'), buildVolume('queue', 'old'))).map(([key, value]) => [
    key,
    onNewHosts({ key, value }, { heirs: {}, labels: {}, renames: {} }, 1)?.value ?? '',
  ]),
);

async function begin(records: ClusterRecords) {
  const server = await startApiServer();
  onTestFinished(() => server.close());
  const puts = clusterRecords({ cells: [volumeCell('a')], ...records }).map(([key, value]) => ({
    key,
    value,
  }));
  await server.seed({ puts });
  const order = (name: string, start = false) => {
    const backup = { id: 'abcd1234', at: 1, volume: name, bytes: 1, writers: [] };
    const from = { target: '/var/backups/skep/x', keys: { password: 'p' } };
    const volumes = [{ ...volumeIdOf(name), cell: 'a' as CellId, from, backup, skipped: ['beef0001'] }];
    return server.client.call('continueRecovery', { body: { volumes, start } }, limits());
  };
  return {
    ...server,
    order,
    show: () => server.client.call('showRecovery', {}, limits()),
    volume: (name: string) => volumeOf(server.replica.state, volumeIdOf(name)) ?? expect.unreachable(),
  };
}

test('restores a waiting volume once, and skips volumes that have data or were cancelled', async () => {
  const { order, show, volume, client } = await begin({
    raw: { ...recovery, ...lost, ...volumeTexts(buildVolume('back', 'a')) },
  });
  await order('data');
  await expect.poll(() => volume('data').job).toMatchObject({ kind: 'restore', to: 'a', isForeign: true });
  const { job, skippedBackups } = volume('data');
  expect(skippedBackups).toEqual(['beef0001']);
  await client.call('cancelVolumeJob', { params: volumeIdOf('queue') }, limits());
  for (const name of ['data', 'back', 'queue']) await order(name, true);
  await expect.poll(async () => (await show()).recovery?.startedAt).toBeDefined();
  expect(['data', 'back', 'queue'].map((name) => volume(name).job)).toEqual([job, undefined, undefined]);
  expect((await show()).volumes.flatMap(({ volume: name, beganEmpty }) => (beganEmpty ? name : []))).toEqual([
    'queue',
  ]);
});

test('reports a volume that needs an operator, and does not list its service as starting', async () => {
  const held = { message: '', cause: { code: 'volume-held' }, cells: 1, counts: {} };
  const { show, volume, replica } = await begin({
    desired: [
      buildDesired({ guid: 'redis', instances: 1, mounts: [mountOf('queue')] }),
      buildDesired({ instances: 1 }),
    ],
    actual: [buildActual({ guid: 'redis', placementError: held }), buildActual({ placementError: held })],
    raw: { ...recovery, ...lost },
  });
  const { lrps, volumes } = await show();
  expect(Object.fromEntries(lrps.map(({ guid, isStarting }) => [guid, isStarting]))).toEqual({
    redis: false,
    web: true,
  });
  expect(volumes.map(({ state }) => state)).toEqual(['waiting', 'waiting']);
  expect(volumeProblems(replica.state, volume('queue'), 1)).toMatchObject([
    { severity: 'error', hint: 'start with an empty volume: skep volume cancel queue' },
  ]);
});

test('a cluster that was not restored rejects recovery requests and reports whether it is empty', async () => {
  const [empty, used] = [await begin({}), await begin({ desired: [buildDesired()] })];
  expect([(await empty.show()).isEmpty, (await used.show()).isEmpty]).toEqual([true, false]);
  await expect(used.order('data')).rejects.toThrow('was not restored on new hosts');
});

test('in a drill, a service is listed as starting until it has run for a while', async () => {
  const copy = (guid: string) => ({
    ...buildDesired({ guid, instances: 1 }),
    rehearsal: { id: 'drill', of: guid as ProcessGuid },
  });
  const running = (guid: string, since: number) =>
    buildActual({ guid, state: 'RUNNING', cellId: 'a', since });
  const { show } = await begin({
    desired: [copy('old'), copy('new')],
    actual: [running('old', 1), running('new', Date.now() + 3_600_000)],
    raw: recovery,
  });
  expect((await show()).lrps).toMatchObject([{ guid: 'new', isStarting: true }]);
});
