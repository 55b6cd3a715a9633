/** Detects hosts on older releases. They drop unknown fields, so some changes must wait until they are upgraded. */

import { SkepError } from '../../base/core/errors.ts';
import { allCapabilities, type Capability, cellKnows, newestFormat } from '../../model/capabilities.ts';
import type { CellPresence } from '../../model/cell.ts';
import type { ClusterState } from './state.ts';
import type { Versioned } from './versioned.ts';

/** The name of a server that lacks the capability. */
export function olderServer({ servers }: ClusterState, { servers: word }: Capability): string | undefined {
  if (word === undefined) return undefined;
  for (const { value } of servers.values()) if (value.knows?.includes(word) !== true) return value.server;
  return undefined;
}

/** Returns `server NAME` or `host NAME` for a host that lacks the capability. */
export function olderHost(state: ClusterState, capability: Capability): string | undefined {
  const server = olderServer(state, capability);
  if (server !== undefined) return `server ${server}`;
  for (const { value } of state.cells.values()) {
    if (!cellKnows(value, capability)) return `host ${value.cellId}`;
  }
  return undefined;
}

/** Whether any server or cell lacks the capability. */
export const hasOlderHost = (state: ClusterState, capability: Capability): boolean =>
  olderHost(state, capability) !== undefined;

/** @param what describes the change, if the capability covers several */
export function refuseOlderHosts(state: ClusterState, capability: Capability, what = capability.what): void {
  const older = olderHost(state, capability);
  if (older === undefined) return;
  throw new SkepError(
    'InvalidStateTransition',
    `${older} is running an older Skep version that does not support ${what}`,
    {
      hint: 'upgrade Skep first: skep upgrade',
    },
  );
}

/**
 * Whether an older server, since removed or upgraded, may have dropped new fields from this presence. Cells resend
 * those only when they change. `quorum` changes when a server is removed.
 */
export function mayBeCut(state: ClusterState, presence: Versioned<CellPresence>): boolean {
  if (presence.value.writerFormats?.[newestFormat] === true) return false;
  if (allCapabilities.some((capability) => olderServer(state, capability) !== undefined)) return false;
  return [...state.servers.values(), state.quorum].some(
    (record) => (record?.revision ?? 0) > presence.revision,
  );
}
