/**
 * Turns each decision into one write. The write compares every record that the decision used. If one has changed,
 * nothing is written, and the brain decides again.
 */

import { SkepError } from '../../base/core/errors.ts';
import {
  type ActualLrp,
  type ActualMove,
  awaitingHome,
  bind,
  type ClaimTerms,
  claim,
  failPlacement,
  markOverdue,
  newActualLrp,
  type Refusal,
  retire,
  turnAway,
  unclaim,
  welcomeBack,
  withDefinition,
  withPreparation,
  withPresence,
} from '../../model/actual-lrp.ts';
import { defaults } from '../../model/defaults.ts';
import { assignCells } from '../../model/desired-lrp.ts';
import type { CellId, InstanceGuid, Millis } from '../../model/ids.ts';
import { moveText } from '../../model/move-cause.ts';
import { complete } from '../../model/one-shot.ts';
import {
  assignTask,
  failTask,
  noteTaskRefusal,
  rejectTask,
  type Task,
  type TaskMove,
  unassignTask,
} from '../../model/task.ts';
import { encode, encodeAt } from '../../store/core/codec.ts';
import { actualKey, presenceKey } from '../../store/core/keys.ts';
import type { Comparison, Mutation, Put } from '../../store/core/records.ts';
import type { Versioned } from '../../store/core/versioned.ts';
import type { Decision, DecisionOf } from './decision.ts';

export interface MutationContext {
  readonly now: Millis;
  /** Generates a random ID for a new record. */
  readonly unique: () => string;
}

type Handlers = {
  readonly [K in Decision['kind']]: (decision: DecisionOf<K>, context: MutationContext) => Mutation;
};

/** The write for a decision. */
export function decisionMutation(decision: Decision, context: MutationContext): Mutation {
  const handler = handlers[decision.kind] as (decision: Decision, context: MutationContext) => Mutation;
  return withConditions(handler(decision, context), decision);
}

function withConditions(mutation: Mutation, { lostCell, drainedBy }: Decision): Mutation {
  const compare = [...mutation.compare];
  if (lostCell !== undefined) compare.push(absent(presenceKey(lostCell)));
  if (drainedBy !== undefined) compare.push(asRead(drainedBy));
  return { ...mutation, compare };
}

const asRead = ({ key, revision }: Versioned<unknown>): Comparison => ({ key, revision });
const absent = (key: string): Comparison => ({ key, revision: 0 });

const putOf = (key: string, decoded: ActualLrp | Task): Put => ({
  key,
  value: encodeAt(key, decoded),
  decoded,
});

const handlers: Handlers = {
  create({ guid, index, domain, definition, former }, { now, unique }) {
    const key = actualKey(guid, index);
    const fresh =
      former === undefined
        ? newActualLrp({ guid, index, domain }, now, unique())
        : replacement(former, now, unique());
    const value = withDefinition(fresh, definition);
    return { compare: [absent(key)], puts: [putOf(key, value)] };
  },
  delete: ({ record }) => remove(record),
  retire: ({ record, because }, { now }) => rewrite(record, next(retire(record.value, because, now))),
  replace: ({ record }, { now, unique }) =>
    withSuspect(rewrite(record, replacement(record.value, now, unique())), record, now),
  suspect({ record }, { now }) {
    const key = actualKey(record.value.guid, record.value.index, 'suspect');
    return {
      compare: [asRead(record), absent(key)],
      puts: [{ key, value: encode('actual', withPresence(record.value, 'SUSPECT', now)) }],
      deletes: [record.key],
    };
  },
  evacuate({ record }, { now, unique }) {
    const key = actualKey(record.value.guid, record.value.index, 'evacuating');
    const moved = { key, value: encode('actual', withPresence(record.value, 'EVACUATING', now)) };
    const compare = [asRead(record), absent(key)];
    if (record.value.presence === 'SUSPECT') return { compare, puts: [moved], deletes: [record.key] };
    const fresh = { key: record.key, value: encode('actual', replacement(record.value, now, unique())) };
    return { compare, puts: [moved, fresh] };
  },
  prepare: ({ record, preparation }, { now }) =>
    rewrite(record, withPreparation(record.value, preparation, now)),
  turnAway: ({ record }, { now }) => rewrite(record, next(turnAway(record.value, now))),
  welcomeBack: ({ record }, { now }) => rewrite(record, welcomeBack(record.value, now)),
  bind: ({ record }, { now }) => rewrite(record, bind(record.value, now)),
  remind: ({ record }, { now }) => rewrite(record, next(markOverdue(record.value, now))),
  recover({ suspect, ordinary }, { now }) {
    const key = actualKey(suspect.value.guid, suspect.value.index);
    return {
      compare: [asRead(suspect), ordinary === undefined ? absent(key) : asRead(ordinary)],
      puts: [{ key, value: encode('actual', welcomeBack(suspect.value, now)) }],
      deletes: [suspect.key],
    };
  },
  exchange({ old, ordinary }, { now }) {
    return {
      compare: [asRead(old), asRead(ordinary)],
      puts: [
        { key: ordinary.key, value: encode('actual', welcomeBack(old.value, now)) },
        { key: old.key, value: encode('actual', withPresence(ordinary.value, 'EVACUATING', now)) },
      ],
    };
  },
  unclaim: ({ record }, { now }) => rewrite(record, next(unclaim(record.value, now))),
  restart: ({ record, isAfresh }, { now }) =>
    rewrite(record, isAfresh === true ? awaitingHome(record.value, now) : next(unclaim(record.value, now))),
  complete: ({ record, completed }, { now }) => rewrite(record, complete(record.value, completed, now)),
  forget: ({ desired, definitions }) => ({
    compare: [asRead(desired)],
    puts: [],
    deletes: [desired.key, ...definitions.map(({ key }) => key)],
  }),
  finishDrain({ spec }, { now }) {
    const { drain } = spec.value;
    if (drain === undefined) throw new SkepError('Internal', `host ${spec.value.cellId} is not drained`);
    const value = encode('cellSpec', { ...spec.value, drain: { ...drain, doneAt: now } });
    return { compare: [asRead(spec)], puts: [{ key: spec.key, value }] };
  },
  undrain({ spec }) {
    const { drain: _ended, ...rest } = spec.value;
    if ((rest.cordon ?? rest.labels) === undefined) return remove(spec);
    return { compare: [asRead(spec)], puts: [{ key: spec.key, value: encode('cellSpec', rest) }] };
  },
  progressRebalance({ rebalance, moves }) {
    if (moves.length === 0) return remove(rebalance);
    const value = encode('rebalance', { ...rebalance.value, moves: [...moves] });
    return { compare: [asRead(rebalance)], puts: [{ key: rebalance.key, value }] };
  },
  stepRollout({ rollout, next: value, redefined, failed }) {
    if (value === undefined) return remove(rollout);
    const others = [redefined, failed].filter((other) => other !== undefined);
    return {
      compare: [asRead(rollout), ...others.map(({ record }) => asRead(record))],
      puts: [
        { key: rollout.key, value: encode('rollout', value) },
        ...others.map((other) => ({ key: other.record.key, value: encodeAt(other.record.key, other.value) })),
      ],
    };
  },
  assignCells({ desired, cells }, { now }) {
    const value = encode('desired', assignCells(desired.value, cells, now));
    return { compare: [asRead(desired)], puts: [{ key: desired.key, value }] };
  },
  failTask: ({ task, because }, { now }) =>
    rewrite(task, next(failTask(task.value, moveText(because), now, because))),
  unassignTask: ({ task }, { now }) => rewrite(task, next(unassignTask(task.value, now))),
  deleteTask: ({ task }) => remove(task),
};

/** Makes the old instance suspect in the same write as its replacement. */
function withSuspect({ compare, puts }: Mutation, { value }: Versioned<ActualLrp>, now: Millis): Mutation {
  const key = actualKey(value.guid, value.index, 'suspect');
  return {
    compare: [...compare, absent(key)],
    puts: [putOf(key, withPresence(value, 'SUSPECT', now)), ...puts],
  };
}

/** Combines `replace` with the new record's claim or placement error in one write. */
export function withReplace(mutation: Mutation, replace: DecisionOf<'replace'>, now: Millis): Mutation {
  return withConditions(withSuspect(mutation, replace.record, now), replace);
}

/**
 * Builds the replacement for a suspect or evacuating instance. It inherits the crash count, unless the old instance ran
 * long enough to reset it.
 */
export function replacement(lost: ActualLrp, now: Millis, epoch: string): ActualLrp {
  const key = { guid: lost.guid, index: lost.index, domain: lost.domain };
  const { home, imageData, completed } = lost;
  const kept = { ...(home && { home }), ...(imageData && { imageData }), ...(completed && { completed }) };
  const fresh = withDefinition({ ...newActualLrp(key, now, epoch), ...kept }, lost.definition ?? 1);
  const ranLong = lost.state === 'RUNNING' && now - lost.since > defaults.crashResetAfterMs;
  if (ranLong || lost.crashCount === 0) return fresh;

  return {
    ...fresh,
    crashCount: lost.crashCount,
    ...(lost.crashReason === undefined ? {} : { crashReason: lost.crashReason }),
    ...(lost.crashCause === undefined ? {} : { crashCause: lost.crashCause }),
  };
}

/** UNCLAIMED → CLAIMED by the chosen cell. */
export function claimMutation(
  record: Versioned<ActualLrp>,
  cellId: CellId,
  { now, unique }: MutationContext,
  terms: ClaimTerms = {},
): Mutation {
  const instanceGuid = `${unique()}-${unique()}` as InstanceGuid;
  return rewrite(record, next(claim(record.value, { instanceGuid, cellId }, now, terms)));
}

/** Gives a PENDING task to the chosen cell. */
export function assignMutation(record: Versioned<Task>, cellId: CellId, now: Millis): Mutation {
  return rewrite(record, next(assignTask(record.value, cellId, now)));
}

/**
 * Records why an instance could not be placed.
 * @param definition the number of the definition that could not be placed
 */
export function refuseLrpMutation(
  record: Versioned<ActualLrp>,
  refusal: Refusal,
  now: Millis,
  definition?: number,
): Mutation {
  return rewrite(record, next(failPlacement(record.value, refusal, now, definition)));
}

/** Records why a task could not be placed. With `countRejection`, this also uses up an attempt. */
export function refuseTaskMutation(
  record: Versioned<Task>,
  refusal: Refusal,
  countRejection: boolean,
  now: Millis,
): Mutation {
  const noted = next(noteTaskRefusal(record.value, refusal, now));
  return rewrite(record, countRejection ? next(rejectTask(noted, refusal.message, now)) : noted);
}

function rewrite(record: Versioned<unknown>, value: ActualLrp | Task): Mutation {
  return { compare: [asRead(record)], puts: [putOf(record.key, value)] };
}

function remove(record: Versioned<unknown>): Mutation {
  return { compare: [asRead(record)], puts: [], deletes: [record.key] };
}

/**
 * Returns the record after a state transition. The scheduler makes only valid transitions, so an invalid one is a bug.
 */
function next(move: ActualMove): ActualLrp;
function next(move: TaskMove): Task;
function next(move: ActualMove | TaskMove): ActualLrp | Task {
  if (!move.ok)
    throw new SkepError('Internal', `the scheduler attempted an invalid state transition: ${move.refusal}`);
  return move.next;
}
