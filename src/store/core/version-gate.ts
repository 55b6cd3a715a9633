/** Holds back what the previous release would damage until every member, including offline ones, has been upgraded. */

import { SkepError } from '../../base/core/errors.ts';
import type { CellPresence } from '../../model/cell.ts';
import type { CellId } from '../../model/ids.ts';
import { currentFormat, currentRelease, isEarlierRelease, previousRelease } from '../../model/release.ts';
import type { ClusterState } from './state.ts';
import type { Versioned } from './versioned.ts';

interface Member {
  readonly name: string;
  readonly isOffline?: boolean;
}

export function outdatedServer({ servers }: ClusterState): Member | undefined {
  for (const { value } of servers.values())
    if (isEarlierRelease(value.version)) return { name: value.server };
  return undefined;
}

export function outdatedMember(state: ClusterState): Member | undefined {
  const server = outdatedServer(state);
  if (server !== undefined) return server;

  for (const [name, { value }] of state.cells) if (isEarlierRelease(value.version)) return { name };

  // Only this release records versions in the roster.
  for (const [name, { version = previousRelease }] of Object.entries(state.roster?.value.cells ?? {}))
    if (isEarlierRelease(version) && !state.cells.has(name as CellId)) return { name, isOffline: true };
  return undefined;
}

export const isUpgraded = (state: ClusterState): boolean => outdatedMember(state) === undefined;

/** @param what the subject of "requires Skep 0.6" */
export function refuseOutdated(member: Member | undefined, what = 'this change'): void {
  if (member === undefined) return;

  const { name, isOffline } = member;
  const reason = isOffline ? 'is down, and was last seen with an earlier release' : 'runs an earlier release';
  throw new SkepError(
    'InvalidStateTransition',
    `${what} requires Skep ${currentRelease} on every host, but ${name} ${reason}`,
    {
      hint: isOffline
        ? `start it and run 'skep upgrade'. If it is permanently gone: skep host forget ${name}`
        : 'finish the upgrade: skep upgrade',
    },
  );
}

/**
 * Whether a server of the previous release, since removed or upgraded, may have dropped new fields from this presence.
 * Cells resend those only when they change. `quorum` changes when a server is removed.
 */
export function mayLackNewFields(state: ClusterState, presence: Versioned<CellPresence>): boolean {
  if (presence.value.writerFormats?.[currentFormat] === true || outdatedServer(state)) return false;
  return [...state.servers.values(), state.quorum].some(
    (record) => (record?.revision ?? 0) > presence.revision,
  );
}
