import { afterEach, beforeEach, expect, test } from 'vitest';
import { buildActual, buildCell, buildDesired } from '../../test/kit/builders.ts';
import { testVault } from '../../test/kit/secrets/vault.ts';
import { socketPair } from '../../test/kit/socket-pair.ts';
import { memoryBbs } from '../../test/kit/store/memory/memory-bbs.ts';
import { stateReplica } from '../../test/kit/store/state-replica.ts';
import { type VirtualClock, virtualClock } from '../../test/kit/virtual-clock.ts';
import { Links } from '../agent/links/links.ts';
import { seededRng } from '../base/core/rng.ts';
import { silentLog } from '../base/log.ts';
import type { Socket } from '../base/socket.ts';
import type { CellId, ProcessGuid } from '../model/ids.ts';
import { createDispatcher } from '../server/dispatcher/dispatcher.ts';
import { actualKey, desiredKey, serviceKey } from '../store/core/keys.ts';
import type { KnownServices, ListChange } from './core/list.ts';
import { keepServiceList } from './list.ts';
import { type AskHost, watchNeighbours } from './watch.ts';

let clock: VirtualClock;
let life: AbortController;
/** Addresses of hosts without power. */
let dead: Set<string>;

beforeEach(() => {
  clock = virtualClock();
  life = new AbortController();
  dead = new Set();
});
afterEach(() => life.abort());

const ask: AskHost = (address, answered) => {
  let isOver = false;
  queueMicrotask(() => {
    if (!isOver && !dead.has(address)) answered('alive');
  });
  return () => {
    isOver = true;
  };
};

/** The list of three hosts, a, b and c, with one instance on each of `homes`. */
function listOf(homes: readonly string[]) {
  const listeners: ((change: ListChange) => void)[] = [];
  const known = (places: readonly string[]): KnownServices => ({
    epoch: 0,
    revision: 1,
    range: '198.19.0.0/16',
    cells: new Map(['a', 'b', 'c'].map((cell) => [cell as CellId, { cell: cell as CellId, address: cell }])),
    services: new Map([
      [
        'db' as ProcessGuid,
        {
          guid: 'db' as ProcessGuid,
          application: 'shop',
          address: '198.19.1.1',
          names: ['db'],
          instances: places.map((cell, index) => {
            return { index, instanceGuid: `i-${index}`, cell: cell as CellId, ready: true, ports: [] };
          }),
        },
      ],
    ]),
  });
  return {
    current: known(homes),
    onChange: (changed: (change: ListChange) => void) => void listeners.push(changed),
    move(places: readonly string[]) {
      this.current = known(places);
      for (const tell of listeners) tell({ services: new Set(), cells: false, range: false });
    },
  };
}

test('marks a powered-off neighbour as silent until it responds again', async () => {
  const list = listOf(['b']);
  const watch = watchNeighbours({ cellId: 'a' as CellId, list, ask, clock, signal: life.signal });
  const told: string[] = [];
  watch.onChange(() => told.push([...watch.silent].join()));
  await clock.advance(1_000);
  dead.add('b');
  await clock.advance(5_000);
  dead.delete('b');
  await clock.advance(1_000);
  expect(told).toEqual(['b', '']);
});

/** Watches b and c over a link with a configurable round-trip time. */
function overSlowLine(roundTripMs: () => number) {
  const line = { open: 0, told: [] as string[] };
  const slow: AskHost = (address, answered) => {
    const timer = dead.has(address) ? undefined : clock.after(roundTripMs(), () => answered('alive'));
    line.open += 1;
    return () => {
      line.open -= 1;
      timer?.cancel();
    };
  };
  const watch = watchNeighbours({
    cellId: 'a' as CellId,
    list: listOf(['b']),
    ask: slow,
    clock,
    signal: life.signal,
  });
  watch.onChange(() => line.told.push(watch.unanswered.join()));
  return line;
}

test('does not mark hosts as silent when latency rises', async () => {
  let roundTripMs = 60;
  const line = overSlowLine(() => roundTripMs);
  for (roundTripMs of [60, 160, 260, 500, 800, 1_100, 60]) await clock.advance(5_000);
  expect(line.told).toEqual([]);
});

test('detects a powered-off host within a second on a slow link, without leaking probes', async () => {
  const line = overSlowLine(() => 200);
  await clock.advance(3_000);
  dead.add('b');
  await clock.advance(1_000);
  expect(line.told).toEqual(['b']);
  await clock.advance(60_000);
  expect(line.open).toBeLessThan(30);
  life.abort();
  expect(line.open).toBe(0);
});

test('keeps routing to all neighbours if none respond, but reports them to the servers', async () => {
  const list = listOf(['b']);
  const watch = watchNeighbours({ cellId: 'a' as CellId, list, ask, clock, signal: life.signal });
  await clock.advance(1_000);
  dead.add('b').add('c');
  await clock.advance(1_000);
  expect([[...watch.silent], watch.unanswered]).toEqual([[], ['b', 'c']]);
});

test('sends no probes while all instances are local, or after the agent stops', async () => {
  const list = listOf(['a']);
  const watch = watchNeighbours({ cellId: 'a' as CellId, list, ask, clock, signal: life.signal });
  expect(clock.pendingTimers).toBe(0);
  list.move(['a', 'b']);
  expect(clock.pendingTimers).toBeGreaterThan(0);
  await clock.advance(1_000);
  dead.add('c');
  await clock.advance(1_000);
  expect(watch.unanswered).toEqual(['c']);
  list.move(['a']);
  expect([watch.unanswered, clock.pendingTimers]).toEqual([[], 0]);
  list.move(['b']);
  life.abort();
  expect(clock.pendingTimers).toBe(0);
});

const hosts = Array.from({ length: 100 }, (_, place) => `h-${String(place).padStart(3, '0')}`);
const serving = hosts.slice(0, 3);

/** Drops messages while either host is powered off. */
function wire(socket: Socket, ...ends: readonly string[]): Socket {
  const { messages, closed } = socket;
  return {
    send: (data) => (ends.some((end) => dead.has(end)) ? Promise.resolve() : socket.send(data)),
    messages,
    closed,
    ping: () => socket.ping(),
    close: (code, reason) => socket.close(code, reason),
  };
}

/** A server with a service that has an instance on every tenth host. */
function startServer(server: string) {
  const db = 'db' as ProcessGuid;
  const replica = stateReplica({
    cells: hosts.map((host) => buildCell(host, { address: host, knows: ['services'] })),
  });
  const netInfo = { address: '10.0.0.1', instanceAddress: '198.19.128.2', ports: [] };
  const instances = hosts.flatMap((cellId, index) => {
    const record = buildActual({ guid: 'db', index, state: 'RUNNING', cellId, routable: true, netInfo });
    return index % 10 === 0 ? [[actualKey(db, index), record] as const] : [];
  });
  replica.write({
    [desiredKey(db)]: buildDesired({ guid: 'db' }),
    [serviceKey(db)]: { v: 1, guid: db, address: '198.19.1.1' },
    ...Object.fromEntries(instances),
  });
  const bbs = memoryBbs({ clock });
  const tools = { clock, rng: seededRng(1), log: silentLog, vault: testVault() };
  return createDispatcher({ replica, bbs, clusterId: 'c', server, ...tools });
}

test('a 100-host cluster stops routing to a powered-off host within a second, even if it was a server', async () => {
  const servers = new Map(serving.map((host) => [host, startServer(host)]));
  const cells = hosts.map((host) => {
    const common = { clock, log: silentLog, signal: life.signal };
    const list = keepServiceList({
      ...common,
      memory: { read: () => undefined, write: async () => undefined },
    });
    const links = new Links({
      ...common,
      cellId: host,
      servers: serving.map((server) => `${server}:7400`),
      clusterId: 'c',
      rng: seededRng(1),
      dial: async (url) => {
        const { hostname } = new URL(url);
        const { left, right } = socketPair();
        void servers.get(hostname)?.serve(host as CellId, wire(left, host, hostname));
        return wire(right, host, hostname);
      },
      onLive: () => undefined,
      onAssignments: () => undefined,
      onOpen: () => undefined,
      onMeasure: () => undefined,
      onServiceList: (server, message) => list.take(server, message),
    });
    const watch = watchNeighbours({ ...common, cellId: host as CellId, list, ask });
    const tell = (): void => {
      const { revision = 0 } = list.current ?? {};
      links.tellRouting({ revision, silent: [...watch.unanswered] });
    };
    watch.onChange(tell);
    list.onChange(tell);
    tell();
    const avoids = (cell: string): boolean =>
      watch.silent.has(cell as CellId) || list.current?.cells.get(cell as CellId)?.silent === true;
    return { host, avoids };
  });
  await clock.advance(3_000);
  for (const victim of ['h-050', 'h-001', 'h-099']) {
    await clock.advance(70);
    dead.add(victim);
    const others = cells.filter(({ host }) => host !== victim);
    await clock.advanceUntil(() => others.every(({ avoids }) => avoids(victim)), 1_000);
    expect(hosts.filter((host) => others.some(({ avoids }) => avoids(host)))).toEqual([victim]);
    dead.delete(victim);
    await clock.advanceUntil(() => !others.some(({ avoids }) => avoids(victim)), 1_000);
  }
  for (const server of servers.values()) server.close();
}, 60_000);
