import { describe, expect, test } from 'vitest';
import { buildActual, buildDesired, buildState, type ClusterRecords } from '../../../test/kit/builders.ts';
import { defaultBrainSettings } from '../../model/cell-spec.ts';
import type { DesiredLrp } from '../../model/desired-lrp.ts';
import type { ProcessGuid } from '../../model/ids.ts';
import { needsAddress, type Service, servicePlaces } from '../../model/service.ts';
import { encode } from '../../store/core/codec.ts';
import type { MutableState } from '../../store/core/fold.ts';
import { desiredKey, serviceKey } from '../../store/core/keys.ts';
import { type Addresses, addressMutation, addressSteps } from './addresses.ts';
import { emptyScope, fullScope, markIndex, type Scope, wholeLrp } from './scope.ts';

function decide(state: MutableState, scope: Scope = fullScope()): Addresses {
  const steps = addressSteps(state, scope);
  for (;;) {
    const step = steps.next();
    if (step.done === true) return step.value;
  }
}

/** Computes and applies address changes, then returns all addresses. */
function settle(state: MutableState, scope?: Scope): Record<string, Omit<Service, 'v' | 'guid'>> {
  const written = decide(state, scope).changes.map(addressMutation);
  const revision = state.revision + 1;
  const changes = written.flatMap(({ puts, deletes = [] }) => [
    ...puts.map(({ key, value }) => ({ key, record: { key, value, revision } })),
    ...deletes.map((key) => ({ key, record: undefined })),
  ]);
  state.apply(changes, revision);
  return Object.fromEntries(
    [...state.services].map(([name, { value }]) => {
      const { v: _v, guid: _guid, ...addresses } = value;
      return [name, addresses];
    }),
  );
}

function change(state: MutableState, key: string, value: string | undefined): void {
  const revision = state.revision + 1;
  state.apply([{ key, record: value === undefined ? undefined : { key, value, revision } }], revision);
}

const named = (instances: number, nameInstances = true): DesiredLrp =>
  buildDesired({ instances, ports: [80], service: { nameInstances } });
const serviceRecords = (...services: Omit<Service, 'v'>[]): ClusterRecords['raw'] =>
  Object.fromEntries(services.map((one) => [serviceKey(one.guid), encode('service', { v: 1, ...one })]));
const web = 'web' as ProcessGuid;
const every = (services: Record<string, Omit<Service, 'v' | 'guid'>>): string[] =>
  Object.values(services).flatMap(({ address, instances = [] }) => [address, ...instances]);

describe('an LRP has an address', () => {
  test.each<[string, Partial<DesiredLrp>, boolean]>([
    ['assigns an address for a port with a dynamic host port', { ports: [80] }, true],
    ['assigns an address for a fixed host port', { fixedPorts: [{ hostPort: 80, containerPort: 80 }] }, true],
    ['assigns an address for an exposed port', { expose: [{ port: 53, protocol: 'udp' }] }, true],
    [
      'assigns an address for a published port',
      { service: { publish: [{ hostPort: 80, containerPort: 80, protocol: 'tcp' }] } },
      true,
    ],
    ['assigns an address for an explicit name', { service: { name: 'db' } }, true],
    ['assigns an address on a shared network', { networks: [{ name: 'proxy' }] }, true],
    ['assigns no address otherwise', { service: { mayReach: ['bank'] } }, false],
  ])('%s', (_name, fields, isReached) => {
    const lrp = buildDesired(fields);
    expect(needsAddress(lrp)).toBe(isReached);
    expect(Object.keys(settle(buildState({ desired: [lrp] })))).toEqual(isReached ? ['web'] : []);
  });

  test('as soon as an instance reports ports exposed by its image', () => {
    const actual = buildActual({ state: 'RUNNING', cellId: 'a', index: 1 });
    const state = buildState({ desired: [buildDesired({ instances: 2 })], actual: [actual] });
    expect(settle(state)).toEqual({});
    const exposed = [{ containerPort: 6379, hostPort: 30_001, protocol: 'tcp' as const }];
    const netInfo = { address: '10.0.0.1', instanceAddress: '172.17.0.2', ports: [], exposed };
    change(state, '/skep/v1/actual/web/1', encode('actual', { ...actual, netInfo }));
    const scope = emptyScope();
    markIndex(scope, web, 1);
    expect(Object.keys(settle(state, scope))).toEqual(['web']);
  });
});

describe('a service address', () => {
  test('is retained while the LRP or an instance exists, even without ports', () => {
    const state = buildState({ desired: [buildDesired({ ports: [80] })], actual: [buildActual()] });
    const first = settle(state);
    change(state, desiredKey(web), encode('desired', buildDesired()));
    expect(settle(state)).toEqual(first);
    change(state, desiredKey(web), undefined);
    expect(settle(state)).toEqual(first);
    change(state, '/skep/v1/actual/web/0', undefined);
    const scope = emptyScope();
    markIndex(scope, web, wholeLrp);
    expect(settle(state, scope)).toEqual({});
  });

  test('is reused when the LRP is recreated', () => {
    const other = buildDesired({ guid: 'db', ports: [5432] });
    const state = buildState({ desired: [buildDesired({ ports: [80] }), other] });
    const { web: first } = settle(state);
    change(state, desiredKey(web), undefined);
    settle(state);
    change(state, desiredKey(web), encode('desired', buildDesired({ ports: [81] })));
    expect(settle(state)['web']).toEqual(first);
  });

  test("is in the lower half of the range, above Skep's reserved addresses", () => {
    const settings = { ...defaultBrainSettings, serviceRange: '10.77.0.0/16' };
    const desired = Array.from({ length: 500 }, (_, i) => buildDesired({ guid: `lrp-${i}`, ports: [80] }));
    for (const address of every(settle(buildState({ desired, settings })))) {
      const [a, b, third = 0] = address.split('.').map(Number);
      expect([a, b, third >= 1 && third < 128]).toEqual([10, 77, true]);
    }
  });

  test('stays unique as services are added and removed', () => {
    // Enough names that about 4,000 hash to an address that is already taken.
    const lrpOf = (i: number, count: number) => ({ ...named(count), guid: `lrp-${i}` as ProcessGuid });
    const state = buildState({ desired: Array.from({ length: 3_000 }, (_, i) => lrpOf(i, i % 5)) });
    const before = settle(state);
    for (let i = 0; i < 3_000; i += 3) change(state, desiredKey(lrpOf(i, 0).guid), undefined);
    for (let i = 3_000; i < 5_000; i++)
      change(state, desiredKey(lrpOf(i, 0).guid), encode('desired', lrpOf(i, 4)));
    const after = settle(state);
    expect(Object.keys(after)).toHaveLength(4_000);
    expect(new Set(every(after)).size).toBe(every(after).length);
    for (const name of ['lrp-1', 'lrp-2', 'lrp-2999']) expect(after[name]).toEqual(before[name]);
  });

  test('is kept by only one service if a manual edit gave it to two', () => {
    const db = 'db' as ProcessGuid;
    const raw = serviceRecords({ guid: db, address: '198.19.5.5' }, { guid: web, address: '198.19.5.5' });
    const desired = [buildDesired({ ports: [80] }), buildDesired({ guid: 'db', ports: [80] })];
    const found = settle(buildState({ desired, ...(raw && { raw }) }));
    expect(found['db']).toEqual({ address: '198.19.5.5' });
    expect(found['web']?.address).not.toBe('198.19.5.5');
  });

  test('is left alone when its record or that of its LRP cannot be read', () => {
    const raw = { [serviceKey(web)]: '{}', [desiredKey('db' as ProcessGuid)]: '{}' };
    const kept = serviceRecords({ guid: 'db' as ProcessGuid, address: '198.19.5.5' });
    const state = buildState({ desired: [buildDesired({ ports: [80] })], raw: { ...raw, ...kept } });
    expect(decide(state)).toEqual({ changes: [], short: [] });
  });
});

describe('addresses of instances', () => {
  test('are added when the LRP grows, and stay when it shrinks', () => {
    const state = buildState({ desired: [named(2)] });
    const { web: two } = settle(state);
    expect(two?.instances).toHaveLength(2);
    change(state, desiredKey(web), encode('desired', named(4)));
    const { web: four } = settle(state);
    expect(four).toEqual({
      ...two,
      instances: [...(two?.instances ?? []), expect.any(String), expect.any(String)],
    });
    change(state, desiredKey(web), encode('desired', named(1)));
    expect(settle(state)['web']).toEqual(four);
  });

  test('are freed when nameInstances is disabled', () => {
    const state = buildState({ desired: [named(2)] });
    const address = settle(state)['web']?.address;
    change(state, desiredKey(web), encode('desired', named(2, false)));
    expect(settle(state)).toEqual({ web: { address } });
  });
});

test('reports the LRPs that are left short when addresses run out', () => {
  const full = Array.from({ length: 32 }, (_, i) => ({ ...named(1_000), guid: `lrp-${i}` as ProcessGuid }));
  const state = buildState({ desired: full });
  // 32 LRPs use 1,001 addresses each, which leaves 480.
  settle(state);
  change(state, desiredKey(web), encode('desired', named(1_000)));
  const { changes, short } = decide(state);
  expect(changes[0]?.after?.instances).toHaveLength(servicePlaces - 32 * 1_001 - 1);
  expect(short).toEqual([web]);
  settle(state);
  const late = 'late' as ProcessGuid;
  change(state, desiredKey(late), encode('desired', buildDesired({ guid: late, ports: [80] })));
  expect(decide(state)).toEqual({ changes: [], short: expect.arrayContaining([web, late]) });
});
