import { describe, expect, test } from 'vitest';
import type { ListedCell, ListedInstance, ListedService } from '../../api/networking/service-list.ts';
import { intBetween, type Rng, seededRng } from '../../base/core/rng.ts';
import { allAtOnce } from '../../base/core/steps.ts';
import type { CellId, ProcessGuid } from '../../model/ids.ts';
import { type HostFacts, HostRules } from './host-rules.ts';
import type { HostContainer } from './service-elements.ts';

const [here, there, far] = ['here', 'there', 'far'] as [CellId, CellId, CellId];
const cells: ReadonlyMap<CellId, ListedCell> = new Map([
  [here, { cell: here, address: '10.0.0.1' }],
  [there, { cell: there, address: '10.0.0.2' }],
  [far, { cell: far, address: '10.0.0.3' }],
]);

function instance(index: number, cell: string, more: Partial<ListedInstance> = {}): ListedInstance {
  const ports = [{ containerPort: 5432, hostPort: 30_000 + index, protocol: 'tcp' as const }];
  return { index, instanceGuid: `db-${index}`, cell: cell as CellId, ready: true, ports, ...more };
}

const db = (
  instances: readonly ListedInstance[],
  { guid = 'db', ...more }: Partial<Omit<ListedService, 'guid'>> & { readonly guid?: string } = {},
): ListedService => ({
  guid: guid as ProcessGuid,
  application: 'shop',
  address: '198.19.1.5',
  names: ['db'],
  instances: [...instances],
  ...more,
});

const container = (guid: string, address: string, more: Partial<HostContainer> = {}): HostContainer => ({
  instanceGuid: guid,
  bridge: 'skep-1',
  address,
  exposed: [],
  ...more,
});

function facts(services: readonly ListedService[], more: Partial<HostFacts> = {}): HostFacts {
  return {
    cellId: here,
    address: '10.0.0.1',
    list: {
      epoch: 0,
      revision: 1,
      range: '198.19.0.0/16',
      cells,
      services: new Map(services.map((one) => [one.guid, one])),
    },
    silent: new Set(),
    containers: [],
    networks: [],
    ports: new Set([8080, 8081, 8082].map((port) => `tcp . ${port}`)),
    ...more,
  };
}

/** Simulates the kernel's table, rejecting the commands that nft would reject. */
class FakeTable {
  readonly elements = new Map<string, string>();
  readonly chains = new Map<string, string[]>();

  load(text: string): this {
    for (const line of text.split('\n')) this.#run(line);
    return this;
  }

  /** The elements of one set or map. */
  of(set: string): Record<string, string> {
    const mine = [...this.elements].filter(([key]) => key.startsWith(`${set} `));
    return Object.fromEntries(mine.map(([key, value]) => [key.slice(set.length + 1), value]));
  }

  #run(line: string): void {
    const [, verb, set, list = ''] = /^(add|delete) element ip skep (\S+) \{ (.*) \}$/.exec(line) ?? [];
    for (const one of list === '' ? [] : list.split(', ')) {
      const [element, value = ''] = one.split(' : ');
      const key = `${set} ${element}`;
      if (this.elements.has(key) !== (verb === 'delete')) throw new Error(`nft refuses to ${line}`);
      if (verb === 'delete') this.elements.delete(key);
      else this.elements.set(key, value);
    }
    const [, action, chain = '', rule = ''] =
      /^(add chain|flush chain|delete chain|add rule) ip skep (\S+) ?(.*)$/.exec(line) ?? [];
    if (action === undefined) return;
    const rules = this.chains.get(chain);
    if (action !== 'add chain' && rules === undefined) throw new Error(`nft knows no chain: ${line}`);
    if (action === 'delete chain') this.chains.delete(chain);
    else if (action === 'flush chain') this.chains.set(chain, []);
    else if (action === 'add rule') rules?.push(rule);
    else if (rules === undefined) this.chains.set(chain, []);
  }
}

const allText = (rules: HostRules): string => allAtOnce(rules.textSteps());
/** Applies the input and returns the resulting nft transaction. */
const change = (rules: HostRules, input: HostFacts): string =>
  rules.change(allAtOnce(rules.updateSteps(input)));

function tableOf(input: HostFacts): FakeTable {
  const rules = new HostRules();
  change(rules, input);
  return new FakeTable().load(allText(rules));
}

test('adds mesh interface rules only on mesh hosts', () => {
  const rules = new HostRules();
  change(rules, facts([]));
  const inMesh = allAtOnce(rules.textSteps(true)).split('\n');
  const others = inMesh.filter((line) => !line.includes('skepwg'));
  expect(inMesh.length - others.length).toBe(2);
  expect(allText(rules)).toBe(others.join('\n'));
});

describe('service endpoints', () => {
  const own = container('db-0', '198.19.128.5');
  const where = (instances: readonly ListedInstance[], more: Partial<HostFacts> = {}): string[] =>
    Object.values(tableOf(facts([db(instances)], { containers: [own], ...more })).of('tcp-endpoints')).filter(
      (target) => !target.endsWith('. 7453'),
    );

  test.each([
    ['reaches a local container at its own address', [instance(0, 'here')], ['198.19.128.5 . 5432']],
    ['reaches a remote instance through its host port', [instance(1, 'there')], ['10.0.0.2 . 30001']],
    [
      'includes all ready instances',
      [instance(0, 'here'), instance(1, 'far', { ready: false })],
      ['198.19.128.5 . 5432'],
    ],
    ['omits local containers that no longer exist', [instance(3, 'here')], []],
    ['omits unlisted hosts', [instance(1, 'gone')], []],
  ])('%s', (_, instances, expected) => {
    expect(where(instances)).toEqual(expected);
  });

  test('excludes hosts only while they are unresponsive', () => {
    const both = [instance(1, 'there'), instance(2, 'far')];
    expect(where(both, { silent: new Set([there]) })).toEqual(['10.0.0.3 . 30002']);
    const list = facts([db(both)]).list;
    const silent = new Map([...cells, [far, { cell: far, address: '10.0.0.3', silent: true }] as const]);
    expect(where(both, { list: { ...list, cells: silent } })).toEqual(['10.0.0.2 . 30001']);
    expect(where(both)).toHaveLength(2);
  });

  test('reaches a host-network container at its host port', () => {
    const containers = [container('db-0', '', { bridge: undefined })];
    expect(where([instance(0, 'here')], { containers })).toEqual(['10.0.0.1 . 30000']);
  });

  test('an instance with its own address is reachable before it is ready', () => {
    const starting = instance(1, 'there', { ready: false, address: '198.19.1.9' });
    const services = tableOf(facts([db([starting])])).of('services');
    expect(services['198.19.1.9 . tcp . 5432']).toBe('goto tcp-1');
    expect(services['198.19.1.5 . tcp . 5432']).toBeUndefined();
  });
});

describe('access control', () => {
  const networks = [
    { application: 'shop', bridge: 'skep-1', subnet: '198.19.128.0/24' },
    { application: 'bank', bridge: 'skep-2', subnet: '198.19.129.0/24' },
  ];

  test("allows only the application's own network", () => {
    const table = tableOf(facts([db([])], { networks }));
    expect(Object.keys(table.of('may-reach'))).toEqual(['"skep-1" . 198.19.1.5']);
    expect(Object.keys(table.of('own-networks'))).toEqual([
      '"skep-1" . 198.19.128.2-198.19.128.255',
      '"skep-2" . 198.19.129.2-198.19.129.255',
    ]);
  });

  test('allows a container from another application that has been granted access', () => {
    const guest = container('x', '198.19.129.7', { bridge: 'skep-2', mayReach: ['shop'] });
    const table = tableOf(facts([db([])], { networks, containers: [guest] }));
    expect(Object.keys(table.of('may-also-reach'))).toEqual(['"skep-2" . 198.19.129.7 . 198.19.1.5']);
  });

  test('a rehearsal copy cannot reach published ports, or DNS until its view has a server', () => {
    const copy = container('x', '198.19.128.5', { egress: [], isSealed: true });
    const table = tableOf(facts([], { networks, containers: [copy] }));
    expect(table.chains.get('egress-198.19.128.5')).toEqual(['goto refuse']);
    expect(table.of('name-ports')).toEqual({ '"skep-1" . 198.19.128.5': '9' });
  });

  test('a container that reuses an address does not inherit the previous permissions', () => {
    const rules = new HostRules();
    const old = container('old', '198.19.128.5', { mayReach: ['bank'] });
    const bank = db([], { guid: 'ledger', application: 'bank', address: '198.19.1.8' });
    change(rules, facts([bank], { networks, containers: [old] }));
    const table = new FakeTable().load(allText(rules));
    expect(table.of('sources')).toEqual({ '"skep-1" . 198.19.128.5': 'accept' });
    const next = container('new', '198.19.128.5', { egress: [] });
    table.load(change(rules, facts([bank], { networks, containers: [next] })));
    expect(table.of('sources')).toEqual({ '"skep-1" . 198.19.128.5': 'goto egress-198.19.128.5' });
    expect(table.of('may-also-reach')).toEqual({});
    expect(table.chains.get('egress-198.19.128.5')?.at(-1)).toBe('goto refuse');
    table.load(change(rules, facts([bank], { networks })));
    expect([table.of('sources'), table.chains.has('egress-198.19.128.5')]).toEqual([{}, false]);
  });
});

describe('published ports', () => {
  const publish = [{ hostPort: 8080, containerPort: 5432, protocol: 'tcp' as const }];

  test('forward to every ready instance', () => {
    const table = tableOf(facts([db([instance(1, 'there'), instance(2, 'far')], { publish })]));
    expect(table.of('host-services')).toEqual({ 'tcp . 8080': 'goto tcp-host-2' });
    expect(Object.values(table.of('tcp-host-endpoints'))).toEqual(['10.0.0.2 . 30001', '10.0.0.3 . 30002']);
    expect(table.of('guarded')).toEqual({});
  });

  test('are skipped if a host program already listens on them', () => {
    const service = db([instance(1, 'there')], { publish });
    const table = tableOf(facts([service], { ports: new Set() }));
    expect([table.of('host-services'), table.of('published')]).toEqual([{}, {}]);
  });

  test('in local mode refuse outside connections unless this host has a ready instance', () => {
    const local = [{ ...(publish[0] as object), mode: 'local' } as never];
    const closed = (...instances: Parameters<typeof db>[0]) =>
      Object.keys(
        tableOf(
          facts([db(instances, { publish: local })], { containers: [container('db-0', '198.19.128.2')] }),
        ).of('inside-only'),
      );
    expect(closed(instance(1, 'there'))).toEqual(['tcp . 8080']);
    expect(closed(instance(0, 'here', { ready: false }), instance(1, 'there'))).toEqual(['tcp . 8080']);
    expect(closed(instance(0, 'here'), instance(1, 'there'))).toEqual([]);
  });

  test('merge overlapping --allow-from ranges', () => {
    const allowFrom = ['10.0.0.0/8', '10.1.0.0/16', '192.168.1.7', 'nonsense'];
    const table = tableOf(facts([db([], { publish: [{ ...(publish[0] as object), allowFrom } as never] })]));
    expect(Object.keys(table.of('tcp-guests'))).toEqual([
      '8080 . 10.0.0.0-10.255.255.255',
      '8080 . 192.168.1.7',
    ]);
  });

  test('go to the same service on every host if two services share a port', () => {
    const other = db([instance(2, 'far')], { guid: 'a', address: '198.19.1.6', publish });
    const mine = db([instance(1, 'there')], { publish });
    const expected = { '8080 . 0': '10.0.0.3 . 30002' };
    expect(tableOf(facts([mine, other])).of('tcp-host-endpoints')).toEqual(expected);
    expect(tableOf(facts([other, mine])).of('tcp-host-endpoints')).toEqual(expected);
  });
});

test('never injects user-supplied text into the rules', () => {
  const evil = 'x } ; flush ruleset';
  const port = { containerPort: 80, hostPort: 30_000, protocol: 'tcp' as const };
  const service = db([instance(0, 'there', { instanceGuid: evil, address: evil })], {
    guid: evil,
    application: evil,
    address: evil,
    names: [evil],
  });
  const guests = [container(evil, evil, { exposed: [port], mayReach: [evil] })];
  const rules = new HostRules();
  change(rules, facts([service], { containers: guests }));
  expect(allText(rules)).not.toContain('flush ruleset');
});

test('changes in any order give the same rules as a fresh start', () => {
  for (let seed = 0; seed < 40; seed++) {
    const rng = seededRng(seed);
    const rules = new HostRules();
    let now = randomFacts(rng, new Map());
    change(rules, now);
    const table = new FakeTable().load(allText(rules));
    for (let step = 0; step < 15; step++) {
      now = randomFacts(rng, now.list.services);
      table.load(change(rules, now));
    }
    const fresh = tableOf(now);
    const sorted = (all: ReadonlyMap<string, unknown>) => [...all].sort(([a], [b]) => (a < b ? -1 : 1));
    expect(sorted(table.elements)).toEqual(sorted(fresh.elements));
    const used = [...table.chains].filter(([name]) => fresh.chains.has(name) || name.startsWith('egress-'));
    expect(sorted(new Map(used))).toEqual(sorted(fresh.chains));
  }
});

/** Some services stay the same objects, as in the real list. */
function randomFacts(rng: Rng, before: ReadonlyMap<string, ListedService>): HostFacts {
  const services = Array.from({ length: intBetween(rng, 0, 8) }, (_, at) => {
    const old = before.get(`s${at}`);
    return old !== undefined && rng.next() < 0.6 ? old : randomService(rng, at);
  });
  const containers = Array.from({ length: intBetween(rng, 0, 6) }, (_, at) => randomContainer(rng, at));
  const addresses = new Set<string>();
  const networks = [1, 2, 3]
    .filter(() => rng.next() < 0.7)
    .map((n) => ({ application: `app${n}`, bridge: `skep-${n}`, subnet: `198.19.${128 + n}.0/24` }));
  return facts(services, {
    networks,
    containers: containers.filter(({ address }) => !addresses.has(address) && addresses.add(address)),
    silent: new Set(rng.next() < 0.3 ? [there] : []),
    ports: new Set(rng.next() < 0.2 ? [] : ['tcp . 8080', 'tcp . 8081']),
  });
}

function randomService(rng: Rng, at: number): ListedService {
  const instances = Array.from({ length: intBetween(rng, 0, 4) }, (_, index) =>
    instance(index, ['here', 'there', 'far'][intBetween(rng, 0, 2)] as string, {
      instanceGuid: `i${intBetween(rng, 0, 5)}`,
      ready: rng.next() < 0.7,
      ...(rng.next() < 0.3 ? { address: `198.19.2.${at * 10 + index}` } : {}),
    }),
  );
  const publish = [{ hostPort: 8080 + intBetween(rng, 0, 2), containerPort: 5432, protocol: 'tcp' as const }];
  return db(instances, {
    guid: `s${at}`,
    application: `app${intBetween(rng, 1, 3)}`,
    address: `198.19.1.${at}`,
    ...(rng.next() < 0.4 ? { publish } : {}),
  });
}

function randomContainer(rng: Rng, at: number): HostContainer {
  const bridge = intBetween(rng, 1, 3);
  return container(`i${at}`, `198.19.${128 + bridge}.${intBetween(rng, 2, 5)}`, {
    bridge: `skep-${bridge}`,
    exposed: [{ containerPort: 5432, hostPort: 31_000 + at, protocol: 'tcp' }],
    ...(rng.next() < 0.5 ? { egress: [{ protocol: 'tcp', destinations: ['10.0.0.0/8'] }] } : {}),
    ...(rng.next() < 0.5 ? { mayReach: [`app${intBetween(rng, 1, 3)}`] } : {}),
  });
}

test("replacing one of 50 instances does not change the others' rules", () => {
  const others = Array.from({ length: 49 }, (_, at) => instance(at + 1, far));
  const [old, next] = [instance(0, there), instance(99, there, { index: 0 })];
  const publish = [{ hostPort: 8080, containerPort: 5432, protocol: 'tcp' as const }];
  const rules = new HostRules();
  const apply = (...first: ListedInstance[]) =>
    change(rules, facts([db([...first, ...others], { publish })]));

  apply(old);
  for (const text of [apply(old, next), apply(next)]) {
    expect(text).toContain('10.0.0.2 . 30099');
    expect(text).not.toContain('10.0.0.3');
  }
});
