/**
 * What each instance of an LRP runs. During an update two definitions run side by side. So whoever asks what an instance
 * needs or does must ask here, and not look at the LRP, which has only the definition that should run.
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

/** The same object each time, because callers compare what they told a cell with what is true now. */
const merged = new WeakMap<DesiredLrp, Map<Definition, DesiredLrp>>();

/** The LRP with one of its definitions. Undefined: that definition is not known. */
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

/** The LRP as this instance runs it, or ran it last. Undefined: nobody knows. */
export function lrpOf(state: Known, { guid, definition = 1 }: Pick<ActualLrp, 'guid' | 'definition'>) {
  const desired = state.desired.get(guid)?.value;
  return desired && lrpAt(state, desired, definition);
}

/** Whether the instance is meant to end, so that nothing may repeat or move it without asking. */
export const runsOnce = (state: Known, lrp: Pick<ActualLrp, 'guid' | 'definition'>): boolean =>
  lrpOf(state, lrp)?.completes === 'must';

/**
 * The number of the definition that an instance gets when it starts next. While an update is in progress, only an instance that
 * has its turn gets the new one. So a crash or a lost cell never spreads a definition that nobody has seen work.
 *
 * @param record the instance. Undefined: its index has none yet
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
  // Better the wanted definition than an instance that waits in silence.
  return lrpAt(state, desired, nextDefinition(state, desired, index, record)) ?? desired;
}

/** All definitions of an LRP, the newest first. The one of an LRP that was never updated is made from the LRP. */
export function historyOf(state: Known, desired: DesiredLrp): Definition[] {
  const kept = [...(state.definitions.get(desired.guid)?.values() ?? [])]
    .map(({ value }) => value)
    .filter(({ epoch }) => epoch === desired.epoch);
  const isKept = kept.some(({ number }) => number === desired.generation);
  const all = isKept ? kept : [...kept, inlineDefinition(desired, '')];
  return all.toSorted((a, b) => b.number - a.number);
}

/**
 * The definition that the LRP's own record holds, as a record of its own.
 * @param by who wrote it, if known
 */
export function inlineDefinition(desired: DesiredLrp, by: string): Definition {
  const { guid, generation: number, epoch, createdAt: at } = desired;
  return { ...definedBy(desired), v: 1, guid, number, epoch, at, by, message: '' };
}

/** The number for the next definition. A number is never used twice, also after a rollback. */
export function newNumber(state: Known, desired: DesiredLrp): number {
  return 1 + Math.max(desired.generation, ...historyOf(state, desired).map(({ number }) => number));
}

/** Definitions that may be deleted when one more is written: the oldest that nothing runs or returns to. */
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
