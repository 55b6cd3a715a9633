/** Tests sessions, presence and server failover with a complete cell. */
import { expect, test } from 'vitest';
import { type CellWorld, cellWorld } from '../../../test/kit/cells/cell-world.ts';
import { seededRng } from '../../base/core/rng.ts';
import { silentLog } from '../../base/log.ts';
import { Links } from './links.ts';

const three = ['10.0.0.1:7400', '10.0.0.2:7400', '10.0.0.3:7400'];

test('discovers all servers from one address and connects to each', async () => {
  const world = await cellWorld({ servers: three, config: { servers: ['10.0.0.2:7400'] } });
  await world.until(() => world.servers.links.length === 3);
  expect(world.servers.links).toEqual(three);
  await world.stopAgent();
  expect(world.servers.links).toEqual([]);
  const goodbye = { code: 1001, reason: 'the agent is shutting down' };
  expect(world.servers.ends).toEqual([goodbye, goodbye, goodbye]);
});

test("[diego 205] presence reports the host's capacity minus the reserve", async () => {
  const world = await cellWorld({ config: { capacity: { containers: 7 } } });
  await world.until(() => world.servers.presence !== undefined);
  await world.until(() => world.servers.presence?.engine.ok === true);
  expect(world.servers.presence).toMatchObject({
    cellId: 'cell-a',
    zone: 'z1',
    capacity: { memoryMb: 14_400, diskMb: 90_000, containers: 7 },
    engine: { ok: true, name: 'fake 1.0' },
  });
  await world.stopAgent();
});

test('sends a heartbeat every two seconds without registering again', async () => {
  const world = await cellWorld();
  await world.until(() => world.cell.status().registered && world.cell.status().engine.ok);
  await world.clock.advance(5_000);
  const before = { register: world.servers.count('register'), heartbeat: world.servers.count('heartbeat') };
  await world.clock.advance(60_000);
  expect(world.servers.count('register')).toBe(before.register);
  expect(world.servers.count('heartbeat') - before.heartbeat).toBe(30);
  await world.stopAgent();
});

test('[diego 265] registers again immediately after losing its lease', async () => {
  const world = await cellWorld();
  await world.clock.advance(10_000);
  world.servers.leaseId = undefined;
  world.servers.presence = undefined;
  await world.clock.advance(2_100);
  expect(world.servers.presence).toBeDefined();
  await world.stopAgent();
});

test('a heartbeat fails over from an unresponsive server after one second, before the lease expires', async () => {
  const world = await cellWorld({ servers: three });
  await world.clock.advance(10_000);
  const preferred = world.servers.received.at(-1)?.server ?? '';
  const before = world.servers.received.length;
  world.servers.mode('silent', preferred);
  await world.clock.advance(3_100);
  const answered = world.servers.received.slice(before).filter(({ server }) => server !== preferred);
  expect(answered.map(({ method }) => method)).toContain('heartbeat');
  await world.stopAgent();
});

test('a report that a server leaves unanswered goes to another one within two seconds', async () => {
  const world = await cellWorld({ servers: three });
  await world.clock.advance(10_000);
  const heartbeats = world.servers.count('heartbeat');
  await world.until(() => world.servers.count('heartbeat') > heartbeats);
  world.servers.mode('silent', world.servers.received.at(-1)?.server ?? '');
  world.servers.desire({ guid: 'web', image: 'app' });
  world.servers.claim('web');
  await world.clock.advance(1_900);
  expect(world.servers.actual('web')).toMatchObject({ state: 'RUNNING', crashCount: 0 });
  await world.stopAgent();
});

test('waits for a busy server instead of queuing the report on another', async () => {
  const world = await cellWorld({ servers: three });
  await world.clock.advance(10_000);
  world.servers.mode('busy');
  world.servers.desire({ guid: 'web', image: 'app' });
  world.servers.claim('web');
  await world.clock.advance(20_000);
  expect(world.servers.count('started')).toBe(1);
  world.servers.mode('up');
  await world.clock.advance(20_000);
  expect(world.servers.actual('web').state).toBe('RUNNING');
  await world.stopAgent();
});

test('stays connected to a server that answers pings, even if heartbeats are slow', async () => {
  const world = await cellWorld();
  await world.clock.advance(10_000);
  const before = world.servers.count('heartbeat');
  world.servers.mode('slow');
  await world.clock.advance(20_000);
  expect(world.servers.ends).toEqual([]);
  expect(world.servers.count('heartbeat') - before).toBeGreaterThanOrEqual(9);
  await world.stopAgent();
});

test('closes an unresponsive link before the lease expires', async () => {
  const world = await cellWorld();
  await world.clock.advance(10_000);
  const before = world.servers.count('heartbeat');
  await world.until(() => world.servers.count('heartbeat') > before);
  world.servers.mode('silent');
  await world.clock.advance(5_700);
  expect(world.servers.ends).toMatchObject([{ reason: 'it is not responding' }]);
  await world.stopAgent();
});

test('skips servers without quorum', async () => {
  const world = await cellWorld({ servers: three });
  await world.clock.advance(5_000);
  world.servers.mode('no-quorum', '10.0.0.1:7400');
  world.servers.mode('no-quorum', '10.0.0.2:7400');
  world.servers.desire({ guid: 'web', image: 'app' });
  world.servers.claim('web');
  await world.clock.advance(1_000);
  expect(world.servers.actual('web').state).toBe('RUNNING');
  await world.stopAgent();
});

test('reconnects a broken link', async () => {
  const world = await cellWorld({ servers: three });
  await world.clock.advance(5_000);
  world.servers.mode('down', '10.0.0.3:7400');
  await world.clock.advance(60_000);
  expect(world.servers.links).toEqual(three.slice(0, 2));
  const status = world.cell.status().links.find(({ address }) => address === '10.0.0.3:7400');
  expect(status).toMatchObject({ live: false, reason: 'connection to 10.0.0.3:7400 refused' });
  world.servers.mode('up', '10.0.0.3:7400');
  await world.clock.advance(5_100);
  expect(world.servers.links).toEqual(three);
  await world.stopAgent();
});

test('merges assignments from several servers without letting a slower server undo them', async () => {
  const world = await cellWorld({ servers: three });
  await world.clock.advance(1_000);
  world.servers.desire({ guid: 'web', image: 'app', instances: 3 });
  for (let index = 0; index < 3; index++) world.servers.claim('web', index);
  await world.clock.advance(60_000);
  expect(world.runtime.calls.filter((call) => call.startsWith('create'))).toHaveLength(3);
  expect(world.servers.count('confirm')).toBe(0);
  await world.stopAgent();
});

test('closes the link on an unparsable message, then reconnects', async () => {
  const world = await cellWorld();
  await world.clock.advance(5_000);
  world.servers.say({ type: 'nonsense' } as never);
  await world.clock.advance(0);
  expect(world.cell.status().links[0]?.reason).toContain('sent a message that this host cannot parse');
  await world.clock.advance(5_000);
  expect(world.cell.status().links[0]?.live).toBe(true);
  await world.stopAgent();
});

test('connects to a server that joins, and does not reconnect to one that left', async () => {
  const world = await cellWorld({ servers: three, config: { servers: three.slice(0, 1) } });
  await world.stopAgent();
  world.servers.listed = three.slice(0, 2);
  world.startAgent();
  await world.clock.advance(5_000);
  expect(world.servers.links).toEqual(three.slice(0, 2));
  world.servers.relist(three);
  await world.clock.advance(1_000);
  expect(world.servers.links).toEqual(three);
  world.servers.relist(three.slice(0, 2));
  world.servers.mode('down', '10.0.0.3:7400');
  world.servers.mode('up', '10.0.0.3:7400');
  await world.clock.advance(60_000);
  expect(world.servers.links).toEqual(three.slice(0, 2));
  expect(world.cell.status().links).toHaveLength(2);
  await world.stopAgent();
});

test('keeps one link to a server that has two addresses', async () => {
  const world = await cellWorld({ servers: ['10.0.0.1:7400', 'server-a:7400'] });
  await world.stopAgent();
  world.servers.listed = ['10.0.0.1:7400'];
  for (const address of world.servers.addresses) world.servers.names.set(address, 'server-a');
  world.startAgent();
  await world.clock.advance(60_000);
  expect(world.servers.links).toEqual(['10.0.0.1:7400']);
  await world.stopAgent();
});

const rules = { revision: 0, silent: [] };

/** Creates a cell's links without the rest of the cell, and records their callbacks. */
function linksOf({ servers, clock }: CellWorld) {
  const told: string[] = [];
  const stop = new AbortController();
  const links = new Links({
    cellId: 'cell-a',
    servers: servers.addresses,
    clusterId: undefined,
    dial: servers.dial,
    clock,
    rng: seededRng(1),
    log: silentLog,
    signal: stop.signal,
    onLive: () => undefined,
    onAssignments: () => undefined,
    onOpen: () => undefined,
    onMeasure: () => undefined,
    onServiceList: (address, { revision }) => told.push(`${address} list ${revision}`),
    onDown: (address) => told.push(`${address} down`),
  });
  const end = async (): Promise<void> => {
    stop.abort();
    await clock.advance(0);
    await links.done;
  };
  return { links, told, end };
}

test('sends the rules revision first on every connection, then the latest update', async () => {
  const world = await cellWorld({ servers: three.slice(0, 2) });
  await world.stopAgent();
  const { servers, clock } = world;
  const { links, told, end } = linksOf(world);
  const heard = () => servers.routing.splice(0).map(({ server, routing }) => `${server} ${routing.revision}`);
  await clock.advance(1_000);
  expect(heard()).toEqual([]);
  links.tellRouting(rules);
  await clock.settle();
  expect(heard()).toEqual([`${three[0]} 0`, `${three[1]} 0`]);
  servers.say({ type: 'services', revision: 7, full: true, last: true, range: '', services: [], gone: [] });
  await clock.settle();
  expect(told.splice(0)).toEqual([`${three[0]} list 7`, `${three[1]} list 7`]);

  servers.mode('down', three[1]);
  await clock.settle();
  expect(told).toEqual([`${three[1]} down`]);
  for (const revision of [7, 8, 9]) links.tellRouting({ ...rules, revision });
  await clock.settle();
  expect(heard().at(-1)).toBe(`${three[0]} 9`);
  servers.mode('up', three[1]);
  await clock.advance(5_000);
  expect(heard()).toEqual([`${three[1]} 9`]);
  await end();
});
