/** Hosts of older releases. They would drop what they do not know, so some changes must wait until they are upgraded. */
import { SkepError } from '../../base/core/errors.ts';
import { type CellPresence, newFields } from '../../model/cell.ts';
import { volumeRecords } from '../../model/volume.ts';
import { serverWithoutRollouts } from './rollouts.ts';
import type { ClusterState, Versioned } from './state.ts';

function olderHost(state: ClusterState): string | undefined {
  const server = serverWithoutRollouts(state);
  if (server !== undefined) return `server ${server}`;
  for (const { value } of state.cells.values()) {
    if (value.knows?.includes(newFields) !== true) return `cell ${value.cellId}`;
  }
  return undefined;
}

/** Whether something must wait, because a host would drop what it does not know. */
export const hasOlderHost = (state: ClusterState): boolean => olderHost(state) !== undefined;

/** @param what the change, as in "an update" */
export function refuseOlderHosts(state: ClusterState, what: string): void {
  refuse(olderHost(state), what);
}

/** @param what came with the same release as volumes */
export function refuseHostsWithoutVolumes(
  { servers, cells }: ClusterState,
  what = 'volumes and mounts',
): void {
  const isOlder = ({ value }: Versioned<{ readonly knows?: readonly string[] | undefined }>): boolean =>
    value.knows?.includes(volumeRecords) !== true;
  const server = [...servers.values()].find(isOlder)?.value.server;
  const cell = [...cells.values()].find(isOlder)?.value.cellId;
  refuse(server === undefined ? cell && `cell ${cell}` : `server ${server}`, what);
}

function refuse(older: string | undefined, what: string): void {
  if (older === undefined) return;
  throw new SkepError(
    'InvalidStateTransition',
    `${older} runs an older release, which does not know ${what}`,
    {
      hint: 'upgrade it first: `skep upgrade`',
    },
  );
}

/**
 * An older server drops the new fields of a presence, so an upgraded cell would look old for ever. True when such a
 * server may have written it, and none is left. `quorum` changes when a server is removed.
 */
export function mayBeCut(state: ClusterState, presence: Versioned<CellPresence>): boolean {
  if (presence.value.knows !== undefined || serverWithoutRollouts(state) !== undefined) return false;
  return [...state.servers.values(), state.quorum].some((one) => (one?.revision ?? 0) > presence.revision);
}
