import fc from 'fast-check';
import { expect, test } from 'vitest';
import type { ListedCell, ListedService, ServicesMessage } from '../../api/networking/service-list.ts';
import type { CellId, ProcessGuid } from '../../model/ids.ts';
import { type KnownServices, ServiceLists } from './list.ts';

const range = '198.19.0.0/16';

function service(guid: string, instanceGuids: readonly string[] = [], names = [guid]): ListedService {
  const instances = instanceGuids.map((instanceGuid, index) => instance(instanceGuid, index));
  return { guid: guid as ProcessGuid, application: 'shop', address: '198.19.1.1', names, instances };
}

const instance = (instanceGuid: string, index: number, ready = true): ListedService['instances'][number] => ({
  index,
  instanceGuid,
  cell: 'cell-1' as CellId,
  ready,
  ports: [{ containerPort: 80, hostPort: 30_000, protocol: 'tcp' }],
});

const cell = (name: string, more: Partial<ListedCell> = {}): ListedCell => ({
  cell: name as CellId,
  address: `10.0.0.${name.length}`,
  ...more,
});

const message = (revision: number, change: Partial<ServicesMessage> = {}): ServicesMessage => ({
  type: 'services',
  revision,
  full: false,
  last: true,
  range,
  services: [],
  gone: [],
  ...change,
});

const guidsOf = (lists: ServiceLists) => [...(lists.current?.services.keys() ?? [])].sort();

test('applies a list only after its last part arrives', () => {
  const lists = new ServiceLists();
  expect(lists.take('a', message(5, { full: true, last: false, services: [service('db')] }))).toBeUndefined();
  expect(lists.current).toBeUndefined();
  const change = lists.take('a', message(5, { services: [service('web')], cells: [cell('one')] }));
  expect(change).toEqual({ services: new Set(['db', 'web']), cells: true, range: true });
  expect(guidsOf(lists)).toEqual(['db', 'web']);

  // Long deltas are split too, and are discarded if the connection closes midway.
  lists.take('a', message(6, { last: false, gone: ['db' as ProcessGuid] }));
  expect(guidsOf(lists)).toEqual(['db', 'web']);
  lists.lost('a');
  lists.take('a', message(7, { full: true, services: [service('db')] }));
  expect(guidsOf(lists)).toEqual(['db']);
});

test('ignores a delta from a server that has not sent a full list', () => {
  const lists = new ServiceLists();
  expect(lists.take('a', message(5, { services: [service('db')] }))).toBeUndefined();
  expect(lists.current).toBeUndefined();
});

test('updates individual instances, preserving the identity of unchanged objects', () => {
  const lists = new ServiceLists();
  const guid = 'db' as ProcessGuid;
  lists.take('a', message(1, { full: true, services: [service('db', ['x', 'y']), service('web', ['z'])] }));
  const [x, web] = [
    lists.current?.services.get(guid)?.instances[0],
    lists.current?.services.get('web' as ProcessGuid),
  ];
  const instances = [instance('new', 1), instance('y', 1, false)];
  const change = lists.take('a', message(2, { changes: [{ guid, instances, gone: ['unknown'] }] }));
  expect(change?.services).toEqual(new Set(['db']));
  expect(lists.current?.services.get(guid)?.instances).toEqual([x, ...instances]);
  expect(lists.current?.services.get(guid)?.instances[0]).toBe(x);
  expect(lists.current?.services.get('web' as ProcessGuid)).toBe(web);
});

test('ignores an older list, and preserves object identity for an equal list from another server', () => {
  const lists = new ServiceLists();
  lists.take('a', message(5, { full: true, services: [service('db', ['x'])] }));
  const before = lists.current?.services.get('db' as ProcessGuid);
  expect(lists.take('b', message(4, { full: true, services: [] }))).toBeUndefined();
  const change = lists.take('c', message(6, { full: true, services: [service('db', ['x'])] }));
  expect(change).toEqual({ services: new Set(), cells: false, range: false });
  expect(lists.current?.revision).toBe(6);
  expect(lists.current?.services.get('db' as ProcessGuid)).toBe(before);
});

test("prefers a restored store's list despite its lower revision", () => {
  const lists = new ServiceLists();
  lists.take('a', message(900, { full: true, services: [service('db')] }));
  lists.take('b', message(3, { full: true, epoch: 1_700_000_000_000, services: [service('web')] }));
  lists.take('a', message(901, { services: [service('late')] }));
  expect(guidsOf(lists)).toEqual(['web']);
});

test('keeps the last list until a server reconnects', () => {
  const lists = new ServiceLists();
  lists.take(
    'a',
    message(5, { full: true, services: [service('db')], cells: [cell('one', { silent: true })] }),
  );
  expect(lists.lost('a')).toBeUndefined();
  expect(guidsOf(lists)).toEqual(['db']);
  lists.take('b', message(6, { full: true, services: [service('web')], cells: [cell('one')] }));
  expect(guidsOf(lists)).toEqual(['web']);
});

test('uses the saved list until a server sends one, even with an older revision', () => {
  const known: KnownServices = {
    epoch: 0,
    revision: 900,
    range,
    cells: new Map(),
    services: new Map([['db' as ProcessGuid, service('db')]]),
  };
  const lists = new ServiceLists(known);
  expect(guidsOf(lists)).toEqual(['db']);
  const change = lists.take('a', message(7, { full: true, services: [service('web')] }));
  expect(change?.services).toEqual(new Set(['db', 'web']));
  expect(guidsOf(lists)).toEqual(['web']);
  expect([...known.services.keys()]).toEqual(['db']);
});

test('marks a cell silent while any server reports it, regardless of revision', () => {
  const lists = new ServiceLists();
  const silent = () =>
    [...(lists.current?.cells.values() ?? [])].flatMap((one) => (one.silent ? one.cell : []));
  const cells = [cell('one'), cell('two')];
  lists.take('a', message(9, { full: true, cells }));
  lists.take('b', message(8, { full: true, cells }));
  const change = lists.take('b', message(8, { cells: [cell('two', { silent: true })] }));
  expect(change).toEqual({ services: new Set(), cells: true, range: false });
  expect(silent()).toEqual(['two']);
  lists.take('a', message(9, { cells: [cell('two', { silent: true })] }));
  lists.take('b', message(8, { cells: [cell('two')] }));
  expect(silent()).toEqual(['two']);
  expect(lists.lost('a')).toMatchObject({ cells: true });
  expect(silent()).toEqual([]);
});

/** The services at each store revision, as GUID → instance count and version. */
const stores = fc.array(
  fc.dictionary(fc.constantFrom('a', 'b', 'c'), fc.record({ count: fc.nat(3), version: fc.nat(1) })),
  { minLength: 2, maxLength: 8 },
);
const servers = ['s1', 's2', 's3'];
const steps = fc.array(
  fc.record({ server: fc.constantFrom(...servers), by: fc.integer({ min: 0, max: 3 }), parts: fc.nat(2) }),
  { maxLength: 30 },
);

type Store = Readonly<Record<string, { readonly count: number; readonly version: number }>>;

const servicesOf = (store: Store): Map<string, ListedService> =>
  new Map(
    Object.entries(store).map(([guid, { count, version }]) => {
      const guids = Array.from({ length: count }, (_, index) => `${guid}-${index}-${version}`);
      return [guid, service(guid, guids)];
    }),
  );

/** Returns the messages that update `before` to `after`, or a full list if `before` is undefined. */
function difference(before: Store | undefined, after: Store, revision: number): ServicesMessage[] {
  const [old, next] = [servicesOf(before ?? {}), servicesOf(after)];
  const gone = [...old.keys()].filter((guid) => !next.has(guid)) as ProcessGuid[];
  const services = [...next.values()].filter(({ guid }) => !old.has(guid));
  const changes = [...next.values()].flatMap(({ guid, instances }) => {
    const were = old.get(guid)?.instances.map(({ instanceGuid }) => instanceGuid);
    if (were === undefined) return [];
    const are = new Set(instances.map(({ instanceGuid }) => instanceGuid));
    const fresh = instances.filter(({ instanceGuid }) => !were.includes(instanceGuid));
    return [{ guid, instances: fresh, gone: were.filter((one) => !are.has(one)) }];
  });
  const full = before === undefined;
  return [
    message(revision, { full, last: false, services, gone }),
    message(revision, { full: false, last: true, changes }),
  ];
}

test('deltas from several servers converge on the newest list in any order', () => {
  fc.assert(
    fc.property(stores, steps, (history, moves) => {
      const lists = new ServiceLists();
      const at = new Map<string, number>();
      const mirror = new Map<ProcessGuid, ListedService | undefined>();
      let newest = -1;
      const take = (server: string, revision: number, isWhole = true): void => {
        const before = at.get(server);
        const parts = difference(
          before === undefined ? undefined : history[before],
          history[revision] ?? {},
          revision,
        );
        for (const part of isWhole ? parts : parts.slice(0, 1)) {
          const change = lists.take(server, part);
          for (const guid of change?.services ?? []) mirror.set(guid, lists.current?.services.get(guid));
        }
        if (!isWhole) {
          lists.lost(server);
          at.delete(server);
          return;
        }
        at.set(server, revision);
        newest = Math.max(newest, revision);
        expect(new Map(lists.current?.services)).toEqual(servicesOf(history[newest] ?? {}));
      };
      const last = history.length - 1;
      for (const { server, by, parts } of moves)
        take(server, Math.min(last, (at.get(server) ?? 0) + by), parts > 0);
      for (const server of servers) take(server, last);
      expect(lists.current?.revision).toBe(last);
      const told = [...mirror].flatMap(([guid, one]) => (one === undefined ? [] : [[guid, one] as const]));
      expect(new Map(told)).toEqual(new Map(lists.current?.services));
    }),
  );
});
