/** Delays stopping a service's instance until no host sends it new connections. */
import { expect, test } from 'vitest';
import { buildActual, buildDesired, buildState, builtAt } from '../../../test/kit/builders.ts';
import { defaults } from '../../model/defaults.ts';
import type { ProcessGuid } from '../../model/ids.ts';
import { encode } from '../../store/core/codec.ts';
import type { MutableState } from '../../store/core/fold.ts';
import { actualKey, serviceKey } from '../../store/core/keys.ts';
import { converge } from './converge.ts';
import { decisionMutation } from './mutations.ts';
import { fullScope } from './scope.ts';

const web = 'web' as ProcessGuid;
const now = builtAt;
const service = { [serviceKey(web)]: encode('service', { v: 1, guid: web, address: '198.19.1.1' }) };
const openPort = { containerPort: 80, hostPort: 20_001 };

const runs = (index: number, cellId: string, ports = [] as (typeof openPort)[]) =>
  buildActual({
    index,
    cellId,
    state: 'RUNNING',
    routable: true,
    instanceGuid: `${cellId}-${index}`,
    netInfo: { address: '10.0.0.1', instanceAddress: '172.17.0.2', ports },
  });

/** Decides once, writes the decisions, and returns their kinds. Each write has the next revision. */
function step(state: MutableState, routes: number, at = now): string[] {
  const { decisions } = converge({ state, scope: fullScope(), now: at, routes });
  for (const decision of decisions) {
    const { puts, deletes = [] } = decisionMutation(decision, { now: at, unique: () => 'u' });
    const revision = state.revision + 1;
    const put = puts.map(({ key, value }) => ({ key, record: { key, value, revision } }));
    state.apply([...deletes.map((key) => ({ key, record: undefined })), ...put], revision);
  }
  return decisions.map(({ kind }) => kind);
}

const moving = (ports?: (typeof openPort)[]): MutableState =>
  buildState({
    desired: [buildDesired({ instances: 1 })],
    actual: [runs(0, 'c2', ports), { ...runs(0, 'c1', ports), presence: 'EVACUATING' }],
    cells: ['c1', 'c2'],
    raw: service,
  });

const revisionOf = (state: MutableState, slot: 'ordinary' | 'evacuating'): number =>
  state.actual.get(web)?.get(0)?.[slot]?.revision ?? 0;

test('the old instance runs until all hosts route to the new one and have dropped the old one', () => {
  const state = moving();
  const known = revisionOf(state, 'ordinary');
  expect(step(state, known - 1)).toEqual([]);
  expect(step(state, known)).toEqual(['turnAway']);
  const turnedAway = revisionOf(state, 'evacuating');
  expect(step(state, turnedAway - 1, now + 60_000)).toEqual([]);
  expect(step(state, turnedAway)).toEqual(['retire']);
});

test('polls again shortly while waiting for the hosts', () => {
  const { due } = converge({ state: moving(), scope: fullScope(), now, routes: 0 });
  expect(due.map(({ at }) => at)).toEqual([now + defaults.routesPollMs]);
});

test('still allows a grace period for clients that use its host port', () => {
  const state = moving([openPort]);
  expect(step(state, Number.MAX_SAFE_INTEGER)).toEqual(['turnAway']);
  expect(step(state, Number.MAX_SAFE_INTEGER)).toEqual([]);
  expect(step(state, Number.MAX_SAFE_INTEGER, now + defaults.turnAwayMs)).toEqual(['retire']);
});

test('scaling down also removes an instance from routing before stopping it', () => {
  const state = buildState({
    desired: [buildDesired({ instances: 1 })],
    actual: [runs(0, 'c1'), runs(1, 'c2')],
    cells: ['c1', 'c2'],
    raw: service,
  });
  expect(step(state, state.revision)).toEqual(['turnAway']);
  expect(step(state, state.revision - 1)).toEqual([]);
  expect(step(state, state.revision)).toEqual(['retire']);
  expect(state.actual.get(web)?.get(1)?.ordinary?.key).toBe(actualKey(web, 1));
});

test('does not wait for routing if no host has service addresses', () => {
  const state = buildState({
    desired: [buildDesired({ instances: 0 })],
    actual: [runs(0, 'c1')],
    cells: ['c1'],
    raw: service,
  });
  expect(step(state, Number.POSITIVE_INFINITY)).toEqual(['retire']);
});
