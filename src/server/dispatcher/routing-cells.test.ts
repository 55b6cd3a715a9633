/** Tests how a server tracks its cells' routing rules, using the dispatcher and fake sockets. */

import { afterEach, beforeEach, expect, test } from 'vitest';
import { buildActual, buildCell, buildDesired } from '../../../test/kit/builders.ts';
import { recordingLog } from '../../../test/kit/recording-log.ts';
import { testVault } from '../../../test/kit/secrets/vault.ts';
import { socketPair } from '../../../test/kit/socket-pair.ts';
import { memoryBbs } from '../../../test/kit/store/memory/memory-bbs.ts';
import { type StateReplica, stateReplica } from '../../../test/kit/store/state-replica.ts';
import { type VirtualClock, virtualClock } from '../../../test/kit/virtual-clock.ts';
import type { ServerMessage } from '../../api/cells/cell-protocol.ts';
import type { ServicesMessage } from '../../api/networking/service-list.ts';
import { seededRng } from '../../base/core/rng.ts';
import type { CellId, ProcessGuid } from '../../model/ids.ts';
import { actualKey, desiredKey, presenceKey, serviceKey } from '../../store/core/keys.ts';
import type { CellContacts, Dispatcher } from '../context.ts';
import { createDispatcher } from './dispatcher.ts';

const db = 'db' as ProcessGuid;
const routes = (cellId: string) => buildCell(cellId, { knows: ['services'], address: `10.0.0.${cellId}` });

let clock: VirtualClock;
let replica: StateReplica;
let dispatcher: Dispatcher & CellContacts;
let lines: ReturnType<typeof recordingLog>['lines'];

beforeEach(() => {
  clock = virtualClock();
});
afterEach(() => dispatcher.close());

/** Starts a server with one single-instance service and runs it for `ageMs`. */
async function serve(cells: readonly string[], ageMs = 60_000): Promise<void> {
  replica = stateReplica({ cells: cells.map(routes) });
  replica.write({
    [desiredKey(db)]: buildDesired({ guid: 'db' }),
    [serviceKey(db)]: { v: 1, guid: db, address: '198.19.1.1' },
  });
  const recording = recordingLog();
  lines = recording.lines;
  const options = {
    replica,
    bbs: memoryBbs({ clock }),
    clusterId: 'c',
    server: 's',
    clock,
    rng: seededRng(1),
  };
  dispatcher = createDispatcher({ ...options, vault: testVault(), log: recording.log });
  await clock.advance(ageMs);
}

function dial(name: string) {
  const { left, right, cut } = socketPair();
  const lists: ServicesMessage[] = [];
  void (async () => {
    for await (const data of right.messages) {
      const message = JSON.parse(String(data)) as ServerMessage;
      if (message.type === 'services') lists.push(message);
    }
  })();
  const served = dispatcher.serve(name as CellId, left);
  const say = async (revision: number, silent: readonly string[] = []): Promise<void> => {
    await right.send(JSON.stringify({ type: 'routing', revision, silent }));
    await clock.advance(50);
  };
  return {
    lists,
    say,
    socket: right,
    async end() {
      cut();
      await served;
    },
  };
}

/** Changes the service and returns the new revision. */
async function change(routable: boolean): Promise<number> {
  const netInfo = { address: '10.0.0.1', instanceAddress: '198.19.128.2', ports: [] };
  replica.write({
    [actualKey(db, 0)]: buildActual({ guid: 'db', state: 'RUNNING', cellId: '1', routable, netInfo }),
  });
  await clock.advance(50);
  return replica.state.revision;
}

test('waits for no host when none supports service addresses', async () => {
  await serve([]);
  replica.put({ cells: ['old'] });
  expect(dispatcher.inForce()).toBe(Number.POSITIVE_INFINITY);
});

test("reports the slowest host's revision, and treats changes that affect no service as applied", async () => {
  await serve(['1', '2']);
  const [one, two] = [dial('1'), dial('2')];
  await one.say(0);
  await two.say(0);
  expect(dispatcher.inForce()).toBe(0);
  const heard: number[] = [];
  dispatcher.onChange(() => heard.push(dispatcher.inForce()));
  const first = one.lists[0]?.revision ?? 0;
  await one.say(first);
  await two.say(first);
  expect(heard.at(-1)).toBe(replica.state.revision);
  replica.write({ [desiredKey('job' as ProcessGuid)]: buildDesired({ guid: 'job' }) });
  expect(dispatcher.inForce()).toBe(replica.state.revision);

  const next = await change(true);
  expect(one.lists.at(-1)).toMatchObject({ revision: next, full: false });
  await one.say(next);
  expect(dispatcher.inForce()).toBe(first);
  await two.say(next);
  expect(dispatcher.inForce()).toBe(next);
});

test('stops waiting for a host that is 10 s late and reports it, until it catches up', async () => {
  await serve(['1', '2']);
  const [one, two] = [dial('1'), dial('2')];
  await one.say(0);
  await two.say(0);
  await one.say(one.lists[0]?.revision ?? 0);
  await two.say(one.lists[0]?.revision ?? 0);
  const next = await change(true);
  await one.say(next);
  expect(dispatcher.inForce()).toBeLessThan(next);
  expect(dispatcher.lateCells()).toEqual([]);
  await clock.advance(10_000);
  expect(dispatcher.inForce()).toBe(next);
  expect(dispatcher.lateCells()).toMatchObject([{ cellId: '2', revision: next - 1 }]);
  await clock.advance(60_000);
  const late = lines.filter(({ event }) => event === 'cell.rules_late');
  expect(late).toEqual([
    { event: 'cell.rules_late', fields: { cell: '2', revision: next - 1, newest: next } },
  ]);
  await two.say(next);
  expect(dispatcher.lateCells()).toEqual([]);
  const later = await change(false);
  await one.say(later);
  expect(dispatcher.inForce()).toBe(next);
});

test('waits up to 4 s after startup for all hosts to report their revision', async () => {
  await serve(['1', '2'], 0);
  const one = dial('1');
  await one.say(2);
  expect(dispatcher.inForce()).toBe(0);
  await dial('2').say(2);
  expect(dispatcher.inForce()).toBe(2);
  replica.put({ cells: [routes('3')] });
  await clock.advance(100);
  await one.say(3);
  expect(dispatcher.inForce()).toBe(0);
  let told = false;
  dispatcher.onChange(() => {
    told = true;
  });
  await clock.advance(4_000);
  expect([told, dispatcher.inForce()]).toEqual([true, 2]);
});

test("keeps a host's revision while its agent restarts, but does not wait for a lost cell", async () => {
  await serve(['1', '2']);
  const [one, two] = [dial('1'), dial('2')];
  await one.say(0);
  await two.say(0);
  const first = one.lists[0]?.revision ?? 0;
  await one.say(first);
  await two.say(first);
  await two.end();
  const next = await change(true);
  await one.say(next);
  expect(dispatcher.inForce()).toBe(first);
  replica.write({ [presenceKey('2' as CellId)]: undefined });
  await clock.advance(50);
  await one.say(replica.state.revision);
  expect(dispatcher.inForce()).toBe(replica.state.revision);
});

test('broadcasts that a host is unresponsive when two neighbours report it, until one reaches it again', async () => {
  await serve(['1', '2', '3', '4', '5']);
  const links = ['1', '2', '3', '4', '5'].map(dial);
  for (const link of links) await link.say(0);
  const heard = () => links[4]?.lists.at(-1);
  await links[1]?.say(0, ['4']);
  expect(heard()).toMatchObject({ full: true });
  await links[0]?.say(0, ['4']);
  expect(heard()).toMatchObject({
    full: false,
    services: [],
    cells: [{ cell: '4', address: '10.0.0.4', silent: true }],
  });
  await links[0]?.say(0, []);
  expect(heard()).toMatchObject({ cells: [{ cell: '4', address: '10.0.0.4' }] });
});

test('disconnects on a malformed confirmation', async () => {
  await serve(['1']);
  const { socket } = dial('1');
  await socket.send(JSON.stringify({ type: 'routing', revision: 'new', silent: [] }));
  await clock.advance(50);
  expect(await socket.closed).toMatchObject({ code: 4400, reason: expect.stringContaining('revision') });
});
