/** Tests reboots and removals over HTTP. The test acts as the brain, and cell responses are stubbed. */

import { afterEach, beforeEach, expect, test } from 'vitest';
import { lrp, refused, running, update } from '../../../test/kit/alerts/unhealthy-cluster.ts';
import { type ApiServer, startApiServer } from '../../../test/kit/api-server.ts';
import {
  buildActual,
  buildCell,
  buildDesired,
  buildDrained,
  buildTask,
  type ClusterRecords,
  clusterRecords,
} from '../../../test/kit/builders.ts';
import { runCli } from '../../../test/kit/cli/cli-run.ts';
import { refusal } from '../../../test/kit/refusal.ts';
import { testDispatcher } from '../../../test/kit/server-context.ts';
import { socketPair } from '../../../test/kit/socket-pair.ts';
import { buildVolume, mountOf, volumeTexts } from '../../../test/kit/volumes/volume-play.ts';
import { eventually } from '../../../test/kit/wait.ts';
import type { StreamRequest } from '../../api/cells/cell-protocol.ts';
import { packFrame } from '../../api/cells/stream-frames.ts';
import { systemClock } from '../../base/node/system-clock.ts';
import { featureFields } from '../../model/host-features.ts';
import type { CellId } from '../../model/ids.ts';
import { encode } from '../../store/core/codec.ts';
import { leaderKey } from '../../store/core/keys.ts';

let server: ApiServer;
let orders: string[];
let imagesOn: Record<string, boolean>;
const params = { id: 'a' as CellId };
const cell = (name: string, hostBoot = 'first') => buildCell(name, { hostBoot, ...featureFields() });

function answerOf(cellId: string, request: StreamRequest): object {
  if (request.kind === 'imageCopy') {
    const copies = imagesOn[cellId] ? request.images.map((image) => ({ image, layers: [] })) : [];
    return { store: cellId, copies };
  }
  if (request.kind === 'reboot' && request.order !== undefined) orders.push(cellId);
  return { hostBoot: 'first', uptimeMs: 200_000 };
}

const dispatcher = testDispatcher({
  isConnected: () => true,
  async openStream(cellId, request) {
    const { left, right } = socketPair();
    await right.send(packFrame('stdout', Buffer.from(JSON.stringify(answerOf(cellId, request)))));
    return left;
  },
});

beforeEach(async () => {
  [orders, imagesOn] = [[], {}];
  server = await startApiServer({ dispatcher });
  await seed({ cells: [cell('a'), cell('b')] });
});
afterEach(() => server.close());

const seed = (records: ClusterRecords) =>
  server.seed({ puts: clusterRecords(records).map(([key, value]) => ({ key, value })) });
const step = (name: 'begin' | 'continue' | 'reboot', id = 'a', anyway = false) =>
  server.client.call(
    'rebootHost',
    { params: { id: id as CellId }, body: { step: name, hostBoot: 'first', anyway } },
    { signal: server.signal },
  );
const drain = () => server.replica.state.cellSpecs.get(params.id)?.value.drain;
const removal = async (force = false) =>
  (
    await server.client.call(
      'planHostRemoval',
      { params, query: { force: String(force) } },
      { signal: server.signal },
    )
  ).obstacles.map(({ text }) => text);

test('a reboot drains the host, shows in the status, is audited once and is not repeated after the host boots', async () => {
  for (const name of ['begin', 'begin', 'continue', 'reboot', 'reboot'] as const) await step(name);
  const events = [...server.replica.state.events.values()].map(({ type }) => type);
  expect(events).toEqual(['cell.draining', 'cell.rebooting']);
  const { problemList } = await server.client.call('status', {}, { signal: server.signal });
  expect(problemList).toContainEqual(expect.objectContaining({ code: 'host.upkeep', subject: 'a' }));
  expect(orders).toEqual(['a', 'a']);
  await seed({ cells: [cell('a', 'second')] });
  await step('reboot');
  expect(orders).toHaveLength(2);
});

test('does not reboot a host while it runs a task', async () => {
  await seed({ tasks: [buildTask({ state: 'RUNNING', cellId: 'a' })] });
  await step('begin');
  expect((await step('reboot')).waitsFor).toEqual([
    expect.stringMatching(/^task .* is running to completion/),
  ]);
  expect([orders, drain()?.deadlineAt]).toEqual([[], undefined]);
});

test('only one host is rebooted at a time', async () => {
  await step('begin');
  expect((await refusal(step('begin', 'b'))).message).toMatch(
    /the reboot of a started by .* is still in progress/,
  );
});

test('cancelling the drain cancels the reboot', async () => {
  await step('begin');
  await server.client.call('undrainCell', { params }, { signal: server.signal });
  expect((await refusal(step('reboot'))).message).toContain('its drain was cancelled');
  expect(orders).toEqual([]);
});

test("a reboot leaves an operator's drain unchanged", async () => {
  await seed({ specs: [buildDrained('a')] });
  for (const name of ['begin', 'reboot'] as const) await step(name);
  expect([orders, drain()]).toEqual([['a'], buildDrained('a').drain]);
});

test('rejects a reboot that would take a service down, unless the operator accepts it', async () => {
  const actual = [buildActual({ state: 'RUNNING', cellId: 'a', routable: true })];
  await seed({ desired: [buildDesired()], actual, specs: [buildDrained('b')] });
  expect((await refusal(step('begin'))).message).toContain('would be down');
  expect(drain()).toBeUndefined();
  await step('begin', 'a', true);
  expect(drain()?.upkeep).toEqual({ kind: 'reboot', hostBoot: 'first' });
});

async function startSkep(words: string, clock = systemClock) {
  const leader = encode('leader', { v: 1, server: 'host-a', raftTerm: 1, since: 0 });
  await server.seed({ puts: [{ key: leaderKey, value: leader }] });
  return runCli(words.split(' '), { server: server.socketPath, clock });
}

async function watchWorker(ended?: object): Promise<void> {
  await seed(lrp('shop_worker', [{ ...running, cellId: 'b' }]));
  await seed(update('shop_worker', { replacedAt: 1 }, { turns: [], ended }));
}
const endWatch = () => watchWorker({ at: 2, done: 1, skipped: 0, of: 1 });

test.each(['host reboot a --yes --anyway', 'cell drain a'])(
  "%s waits for an update's monitoring period before draining",
  async (words) => {
    await seed(lrp('shop_db', [running]));
    await watchWorker();
    const { code, err, signal } = await startSkep(words);
    const waits = /a: the \w+ is waiting for the monitoring period after the update of shop_worker/;
    await eventually('it waits', async () => expect(err.text).toMatch(waits));
    expect(drain()).toBeUndefined();
    await endWatch();
    await eventually('it drains', async () => expect(drain()).toBeDefined());
    signal('SIGINT');
    await code;
  },
);

test('waits for an update that starts during the drain before stopping a database', async () => {
  await step('begin');
  await seed(lrp('shop_db', [[{ ...running, presence: 'EVACUATING' }, refused({ code: 'volume-home' })]]));
  await watchWorker();
  await step('continue', 'a', true);
  expect(drain()?.upkeep?.isStopping).toBeUndefined();
  await endWatch();
  await step('continue', 'a', true);
  expect(drain()?.upkeep?.isStopping).toBe(true);
});

test('the command exits when it reboots the host it runs on', async () => {
  await seed({ cells: [cell('host-a')] });
  const { code, out, err } = await startSkep('host reboot host-a --yes -o json');
  expect([await code, orders], err.text).toEqual([0, ['host-a']]);
  expect(JSON.parse(out.text)).toEqual({ rebooted: [], rebooting: 'host-a' });
  expect(err.text).toContain('1. host-a, up for 3m20s');
});

test.each([
  ['a: task', [buildTask({ state: 'RUNNING', cellId: 'a' })], 'To continue: skep host reboot a b --anyway'],
  ['a: rebooting', [], 'Once a is healthy, continue with: skep host reboot b --anyway'],
])('Ctrl-C at "%s" lists the remaining hosts', async (words, tasks, advice) => {
  await seed({ tasks });
  const { code, err, signal } = await startSkep('host reboot --all --yes --anyway');
  await eventually(words, async () => expect(err.text).toContain(words));
  signal('SIGINT');
  expect([await code, err.text]).toEqual([130, expect.stringContaining(advice)]);
});

test('stops rebooting hosts after one fails to return', async () => {
  let skippedMs = 0;
  const clock = { ...systemClock, monotonic: () => systemClock.monotonic() + skippedMs };
  const { code, err } = await startSkep('host reboot --all --yes --anyway', clock);
  await eventually('it waits for a', async () => expect(err.text).toContain('has not shut down'));
  skippedMs = 15 * 60_000;
  expect([await code, orders], err.text).toEqual([6, ['a']]);
  expect(err.text).toContain('a has not come back');
});

test("blocks removal of a host with the only copy of a stopped LRP's image", async () => {
  await seed({ desired: [buildDesired({ instances: 0 })] });
  imagesOn = { a: true };
  expect(await removal()).toEqual([expect.stringContaining('the only copy of image')]);
  imagesOn = { a: true, b: true };
  expect(await removal()).toEqual([]);
});

test('blocks removal of a host with a volume that no other cell can take', async () => {
  await seed({ raw: volumeTexts(buildVolume('data', 'a')), specs: [buildDrained('b')] });
  expect(await removal()).toEqual([expect.stringContaining('the only copy of volume data')]);
});

test('a removal plan says that an adopted original is not deleted', async () => {
  const adopted = { name: 'shop_data', cellId: params.id, set: 'set-data' };
  await seed({ raw: volumeTexts(buildVolume('data', 'a', { adopted }), buildVolume('own', 'a')) });
  const { notes } = await server.client.call('planHostRemoval', { params }, { signal: server.signal });
  expect(notes).toEqual([expect.stringContaining('the original of volume data is an exception')]);
});

test("abandons a per-host LRP's volume only with --force", async () => {
  const desired = [
    buildDesired({ everyCell: true, cells: [params.id], mounts: [mountOf('data', { each: true })] }),
  ];
  await seed({ desired, raw: volumeTexts(buildVolume('data.a', 'a')) });
  expect(await removal()).toEqual([
    expect.stringContaining('cannot be moved because web runs on every host'),
  ]);
  expect(await removal(true)).toEqual([]);
});
