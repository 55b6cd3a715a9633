import { afterEach, beforeEach, expect, test } from 'vitest';
import { FakeKernel, freeHolder } from '../../test/kit/networking/fake-kernel.ts';
import {
  listedCells,
  listedInstance,
  listedService,
  localContainer,
  RouterWorld,
} from '../../test/kit/networking/router-world.ts';
import { type VirtualClock, virtualClock } from '../../test/kit/virtual-clock.ts';
import { seededRng } from '../base/core/rng.ts';
import { silentLog } from '../base/log.ts';
import type { CellId } from '../model/ids.ts';
import type { Router } from './ports.ts';
import { startRouter } from './router.ts';

const cells = listedCells({ here: '10.0.0.1', there: '10.0.0.2', far: '10.0.0.3' });
const both = listedService([listedInstance(1, 'there'), listedInstance(2, 'far')]);
const newcomer = { instanceGuid: 'new', application: 'shop', exposed: [] };

let clock: VirtualClock;
let kernel: FakeKernel;
let world: RouterWorld;
let stop: AbortController;

beforeEach(() => {
  clock = virtualClock();
  kernel = new FakeKernel();
  world = new RouterWorld();
  stop = new AbortController();
});
afterEach(() => stop.abort());

function start(): Router {
  const common = { clock, rng: seededRng(1), log: silentLog, signal: stop.signal };
  return startRouter({
    ...world.parts,
    ...common,
    cellId: 'here' as CellId,
    address: '10.0.0.1',
    kernel,
    holder: freeHolder,
  });
}

/** Starts a router and waits until its rules are applied. */
async function running(): Promise<Router> {
  const router = start();
  router.holds([]);
  world.tells(7, cells, [both]);
  await clock.advance(100);
  expect(router.routing.revision).toBe(7);
  return router;
}

test("keeps a previous agent's rules until the service list and containers are known", async () => {
  const router = start();
  await clock.advance(100);
  expect([router.isOn, router.routing.revision, kernel.loaded]).toEqual([true, 0, []]);
  world.tells(7, cells, [both]);
  await clock.advance(100);
  expect([kernel.loaded, world.served]).toEqual([[], undefined]);
  router.holds([]);
  await clock.advance(100);
  expect([kernel.loaded.length, world.served]).toEqual([1, 1]);
  expect(router.routing).toEqual({ revision: 7, epoch: 0, silent: [] });
});

test('probes a container only once it is running, since a failed ARP request would fail its first clients', async () => {
  const router = await running();
  const placing = router.place(newcomer, stop);
  await clock.advance(3_000);
  const { address = '', mac } = (await placing) ?? {};
  router.holds([localContainer('new', address, { mac, isStarting: true })]);
  await clock.advance(3_000);
  expect(kernel.greeted).toEqual([]);
  router.holds([localContainer('new', address, { mac })]);
  await clock.advance(3_000);
  expect(kernel.greeted).toEqual([address]);
});

test('coalesces a burst of updates into one transaction and confirms the last revision', async () => {
  const router = await running();
  const heard: number[] = [];
  router.onRouting(() => heard.push(router.routing.revision));
  for (let revision = 8; revision < 20; revision++)
    world.tells(revision, cells, [listedService([listedInstance(revision, 'there')])]);
  expect(heard).toEqual([]);
  await clock.advance(100);
  expect(kernel.loaded).toHaveLength(2);
  expect(kernel.loaded[1]).toContain('10.0.0.2 . 30019');
  expect(heard).toEqual([19]);
});

test('confirms a revision that changes no service without a transaction', async () => {
  const router = await running();
  world.tells(8, cells, [both]);
  expect([router.routing.revision, kernel.loaded.length]).toEqual([8, 1]);
});

test('confirms a revision only when HAProxy has its instances too', async () => {
  const proxy = { troubles: [], behind: { revision: 7, epoch: 0 }, onChange: () => undefined };
  Object.assign(world.parts, { proxy });
  const router = await running();
  world.tells(8, cells, [both]);
  expect(router.routing.revision).toBe(7);
  proxy.behind.revision = 9;
  expect(router.routing.revision).toBe(8);
});

test('reloads the full ruleset when the kernel rejects a change', async () => {
  const router = await running();
  kernel.refusals = 1;
  world.tells(8, cells, [listedService([listedInstance(1, 'there')])]);
  await clock.advance(100);
  expect(kernel.loaded[1]).toContain('delete table ip skep');
  expect([router.routing.revision, router.troubles]).toEqual([8, []]);
});

test('reports the error and confirms no revision until the kernel accepts rules again', async () => {
  const router = await running();
  kernel.refusals = 4;
  world.tells(8, cells, []);
  await clock.advance(50);
  expect(router.troubles).toEqual([{ code: 'network.off', reason: 'nft says: no' }]);
  expect([router.isOn, router.routing.revision]).toEqual([false, 7]);
  await clock.advance(10_000);
  expect([router.isOn, router.routing.revision, router.troubles]).toEqual([true, 8, []]);
});

test('checks again for a missing program', async () => {
  kernel.missing = 'nft is not installed';
  const router = start();
  await clock.advance(100);
  expect(router.troubles).toEqual([{ code: 'network.off', reason: 'nft is not installed' }]);
  expect(await router.place(newcomer, { signal: stop.signal })).toBeUndefined();
  kernel.missing = undefined;
  await clock.advance(30_000);
  expect([router.isOn, router.troubles]).toEqual([true, []]);
});

test('refuses a range that the host routes elsewhere', async () => {
  kernel.routes = ['198.18.0.0/15 dev tun0'];
  const router = start();
  router.holds([]);
  world.tells(7, cells, [both]);
  await clock.advance(100);
  expect(router.troubles[0]?.reason).toBe(
    'a network route on this host conflicts with the service IP range 198.19.0.0/16: 198.18.0.0/15 dev tun0',
  );
  expect([kernel.loaded, kernel.prepared]).toEqual([[], 0]);
});

test('restores flushed rules and their routes immediately', async () => {
  await running();
  kernel.flush();
  await clock.advance(50);
  expect([kernel.loaded.length, kernel.prepared]).toEqual([2, 2]);
  expect(kernel.loaded[1]).toBe(kernel.loaded[0]);
});

test('restores the fences before the rules that forward traffic', async () => {
  await running();
  const loadedBefore: number[] = [];
  kernel.restoreFences = async () => void loadedBefore.push(kernel.loaded.length);
  kernel.flush();
  await clock.advance(50);
  expect([loadedBefore, kernel.loaded.length]).toEqual([[1], 2]);
});

test("returns a container's address once its rules are applied", async () => {
  const router = await running();
  const placing = router.place({ ...newcomer, egress: [] }, { signal: stop.signal });
  await clock.advance(100);
  expect(await placing).toEqual({
    network: 'skep-shop',
    address: '198.19.128.50',
    mac: expect.stringMatching(/^06(:[\da-f]{2}){5}$/),
    resolvConf: '/resolv/shop',
    nameServers: ['198.19.0.1', '198.19.0.2'],
  });
  expect(kernel.loaded[1]).toContain('"skep-1" . 198.19.128.50 : goto egress-198.19.128.50');
  router.holds([localContainer('new', '198.19.128.50', { egress: [], mac: (await placing)?.mac })]);
  await clock.advance(100);
  expect(kernel.loaded).toHaveLength(2);
});

test("returns a container's address only once its DNS server is in the rules", async () => {
  const router = await running();
  const started = Promise.withResolvers<void>();
  world.namesSettle = () => started.promise;
  const placing = router.place(newcomer, { signal: stop.signal }).then(() => kernel.loaded.at(-1));
  await clock.advance(100);
  world.namePorts.set('shop', 31_400);
  started.resolve();
  await clock.advance(100);
  expect(await placing).toContain('name-ports { "skep-1" . 198.19.128.50 : 31400');
});

test('allocates no address without a service list, and waits for the list only once', async () => {
  const router = start();
  router.holds([]);
  const placing = router.place(newcomer, { signal: stop.signal });
  await clock.advance(3_000);
  expect(await placing).toBeUndefined();
  expect(await router.place(newcomer, { signal: stop.signal })).toBeUndefined();
});

test('stops routing to an unresponsive host and deletes its conntrack entries', async () => {
  const router = await running();
  world.fallSilent('there');
  expect(router.routing.silent).toEqual(['there']);
  await clock.advance(50);
  expect(kernel.loaded[1]).not.toContain('10.0.0.2 . 30001');
  expect(kernel.forgotten).toEqual([{ kind: 'host', address: '10.0.0.2' }]);
});

test('deletes the conntrack entries of an exited container and a removed UDP instance', async () => {
  const ports = [{ containerPort: 53, hostPort: 30_001, protocol: 'udp' as const }];
  const router = await running();
  router.holds([localContainer('x', '198.19.128.9')]);
  world.tells(8, cells, [
    listedService([1, 2].map((n) => listedInstance(n, n === 1 ? 'there' : 'far', { ports }))),
  ]);
  await clock.advance(50);
  expect(kernel.forgotten).toEqual([]);
  router.holds([]);
  world.tells(9, cells, [listedService([listedInstance(2, 'far', { ports })])]);
  await clock.advance(50);
  expect(kernel.forgotten).toEqual([
    {
      kind: 'udp',
      service: { address: '198.19.1.5', port: 53 },
      instance: { address: '10.0.0.2', port: 30_001 },
    },
    { kind: 'container', address: '198.19.128.9' },
  ]);
});

test('skips a published port that another program uses, and reports that program', async () => {
  const publish = [{ hostPort: 8080, containerPort: 5432, protocol: 'tcp' as const }];
  kernel.heard = [{ protocol: 'tcp', address: '0.0.0.0', port: 8080, program: 'nginx' }];
  const router = await running();
  world.tells(8, cells, [listedService(both.instances, { publish })]);
  await clock.advance(100);
  expect(router.troubles).toEqual([{ code: 'network.port', figure: 8080, reason: 'nginx' }]);
  expect(kernel.loaded.join('')).not.toContain('tcp . 8080 : goto');
  kernel.heard = [];
  await clock.advance(30_100);
  expect(router.troubles).toEqual([]);
  expect(kernel.loaded.at(-1)).toContain('tcp . 8080 : goto tcp-host-2');
});

test("waits up to two seconds for a container's connections to close", async () => {
  const router = await running();
  router.holds([localContainer('x', '198.19.128.9')]);
  kernel.openToEach = 1;
  let isOver = false;
  const finishing = router.finish('x', { signal: stop.signal }).then(() => {
    isOver = true;
  });
  await clock.advance(1_900);
  expect(isOver).toBe(false);
  await clock.advance(200);
  await finishing;
  kernel.openToEach = 0;
  await router.finish('x', { signal: stop.signal });
});

test('reports ports used by other programs, but not those that Skep holds', async () => {
  const tcp = { protocol: 'tcp' as const };
  const router = await running();
  const publish = [{ hostPort: 8080, containerPort: 5432, ...tcp }];
  world.tells(8, cells, [listedService(both.instances, { publish })]);
  await clock.advance(100);
  kernel.heard = [
    { ...tcp, address: '0.0.0.0%lo', port: 8080, program: 'systemd' },
    { ...tcp, address: '10.0.0.1', port: 9090, program: 'prometheus' },
    { ...tcp, address: '127.0.0.1', port: 5432, program: 'postgres' },
  ];
  const ports = [8080, 9090, 5432, 80].map((port) => ({ ...tcp, port }));
  expect(await router.listeners(ports, { signal: stop.signal })).toEqual({
    taken: [
      { ...tcp, port: 9090, program: 'prometheus' },
      { ...tcp, port: 5432, program: 'postgres' },
    ],
  });
  const onHost = [{ ...tcp, port: 9090, hostOnly: true }];
  expect(await router.listeners(onHost, { signal: stop.signal })).toEqual({ taken: [] });
});

test('counts the connections to instances', async () => {
  const router = await running();
  const instance = { guid: 'db', index: 0 };
  router.holds([
    localContainer('x', '198.19.128.9', { instance }),
    localContainer('y', '198.19.128.10', { instance }),
    localContainer('task', '198.19.128.11'),
  ]);
  kernel.open = new Map([
    ['198.19.128.9', 3],
    ['198.19.128.11', 1],
    ['10.0.0.1', 8],
  ]);
  expect(await router.connections({ signal: stop.signal })).toEqual({ instances: { x: 3, y: 0 } });
});

test('saves the latest rules for the next boot', async () => {
  const router = await running();
  world.tells(8, cells, []);
  await clock.advance(50);
  stop.abort();
  await clock.runAll(10_000);
  await router.done;
  expect(kernel.saved).toContain('table ip skep');
  expect(kernel.saved).not.toContain('10.0.0.2 . 30001');
});

test('restarts Docker after a flush, at most once in ten minutes', async () => {
  let restarts = 0;
  kernel.restartDockerIfSafe = async () => ++restarts > 0;
  await running();
  expect(restarts).toBe(0);

  kernel.hasDockerLostRules = async () => true;
  kernel.flush();
  await clock.advance(9 * 60_000);
  expect(restarts).toBe(1);
  await clock.advance(5 * 60_000);
  expect(restarts).toBe(2);
});

test("reports Docker's flushed rules until Docker restarts", async () => {
  const router = await running();
  const heard: string[][] = [];
  router.onTroubles(() => heard.push(router.troubles.map(({ code }) => code)));
  kernel.hasDockerLostRules = async () => true;
  kernel.flush();
  await clock.advance(500);
  kernel.hasDockerLostRules = async () => false;
  router.engineFound();
  await clock.advance(500);
  expect(heard).toEqual([['network.docker'], []]);
});
