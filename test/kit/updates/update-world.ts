/**
 * Simulates a complete update of one LRP with the brain's real decisions and auction, and obedient cells. Update plans
 * are compared with the result.
 */

import { intBetween, seededRng } from '../../../src/base/core/rng.ts';
import { type ActualLrp, awaitingHome, start } from '../../../src/model/actual-lrp.ts';
import { type Defined, definedBy } from '../../../src/model/definition.ts';
import { type DesiredLrp, redefineLrp } from '../../../src/model/desired-lrp.ts';
import type { ProcessGuid } from '../../../src/model/ids.ts';
import { openPreparations, type Rollout, withPrepared } from '../../../src/model/rollout.ts';
import { auction } from '../../../src/scheduler/core/auction/auction.ts';
import { auctionCells } from '../../../src/scheduler/core/auction/usage.ts';
import { converge } from '../../../src/scheduler/core/converge.ts';
import { claimMutation, decisionMutation, refuseLrpMutation } from '../../../src/scheduler/core/mutations.ts';
import { settledOptions } from '../../../src/scheduler/core/plan/plan-cells.ts';
import { fullScope } from '../../../src/scheduler/core/scope.ts';
import { encodeAt, type RecordValue } from '../../../src/store/core/codec.ts';
import { inlineDefinition } from '../../../src/store/core/definitions.ts';
import type { MutableState } from '../../../src/store/core/fold.ts';
import { definitionKey, desiredKey, rolloutKey } from '../../../src/store/core/keys.ts';
import { rolloutMark } from '../../../src/store/core/rollouts.ts';
import type { Versioned } from '../../../src/store/core/versioned.ts';
import { buildActual, buildCell, buildDesired, buildState, builtAt } from '../builders.ts';

/** The LRP as it would be with its second definition. */
export const updated = (lrp: DesiredLrp, fields: Partial<Defined>): DesiredLrp =>
  redefineLrp(lrp, { ...definedBy(lrp), ...fields }, 2, builtAt);

/** Four cells that are nearly full, with an LRP `web`. Each instance takes 100 MiB. */
export function tight(seed: number): MutableState {
  const rng = seededRng(seed);
  const on = Array.from({ length: intBetween(rng, 2, 5) }, () => `c${intBetween(rng, 0, 3)}`);
  const cells = Array.from({ length: 4 }, (_, place) => {
    const held = on.filter((cellId) => cellId === `c${place}`).length;
    return buildCell(`c${place}`, { capacity: { memoryMb: 100 * held + 50 * intBetween(rng, 0, 3) } });
  });
  return buildState({
    desired: [buildDesired({ instances: on.length, memoryMb: 100 })],
    actual: on.map((cellId, index) => buildActual({ index, cellId, state: 'RUNNING', routable: true })),
    cells,
  });
}

interface Played {
  /** Whether the LRP was rolled back. */
  readonly hasReturned: boolean;
  /** Whether the number of serving instances dropped at any point. */
  readonly hasDipped: boolean;
  /** `0 c1`: the cell of each index at the end. */
  readonly places: readonly string[];
}

export function playUpdate(state: MutableState, next: DesiredLrp, atOnce: number): Played {
  const { guid } = next;
  let now = builtAt + 60_000;
  let drawn = 0;
  const context = () => ({ now, unique: () => `u${drawn++}` });
  const put = (key: string, value: RecordValue | undefined): void => {
    const revision = state.revision + 1;
    const record = value === undefined ? undefined : { key, value: encodeAt(key, value), revision };
    state.apply([{ key, record }], revision);
  };
  const write = ({ puts, deletes = [] }: ReturnType<typeof decisionMutation>): void => {
    const revision = state.revision + 1;
    const gone = deletes.map((key) => ({ key, record: undefined }));
    state.apply(
      [...gone, ...puts.map(({ key, value }) => ({ key, record: { key, value, revision } }))],
      revision,
    );
  };
  const records = (): Versioned<ActualLrp>[] =>
    [...(state.actual.get(guid)?.values() ?? [])].flatMap(({ ordinary, suspect, evacuating }) =>
      [ordinary, suspect, evacuating].filter((record) => record !== undefined),
    );
  const serving = (): number =>
    new Set(
      records().flatMap(({ value }) => (value.state === 'RUNNING' && value.routable ? [value.index] : [])),
    ).size;

  everythingServes(state, put);
  const before = state.desired.get(guid)?.value as DesiredLrp;
  for (const lrp of [before, next]) put(definitionKey(guid, lrp.generation), inlineDefinition(lrp, 'ann'));
  put(desiredKey(guid), next);
  put(rolloutKey(guid), rolloutOf(guid, atOnce));
  const all = serving();
  let least = all;
  for (let step = 0; step < 400; step++, now += 1_000) {
    for (const decision of converge({ state, scope: fullScope(), now }).decisions)
      write(decisionMutation(decision, context()));
    const asking = state.rollouts.get(guid)?.value;
    const [preparing] = asking ? openPreparations(asking) : [];
    if (asking && preparing) put(rolloutKey(guid), withPrepared(asking, preparing, undefined, now));
    const { work } = converge({ state, scope: fullScope(), now });
    const { placements, unplaced } = auction(auctionCells(state), work, settledOptions(state));
    const recordOf = (index: number) => state.actual.get(guid)?.get(index)?.ordinary as Versioned<ActualLrp>;
    for (const { work: item, cellId } of placements) {
      if (item.kind === 'lrp' && item.guid === guid) {
        const terms = {
          sticky: item.rules.sticky,
          rollout: rolloutMark(state, guid),
          definition: item.definition ?? 1,
        };
        write(claimMutation(recordOf(item.index), cellId, context(), terms));
      }
    }
    for (const { work: item, refusal } of unplaced) {
      if (item.kind === 'lrp' && item.guid === guid)
        write(refuseLrpMutation(recordOf(item.index), refusal, now, item.definition ?? 1));
    }
    for (const { key, value } of records()) {
      const { retire, state: phase, home, instanceGuid, cellId } = value;
      if (retire !== undefined) put(key, home === undefined ? undefined : awaitingHome(value, now));
      else if (phase === 'CLAIMED' && instanceGuid !== undefined && cellId !== undefined) {
        const started = start(
          value,
          { instanceGuid, cellId, netInfo, containerId: 'c', routable: true },
          now,
        );
        if (started.ok) put(key, started.next);
      }
    }
    const rollout = state.rollouts.get(guid)?.value;
    // Ignore dips during a rollback, which may also be short of capacity.
    if (rollout?.change?.back === undefined) least = Math.min(least, serving());
    if (rollout?.ended !== undefined) {
      const places = records()
        .filter(({ value }) => value.presence === 'ORDINARY')
        .map(({ value }) => `${value.index} ${value.cellId}`);
      return { hasReturned: rollout.change?.back !== undefined, hasDipped: least < all, places };
    }
  }
  throw new Error('the update did not end');
}

const netInfo = { address: '127.0.0.1', instanceAddress: '127.0.0.1', ports: [] };

function everythingServes(state: MutableState, put: (key: string, value: RecordValue) => void): void {
  for (const slots of [...state.actual.values()].flatMap((indexes) => [...indexes.values()])) {
    if (slots.ordinary !== undefined)
      put(slots.ordinary.key, { ...slots.ordinary.value, state: 'RUNNING', routable: true });
  }
}

const rolloutOf = (guid: ProcessGuid, atOnce: number): Rollout => ({
  v: 1,
  guid,
  id: 'u',
  kind: 'update',
  by: 'ann',
  at: builtAt,
  atOnce,
  timeoutMs: 20_000,
  turns: [],
  change: { from: 1, to: 2, steadyMs: 5_000, watchMs: 5_000, stopFirst: false },
});
