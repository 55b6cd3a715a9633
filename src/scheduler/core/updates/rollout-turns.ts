/** Chooses which instances a rollout replaces next. A problem ends a restart, or rolls an update back. */

import type { ActualLrp } from '../../../model/actual-lrp.ts';
import { hasStarted } from '../../../model/crash-cause.ts';
import { defaults } from '../../../model/defaults.ts';
import { wantedInstances } from '../../../model/desired-lrp.ts';
import { instanceName, type Millis } from '../../../model/ids.ts';
import {
  haltOf,
  hasTurn,
  isBroken,
  isOutdated,
  markOf,
  type RolloutChange,
  type RolloutProblem,
} from '../../../model/rollout.ts';
import { hasNoPlace, rolloutCounts, rolloutIndexes } from '../../../store/core/rollouts.ts';
import type { ActualSlots } from '../../../store/core/versioned.ts';
import { isLost } from '../cell-watch.ts';
import { fitsWhenEmpty } from '../plan/plan-cells.ts';
import { lrpToPlace } from '../volumes/storage.ts';
import { isReady } from './replacement.ts';
import { commandOf } from './rollout-command.ts';
import { lacksImage, mayStopFirst } from './stop-first.ts';
import {
  noPlace,
  problemOf,
  type Turn,
  type TurnProgress,
  turnProgress,
  type Work,
} from './turn-progress.ts';

interface Next {
  readonly turns: readonly Turn[];
  /** Unset if unchanged. */
  readonly change?: RolloutChange;
  readonly crowdedSince?: Millis | undefined;
  readonly stopsFirst?: boolean;
  /** The rollout is still active although no instance is being replaced. */
  readonly isWaiting?: boolean;
  readonly dueAt?: Millis | undefined;
}

/** A replacement in progress. */
interface OpenTurn {
  readonly turn: Turn;
  readonly fate: Exclude<TurnProgress, { kind: 'over' | 'failed' }>;
}

export function nextTurns(work: Work): Next | RolloutProblem {
  const { now, rollout } = work;
  const waits = beforehand(work);
  if (waits !== undefined) return waits;

  const going: OpenTurn[] = [];
  for (const turn of rollout.turns) {
    const fate = turnProgress(work, turn);
    if (fate.kind === 'failed') return fate.problem;
    if (fate.kind === 'preparing')
      going.push({ turn: { ...turn, preparation: { cellId: fate.cellId } }, fate });
    else if (fate.kind !== 'over') going.push({ turn, fate });
  }

  const hasEnded = going.length < rollout.turns.length;
  const late = hasEnded ? undefined : crowdedOut(work, going);
  if (late !== undefined) return late;

  const crowdedSince = crowdedSinceOf(work, going);
  const settledAt = (crowdedSince ?? Infinity) + defaults.rolloutCrowdedMs;
  const isFull = settledAt <= now;
  const stuck = isFull ? stuckOf(work, going) : undefined;
  if (stuck !== undefined) return stuck;

  // A finished replacement may free capacity for the waiting ones, so restart their timeouts.
  const kept = going.map(({ turn, fate }) =>
    hasEnded && fate.kind === 'crowded' ? { ...turn, since: now } : turn,
  );
  const chosen = chosenOf(work, kept);
  const { change } = rollout;
  if (change !== undefined && going.length + chosen.length === 0) return settled(work, change);

  const ends = going.map(({ fate }) => fate.dueAt ?? Infinity).filter((at) => at > now);
  const dueAt = Math.min(isFull ? Infinity : settledAt, ...ends);
  return {
    // Do not extend a replacement's timeout if the clock was set back.
    turns: [...kept.map((turn) => ({ ...turn, since: Math.min(turn.since, now) })), ...chosen],
    crowdedSince,
    // A new definition may fit where the old one did not. So each instance of an update tries to start first.
    stopsFirst: isFull || (change === undefined && rollout.stopsFirst === true),
    dueAt: dueAt === Infinity ? undefined : dueAt,
  };
}

/** Returns whatever currently blocks the rollout from replacing instances. */
function beforehand(work: Work): Next | RolloutProblem | undefined {
  const { state, rollout } = work;
  const { change, after } = rollout;
  const pause = change?.pause;
  if (change !== undefined && pause !== undefined && pause.problem?.code !== 'canary') {
    // If the problem that paused it resolves itself, the rollout can end without an operator.
    const waits = { turns: [], isWaiting: pause.problem === undefined || isUnfinished(work) };
    const failure = haltOf(rollout);
    if (failure === undefined || waits.isWaiting) return waits;

    // A new version that crashed looks healthy after every restart. One that was only late is now monitored.
    const isLasting = failure.code === 'crashed' || failure.code === 'earlier';
    return { turns: [], isWaiting: true, ...(!isLasting && { change: withoutPause(change) }) };
  }

  const before = after && state.rollouts.get(after.guid)?.value;
  if (before !== undefined && before.id === after?.id) {
    if (before.ended === undefined) return { turns: [], isWaiting: true };
    if (before.ended.problem !== undefined) {
      return problemOf('earlier', `the preceding ${before.kind} of ${before.guid} stopped`);
    }
  }
  return brokenOf(work) ?? preparing(work);
}

const withoutPause = ({ pause: _pause, ...change }: RolloutChange): RolloutChange => change;

/** Detects a crash of any instance that the rollout started, even after its replacement finished. */
function brokenOf({ state, rollout }: Work): RolloutProblem | undefined {
  const actual = state.actual.get(rollout.guid);
  for (const index of rolloutIndexes(state, rollout)) {
    const lrp = actual?.get(index)?.ordinary?.value;
    if (lrp === undefined || !isBroken(rollout, lrp)) continue;
    return problemOf(
      'crashed',
      `the replacement of ${instanceName(lrp.guid, index)} ${howBroken(lrp)}`,
      index,
    );
  }
  return undefined;
}

function howBroken({ crashReason, crashCause }: ActualLrp): string {
  const why = crashReason ?? 'reason unknown';
  // Lowercase the first word unless it is all capitals.
  const inside = /^[A-Z][a-z]/.test(why) ? why.charAt(0).toLowerCase() + why.slice(1) : why;
  return `${hasStarted(crashCause?.code) ? 'crashed' : 'failed to start'}: ${inside}`;
}

/** Blocks replacements while the pre-update command runs. */
function preparing({ state, rollout }: Work): Next | RolloutProblem | undefined {
  const command = commandOf(state, rollout);
  if (command?.kind === 'failed') return command.problem;
  const change = command?.kind === 'done' ? { change: command.change } : {};
  return command && { turns: [], isWaiting: true, ...change };
}

/**
 * Fails if every replacement timed out waiting for capacity. Any that is progressing may still free capacity for the
 * others.
 */
function crowdedOut(work: Work, going: readonly OpenTurn[]): RolloutProblem | undefined {
  const [first] = going;
  const isLate = going.every(({ fate }) => fate.kind === 'crowded' && fate.dueAt <= work.now);
  return isLate && first?.fate.kind === 'crowded'
    ? noPlace(work, first.turn.index, first.fate.why)
    : undefined;
}

/** Returns since when all replacements have been unplaced while none of the LRP's instances is stopping. */
function crowdedSinceOf(work: Work, going: readonly OpenTurn[]): Millis | undefined {
  const { now, rollout } = work;
  const isCrowded = going.length > 0 && going.every(({ fate }) => fate.kind === 'crowded');
  return isCrowded && !isMakingRoom(work) ? Math.min(rollout.crowdedSince ?? now, now) : undefined;
}

/** Whether an old instance of the LRP is stopping, which may free enough capacity without stopping another. */
function isMakingRoom({ state, rollout }: Work): boolean {
  for (const [index, { ordinary, evacuating }] of state.actual.get(rollout.guid) ?? []) {
    if ((ordinary?.value.retire ?? evacuating?.value.retire) !== undefined) return true;
    if (evacuating !== undefined && !hasTurn(rollout, index)) return true;
  }
  return false;
}

/**
 * Detects a replacement that could not be placed even if its old instance stopped. An update waits until the timeout,
 * unless no cell could ever run the new definition.
 */
function stuckOf(work: Work, going: readonly OpenTurn[]): RolloutProblem | undefined {
  const { state, rollout, desired } = work;
  for (const { turn, fate } of going) {
    if (fate.kind !== 'crowded' || mayStopFirst(work, fate.old)) continue;
    const replacement = lrpToPlace(state, desired, turn.index, fate.old.cellId);
    const isHopeless = lacksImage(rollout, fate.old) || !fitsWhenEmpty(state, replacement);
    if (rollout.change === undefined || isHopeless) return noPlace(work, turn.index, fate.why);
  }
  return undefined;
}

/** Returns the replacements to start now, in addition to those in progress. */
function chosenOf(work: Work, going: readonly Turn[]): Turn[] {
  const { state, now, rollout } = work;
  const { watched, outdated } = candidatesOf(work);
  const allowed = Math.max(0, allowedBy(work, going) - watched.length);
  const free = Math.max(0, rollout.atOnce - going.length);

  return [...watched, ...outdated.slice(0, allowed)].slice(0, free).map((index) => {
    const slots = state.actual.get(rollout.guid)?.get(index);
    const before = slots?.ordinary?.value.state;
    const hadNone = (before === 'UNCLAIMED' || before === 'CRASHED') && slots?.evacuating === undefined;
    return { index, since: now, ...(hadNone ? { hadNone } : {}) };
  });
}

/** How many more instances may be replaced now. */
function allowedBy({ state, rollout }: Work, going: readonly Turn[]): number {
  const { change } = rollout;
  if (change?.pause !== undefined) return 0;
  if (change?.canary === undefined || change.back !== undefined) return Infinity;
  return change.canary - rolloutCounts(state, { ...rollout, turns: [...going] }).done - going.length;
}

/** With no replacement in progress, the update waits for an operator, enters its monitoring period, or ends. */
function settled(work: Work, change: RolloutChange): Next {
  const { now, desired } = work;
  const waits: Next = { turns: [], isWaiting: true };
  if (change.pause !== undefined) return waits;
  if (wantedInstances(desired) === 0) return { turns: [] };
  if (isUnfinished(work)) {
    const text = `${change.canary === 1 ? '1 instance is' : `${change.canary} instances are`} updated. Check the result, then continue or roll back`;
    return { ...waits, change: { ...change, pause: { at: now, problem: problemOf('canary', text) } } };
  }

  const watchMs = change.back === undefined ? change.watchMs : change.backPace?.watchMs;
  // Completed instances cannot fail later, so skip monitoring.
  if (watchMs === undefined || desired.completes === 'must') return { turns: [] };

  const { replacedAt } = change;
  if (replacedAt === undefined || replacedAt > now)
    return { ...waits, change: { ...change, replacedAt: now } };
  const dueAt = replacedAt + watchMs;
  return dueAt <= now ? { turns: [] } : { ...waits, dueAt };
}

interface Candidates {
  /** Up-to-date indexes that are not serving. They use up `atOnce` slots and must become ready in time. */
  readonly watched: readonly number[];
  /** Indexes to replace: first those not serving, then those that can start immediately. */
  readonly outdated: readonly number[];
}

function isUnfinished(work: Work): boolean {
  const { watched, outdated } = candidatesOf(work);
  return watched.length + outdated.length > 0;
}

/** Returns the indexes that the rollout can handle next. */
function candidatesOf(work: Work): Candidates {
  const { state, rollout } = work;
  const watched: number[] = [];
  const ranks: number[][] = [[], [], []];
  const actual = state.actual.get(rollout.guid);
  for (const index of rolloutIndexes(state, rollout)) {
    const slots = actual?.get(index);
    const lrp = slots?.ordinary?.value;
    if (hasTurn(rollout, index)) continue;
    if (slots === undefined || lrp === undefined || lrp.retire !== undefined) {
      // It will start again soon. A restart checks it then, but an update must not stop others in the meantime.
      if (rollout.change !== undefined) watched.push(index);
      continue;
    }
    if (isOutdated(rollout, lrp)) ranks[rankOf(work, slots)]?.push(index);
    else if (isWatched(work, slots)) watched.push(index);
  }
  return { watched, outdated: ranks.flat() };
}

function isWatched({ state, rollout }: Work, { ordinary }: ActualSlots): boolean {
  const lrp = ordinary?.value;
  if (lrp === undefined) return false;
  // A restart skips indexes that have no container.
  if (rollout.change === undefined) return lrp.state === 'CLAIMED';
  // A rollback does not wait for instances that were not running before the update.
  if (rollout.change.back !== undefined && lrp.rollout !== markOf(rollout)) return false;
  return !isReady(state, lrp) && !hasNoPlace(rollout, lrp);
}

function rankOf({ state }: Work, { ordinary, suspect, evacuating }: ActualSlots): number {
  const lrp = ordinary?.value;
  if (lrp?.state !== 'RUNNING' || !lrp.routable) return 0;
  const isLeaving = (suspect ?? evacuating) !== undefined || isLost(state, lrp.cellId);
  const isDrained = lrp.cellId !== undefined && state.cellSpecs.get(lrp.cellId)?.value.drain !== undefined;
  return isLeaving || isDrained ? 2 : 1;
}
