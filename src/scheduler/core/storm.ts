/**
 * The storm guard. When many cells of a zone are lost at once, the network is probably the cause, so their instances
 * are not replaced yet. It decides from records alone, so every leader decides the same.
 */
import type { CellPresence } from '../../model/cell.ts';
import { defaults } from '../../model/defaults.ts';
import type { ClusterEvent } from '../../model/event.ts';
import type { CellId, Millis } from '../../model/ids.ts';
import { isEarlierRelease, previousRelease } from '../../model/release.ts';
import {
  hasTimeToReturn,
  isAwaited,
  type Roster,
  type RosterMember,
  type Storm,
  stormsOf,
} from '../../model/roster.ts';
import { holdsWork } from '../../store/core/claims.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { event } from './brain-events.ts';
import { isLost } from './cell-watch.ts';

/**
 * Lost cells whose instances are not replaced yet: they are part of a storm, or had no time to connect after a restore.
 */
export function pausedCells(roster: Roster | undefined): ReadonlySet<CellId> {
  const awaited = Object.entries(roster?.cells ?? {}).filter(([, member]) => isAwaited(member));
  return new Set([...stormCells(roster), ...awaited.map(([cellId]) => cellId as CellId)]);
}

const stormCells = (roster: Roster | undefined): CellId[] => stormsOf(roster).flatMap(({ lost }) => lost);

/**
 * The new roster, or undefined when nothing changed. A cell that was drained first does not count as lost. A loss is
 * settled when the storm guard no longer waits for the cell, or when an operator confirmed the loss. A lost cell stays
 * on the roster until it is back, an operator forgets it, or a week has passed and nothing is left to replace. One that
 * missed the upgrade is not forgotten automatically, because it keeps the version gate closed.
 */
export function nextRoster(state: ClusterState, now: Millis): Roster | undefined {
  const before = state.roster?.value;
  const paused = pausedCells(before);
  const inStorm = new Set(stormCells(before));
  const isConfirmed = (state.settings?.value.stormConfirmedUntil ?? 0) > now;
  const cells: Record<CellId, RosterMember> = {};
  let isChanged = before === undefined;
  for (const [name, member] of Object.entries(before?.cells ?? {})) {
    const cellId = name as CellId;
    const next = isLost(state, cellId)
      ? lost(state, cellId, member, now)
      : there(state, cellId, member, paused.has(cellId), now);
    const isOver = isConfirmed || (!inStorm.has(cellId) && hasWaited(next, now));
    const after = next.lostAt !== undefined && next.backAt === undefined && isOver ? settled(next) : next;
    const isForgotten =
      after.settled === true &&
      !isEarlierRelease(after.version ?? previousRelease) &&
      isOlder(after, defaults.lostCellKeptMs, now) &&
      !holdsWork(state, cellId);
    if (!isForgotten) cells[cellId] = after;
    isChanged ||= isForgotten || after !== member;
  }

  for (const [cellId, { value }] of state.cells) {
    if (before?.cells[cellId] !== undefined) continue;
    cells[cellId] = traitsOf(value);
    isChanged = true;
  }
  return isChanged ? { v: 1, cells } : undefined;
}

/**
 * Cells that were cut off together come back one after the other. A cell that returns therefore counts as part of the
 * storm for one more lease. Otherwise the storm would be over with the first cell, and the others would be replaced
 * just before they return.
 */
function there(
  state: ClusterState,
  cellId: CellId,
  member: RosterMember,
  wasPaused: boolean,
  now: Millis,
): RosterMember {
  const isExpected = isAwaited(member) && !hasWaited(member, now);
  if (member.lostAt !== undefined && wasPaused && !isExpected) return { ...member, backAt: now };
  if (member.backAt !== undefined && now - member.backAt <= defaults.presenceTtlMs) return member;

  const presence = state.cells.get(cellId)?.value;
  const traits = presence === undefined ? keptTraits(member) : traitsOf(presence);
  const isSame =
    member.lostAt === undefined &&
    member.settled === undefined &&
    member.zone === traits.zone &&
    member.version === traits.version &&
    member.tags?.join() === traits.tags?.join();
  return isSame ? member : traits;
}

/** The cell properties that are retained after it is lost. */
type Traits = Pick<RosterMember, 'zone' | 'tags' | 'version'>;

const traitsOf = ({ zone, version, requiredTags, optionalTags }: CellPresence): Traits =>
  keptTraits({ zone, version, tags: [...requiredTags, ...optionalTags] });

const keptTraits = ({ zone, tags, version }: Traits): Traits => ({
  zone,
  ...(tags?.length && { tags }),
  ...(version !== undefined && { version }),
});

function lost(state: ClusterState, cellId: CellId, member: RosterMember, now: Millis): RosterMember {
  const { lostAt, backAt, awaitedSince, settled } = member;
  if (hasLeftDrained(state, cellId)) {
    return lostAt === undefined && settled === true ? member : { ...keptTraits(member), settled: true };
  }
  if (lostAt === undefined || backAt !== undefined) return { ...keptTraits(member), lostAt: now };
  return awaitedSince === 0 ? { ...member, awaitedSince: now } : member;
}

/** Whether the wait for a lost cell is over: the storm window has passed, or the grace period after a restore. */
function hasWaited(member: RosterMember, now: Millis): boolean {
  if (member.awaitedSince === undefined) return isOlder(member, defaults.stormWindowMs, now);
  return !hasTimeToReturn(member, now);
}

function hasLeftDrained(state: ClusterState, cellId: CellId): boolean {
  if (state.cellSpecs.get(cellId)?.value.drain === undefined) return false;
  return !holdsWork(state, cellId);
}

const settled = (member: RosterMember): RosterMember =>
  member.settled === true ? member : { ...member, settled: true };

const isOlder = (member: RosterMember, ms: number, now: Millis): boolean =>
  member.lostAt !== undefined && now - member.lostAt > ms;

/** Events about storms that began, grew or ended. */
export function stormEvents(before: Roster | undefined, after: Roster, now: Millis): ClusterEvent[] {
  const known = new Map(stormsOf(before).map((storm) => [storm.zone, storm]));
  const events: ClusterEvent[] = [];
  for (const storm of stormsOf(after)) {
    if ((known.get(storm.zone)?.lost.length ?? 0) < storm.lost.length) {
      events.push(event('brain.storm', now, storm.zone, stormText(storm)));
    }
    known.delete(storm.zone);
  }

  for (const { zone } of known.values()) {
    const text = `the outage in zone ${zone} is over: replacing the instances that did not recover`;
    events.push(event('brain.storm', now, zone, text));
  }
  return events;
}

function stormText({ zone, lost, ofCells }: Storm): string {
  return (
    `${lost.length} of ${ofCells} hosts in zone ${zone} were lost at once. Skep is waiting for them, and will replace ` +
    'their instances only after you confirm the loss (skep brain confirm-loss)'
  );
}
