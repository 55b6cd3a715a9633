/** The states that lists and descriptions show. Imports no schemas, so that listing does not load zod. */

import type { ActualLrp } from './actual-lrp.ts';
import type { CellPresence } from './cell.ts';
import type { CellSpec } from './cell-spec.ts';
import { isPreparingDrain } from './pending-drain.ts';
import type { Task } from './task.ts';

export type HostState = 'ready' | 'cordoned' | 'draining' | 'drained' | 'engine down' | 'lost' | 'too old';

export interface HostRecords {
  /** Undefined while the host is offline. */
  readonly presence: CellPresence | undefined;
  readonly spec?: CellSpec | undefined;
  readonly instances: number;
  readonly tasks: number;
  /** The version of a host that is running, but that the cluster refuses. */
  readonly refusedVersion?: string | undefined;
}

/**
 * A host is drained when a drain was requested and nothing is left on it. `drain.doneAt` plays no part, because the
 * leader only records it afterwards.
 */
export const isHostDrained = ({ spec, instances, tasks }: HostRecords): boolean =>
  spec?.drain !== undefined && instances + tasks === 0;

/** The state of a host without a presence. A refused host is running, so `lost` would send the user to check its power. */
export function offlineState(refusedVersion: string | undefined, isDrained: boolean): HostState {
  if (refusedVersion !== undefined) return 'too old';
  return isDrained ? 'drained' : 'lost';
}

/** Whether a host in this state cannot be queried, although it should be. */
export const isHostMissing = (state: unknown): boolean => state === 'lost' || state === 'too old';

export function hostState(host: HostRecords): HostState {
  const { presence, spec } = host;
  const isDrained = isHostDrained(host);
  if (presence === undefined) return offlineState(host.refusedVersion, isDrained);
  if (!presence.engine.ok) return 'engine down';
  if (isPreparingDrain(spec)) return 'draining';
  if (spec?.drain !== undefined) return isDrained ? 'drained' : 'draining';
  return spec?.cordon === undefined ? 'ready' : 'cordoned';
}

/** The task's state in the API's lists, which replaces COMPLETED with the outcome. */
export function taskListState({ state, failed }: Task): string {
  if (state !== 'COMPLETED') return state;
  return failed ? 'FAILED' : 'SUCCEEDED';
}

/** The instance's state in the API's lists. */
export function instanceListState(actual: ActualLrp): string {
  if (actual.presence === 'SUSPECT') return 'SUSPECT';
  if (actual.presence === 'EVACUATING') return 'EVACUATING';
  if (actual.retire !== undefined) return 'STOPPING';
  if (actual.state === 'RUNNING' && !actual.routable) return 'NOT READY';
  if (actual.state === 'UNCLAIMED' && actual.placementError !== undefined) return 'UNPLACED';
  return actual.state;
}

const stateNames = new Map([
  ['CLAIMED', 'STARTING'],
  ['UNCLAIMED', 'WAITING'],
  ['UNPLACED', 'WAITING'],
  ['SUCCEEDED', 'COMPLETED'],
]);

/** The name that users see for a state in the API. */
export const stateName = (state: string): string => stateNames.get(state) ?? state;
