/**
 * Resolves the definition that each instance runs. Use this instead of the LRP record, which only has the desired
 * definition, because two run side by side during an update.
 */

import type { ActualLrp } from '../../model/actual-lrp.ts';
import { type Definition, definedBy, definitionsKept, withoutDefinition } from '../../model/definition.ts';
import type { DesiredLrp } from '../../model/desired-lrp.ts';
import type { ProcessGuid } from '../../model/ids.ts';
import { hasTurn } from '../../model/rollout.ts';
import { activeRollout } from './rollouts.ts';
import type { ClusterState } from './state.ts';
import type { Versioned } from './versioned.ts';

type Known = Pick<ClusterState, 'desired' | 'definitions'>;

/** Caches the results, because callers compare them by identity with what they last sent to a cell. */
const merged = new WeakMap<DesiredLrp, Map<Definition, DesiredLrp>>();

/** Returns the LRP with the given definition applied, or undefined if the definition is unknown. */
export function lrpAt({ definitions }: Pick<Known, 'definitions'>, desired: DesiredLrp, number: number) {
  if (number === desired.generation) return desired;
  const definition = definitions.get(desired.guid)?.get(number)?.value;
  if (definition === undefined || definition.epoch !== desired.epoch) return undefined;

  const known = merged.get(desired) ?? new Map<Definition, DesiredLrp>();
  merged.set(desired, known);
  const before = known.get(definition);
  if (before !== undefined) return before;

  const lrp: DesiredLrp = {
    ...withoutDefinition(desired),
    ...definedBy(definition),
    generation: number,
  };
  known.set(definition, lrp);
  return lrp;
}

/** Returns the LRP as this instance runs or last ran it, if known. */
export function lrpOf(state: Known, { guid, definition = 1 }: Pick<ActualLrp, 'guid' | 'definition'>) {
  const desired = state.desired.get(guid)?.value;
  return desired && lrpAt(state, desired, definition);
}

/** Whether the instance runs to completion, and so must not be rerun or moved automatically. */
export const runsOnce = (state: Known, lrp: Pick<ActualLrp, 'guid' | 'definition'>): boolean =>
  lrpOf(state, lrp)?.completes === 'must';

/**
 * Returns the definition that an instance gets at its next start. During an update, only instances being replaced get
 * the new one, so a crash or lost cell never spreads an unproven definition. That ends once the update has changed
 * their data.
 *
 * @param record the instance, if its index has one
 */
export function nextDefinition(
  state: Pick<ClusterState, 'rollouts'>,
  desired: DesiredLrp,
  index: number,
  record: ActualLrp | undefined,
): number {
  const rollout = state.rollouts.size === 0 ? undefined : activeRollout(state, desired.guid);
  const change = rollout?.change;
  if (rollout === undefined || change === undefined) return desired.generation;
  if (change.back !== undefined || hasTurn(rollout, index)) return desired.generation;
  const { changedData } = change;
  if (changedData && !(changedData.isPerInstance && record !== undefined)) return desired.generation;
  if (record !== undefined) return record.definition ?? 1;
  return change.replacedAt === undefined ? change.from : desired.generation;
}

/** The LRP as an instance without a container will run it. */
export function lrpToStart(
  state: Pick<ClusterState, 'rollouts' | 'definitions'>,
  desired: DesiredLrp,
  index: number,
  record: ActualLrp | undefined,
): DesiredLrp {
  // Fall back to the desired definition instead of leaving the instance stuck.
  return lrpAt(state, desired, nextDefinition(state, desired, index, record)) ?? desired;
}

/** Returns an LRP's definitions, newest first. If it was never updated, the only one is derived from the LRP record. */
export function historyOf(state: Known, desired: DesiredLrp): Definition[] {
  const kept = [...(state.definitions.get(desired.guid)?.values() ?? [])]
    .map(({ value }) => value)
    .filter(({ epoch }) => epoch === desired.epoch);
  const isKept = kept.some(({ number }) => number === desired.generation);
  const all = isKept ? kept : [...kept, inlineDefinition(desired, '')];
  return all.toSorted((a, b) => b.number - a.number);
}

/**
 * Extracts the definition embedded in the LRP record.
 * @param by its author, if known
 */
export function inlineDefinition(desired: DesiredLrp, by: string): Definition {
  const { guid, generation: number, epoch, createdAt: at } = desired;
  return { ...definedBy(desired), v: 1, guid, number, epoch, at, by, message: '' };
}

/** Returns the next definition number. Numbers are never reused, even after a rollback. */
export function newNumber(state: Known, desired: DesiredLrp): number {
  return 1 + Math.max(desired.generation, ...historyOf(state, desired).map(({ number }) => number));
}

/** Returns the oldest definitions to prune when adding one, except those that are running or are rollback targets. */
export function surplusDefinitions(
  state: ClusterState,
  guid: ProcessGuid,
  inUse: ReadonlySet<number>,
): Versioned<Definition>[] {
  const records = [...(state.definitions.get(guid)?.values() ?? [])];
  const running = new Set(inUse);
  for (const slots of state.actual.get(guid)?.values() ?? []) {
    for (const record of [slots.ordinary, slots.suspect, slots.evacuating]) {
      if (record !== undefined) running.add(record.value.definition ?? 1);
    }
  }
  return records
    .toSorted((a, b) => b.value.number - a.value.number)
    .slice(definitionsKept - 1)
    .filter(({ value }) => !running.has(value.number));
}
