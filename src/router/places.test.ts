import { afterEach, expect, test } from 'vitest';
import { virtualClock } from '../../test/kit/virtual-clock.ts';
import { SkepError } from '../base/core/errors.ts';
import { seededRng } from '../base/core/rng.ts';
import { silentLog } from '../base/log.ts';
import { startPlaces } from './places.ts';
import type { EngineNetwork, EngineNetworks, LocalContainer, OtherNetwork } from './ports.ts';

const range = '198.19.0.0/16';
let stop = new AbortController();
afterEach(() => stop.abort());

/** Creates a `Places` backed by an in-memory engine. */
function world({
  containers = 250,
  ours = [],
  others = [],
}: {
  readonly containers?: number;
  readonly ours?: readonly EngineNetwork[];
  readonly others?: readonly OtherNetwork[];
} = {}) {
  stop = new AbortController();
  const { signal } = stop;
  const clock = virtualClock();
  const networks = new Map(ours.map((one) => [one.name, one]));
  const calls: string[] = [];
  const refusals: SkepError[] = [];
  const engine: EngineNetworks = {
    obstacle: async () => undefined,
    async networks() {
      calls.push('list');
      return { ours: [...networks.values()], others };
    },
    async createNetwork(network) {
      calls.push(`create ${network.name} ${network.subnet}`);
      await clock.sleep(250, signal);
      const refusal = refusals.shift();
      if (refusal !== undefined) throw refusal;
      networks.set(network.name, network);
    },
    async removeNetwork(name) {
      calls.push(`remove ${name}`);
      return networks.delete(name);
    },
  };
  const places = startPlaces({ engine, containers, clock, rng: seededRng(1), log: silentLog, signal });
  const choose = (instanceGuid: string, application = 'shop') =>
    places.choose({ instanceGuid, application, exposed: [] }, range, { signal });
  return { clock, networks, calls, refusals, places, choose };
}

const container = (instanceGuid: string, network: string, address: string): LocalContainer => ({
  instanceGuid,
  application: 'shop',
  network,
  address,
  exposed: [],
  ports: [],
});

test('gives a compartment its own network, and reuses it after an agent restart', async () => {
  const compartment = 'shop/back+front/';
  const newcomer = { instanceGuid: 'b', application: 'shop', compartment, exposed: [] };
  const first = world();
  first.places.holds([]);
  const chosen = Promise.all([first.choose('a'), first.places.choose(newcomer, range, stop)]);
  await first.clock.advance(1_000);
  const [plain, apart] = (await chosen).map(({ network }) => network);
  expect([plain?.name, apart]).toMatchObject([
    'skep-shop',
    { name: 'skep-shop.back.front', application: compartment, bridge: 'skep-2' },
  ]);
  stop.abort();
  const next = world({ ours: [...first.networks.values()] });
  next.places.holds([]);
  expect((await next.places.choose(newcomer, range, stop)).network).toEqual(apart);
});

test("creates one network for an application's concurrent containers", async () => {
  const { clock, calls, places, choose } = world();
  places.holds([]);
  const chosen = Promise.all([choose('a'), choose('b'), choose('c', 'bank')]);
  await clock.advance(1_000);
  expect((await chosen).map(({ network, address }) => `${network.bridge} ${address}`)).toEqual([
    'skep-1 198.19.128.2',
    'skep-1 198.19.128.3',
    'skep-2 198.19.129.2',
  ]);
  expect(calls.filter((call) => call !== 'list')).toEqual([
    'create skep-shop 198.19.128.0/24',
    'create skep-bank 198.19.129.0/24',
  ]);
  calls.length = 0;
  await choose('d');
  expect(calls).toEqual([]);
});

test('allocates nothing until the cell has reported the addresses in use', async () => {
  const shop = { name: 'skep-shop', application: 'shop', subnet: '198.19.128.0/24', bridge: 'skep-1' };
  const { clock, calls, places, choose } = world({ ours: [shop] });
  const chosen = choose('new');
  await clock.advance(1_000);
  expect([calls, places.networks]).toEqual([[], undefined]);
  places.holds([container('old', 'skep-shop', '198.19.128.2')]);
  expect(await chosen).toEqual({ network: shop, address: '198.19.128.3' });
  expect(places.networks).toEqual([shop]);
});

test('recreates a network that was removed externally', async () => {
  const { clock, networks, places, choose } = world();
  places.holds([]);
  const first = choose('a');
  await clock.advance(300);
  const { network } = await first;
  places.holds([container('a', network.name, '198.19.128.2')]);
  places.holds([]);
  networks.clear();
  const second = choose('b');
  await clock.advance(300);
  await second;
  expect([...networks.keys()]).toEqual(['skep-shop']);
});

test('skips subnets that the engine rejects, and eventually throws its error', async () => {
  const { clock, calls, refusals, places, choose } = world();
  const refusal = new SkepError('Internal', 'Pool overlaps with other one on this address space');
  places.holds([]);
  refusals.push(refusal);
  const chosen = choose('a');
  await clock.advance(1_000);
  expect((await chosen).address).toBe('198.19.129.2');
  refusals.push(refusal, refusal, refusal, refusal);
  calls.length = 0;
  const refused = expect(choose('b', 'bank')).rejects.toBe(refusal);
  await clock.advance(2_000);
  await refused;
  expect(calls.filter((call) => call !== 'list')).toHaveLength(4);
});

test('does not try other subnets when the engine is unavailable', async () => {
  const { clock, calls, refusals, places, choose } = world();
  places.holds([]);
  refusals.push(new SkepError('Unavailable', 'no container engine answers'));
  const refused = expect(choose('a')).rejects.toThrow('no container engine answers');
  await clock.advance(1_000);
  await refused;
  expect(calls.filter((call) => call !== 'list')).toHaveLength(1);
});

test('removes networks after an hour unused, or immediately if another application needs the subnet', async () => {
  const ends = ['130.0/23', '132.0/22', '136.0/21', '144.0/20', '160.0/19', '192.0/18'];
  const others = [{ name: 'other', subnets: ends.map((end) => `198.19.${end}`) }];
  const { clock, networks, places, choose } = world({ others });
  places.holds([]);
  const first = choose('a');
  const second = choose('b', 'bank');
  await clock.advance(1_000);
  const held = [await first, await second].map(({ network, address }, at) =>
    container(at === 0 ? 'a' : 'b', network.name, address),
  );
  places.holds(held);
  const refused = expect(choose('c', 'mail')).rejects.toThrow(
    'no free subnet on this host for application mail: 2 are in use by other applications',
  );
  await clock.advance(1_000);
  await refused;
  places.holds(held.slice(1));
  const third = choose('c', 'mail');
  await clock.advance(1_000);
  const { network, address } = await third;
  expect([...networks.keys()]).toEqual(['skep-bank', 'skep-mail']);
  places.holds([container('c', network.name, address)]);
  await clock.advance(3_000_000);
  expect(networks.size).toBe(2);
  await clock.advance(1_200_000);
  expect([...networks.keys()]).toEqual(['skep-mail']);
});

test('an application with more containers than addresses gets a second network', async () => {
  const { clock, places, choose } = world({ containers: 5 });
  places.holds([]);
  const chosen = Promise.all(['a', 'b', 'c', 'd', 'e', 'f'].map((guid) => choose(guid)));
  await clock.advance(1_000);
  expect((await chosen).map(({ network }) => network.name)).toEqual([
    ...Array.from({ length: 5 }, () => 'skep-shop'),
    'skep-shop-2',
  ]);
});

test('calls back only when a network is added or removed', async () => {
  const { clock, places, choose } = world();
  const seen: (number | undefined)[] = [];
  places.onChange(() => seen.push(places.networks?.length));
  places.holds([]);
  const first = choose('a');
  await clock.advance(1_000);
  await first;
  await choose('b');
  await clock.advance(5_000_000);
  expect(seen).toEqual([0, 1, 0]);
});

test.each([
  ['uses it', false, 1],
  ['recreates it if it was pruned', true, 2],
])('creates a network once in advance, and the first container %s', async (_case, isPruned, creations) => {
  const { clock, calls, networks, places, choose } = world();
  places.holds([]);
  const ensured = Promise.all([1, 2].map(() => places.ensure({ application: 'shop' }, range, stop)));
  await clock.advance(1_000);
  await ensured;
  expect([...networks.keys()]).toEqual(['skep-shop']);

  if (isPruned) networks.clear();
  const chosen = choose('a');
  await clock.advance(1_000);
  expect(await chosen).toMatchObject({ network: { name: 'skep-shop' }, address: '198.19.128.2' });
  expect(calls.filter((call) => call.startsWith('create'))).toHaveLength(creations);
});
