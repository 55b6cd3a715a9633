/**
 * Decides what becomes of each record of a backup in a restored store, and lists the containers that the restored state
 * does not know.
 */
import type { CellId, Millis, ProcessGuid } from '../../model/ids.ts';
import { kindOf } from './backup-format.ts';
import { strayPrefix, tokenPrefix } from './keys.ts';
import type { ClusterState } from './state.ts';

interface StrayPlace {
  /** Guid of the LRP or of the task. */
  readonly guid: string;
  /** Absent for a task. */
  readonly index?: number;
  readonly cellId: CellId;
}

/** Whether containers may still run that the restored state does not know. */
export const keepsStrays = ({ restored }: ClusterState, now: Millis): boolean =>
  restored !== undefined && now < restored.value.keepUntil;

/** The unknown containers of all cells that have reported. */
export function straysOf(state: ClusterState, now: Millis): StrayPlace[] {
  if (!keepsStrays(state, now)) return [];
  return [...state.strays.values()]
    .filter(({ value }) => value.epoch === state.restored?.value.at)
    .flatMap(({ value: { cellId, instances, tasks } }) => [
      ...instances.map(({ guid, index }) => ({ guid, index, cellId })),
      ...tasks.map(({ guid }) => ({ guid, cellId })),
    ]);
}

export const straysOfLrp = (state: ClusterState, guid: ProcessGuid, now: Millis): StrayPlace[] =>
  straysOf(state, now).filter((stray) => stray.index !== undefined && stray.guid === guid);

/** `renew`: old-cluster.ts generates a new record from the old ones. */
type Treatment = 'put' | 'renew' | { readonly leaveOut: string };

/**
 * Cells and servers register again in the new store. Join tokens are left out, because they may have been used or
 * revoked since the backup.
 */
export function treatmentOf(key: string): Treatment {
  if (key.startsWith(tokenPrefix)) return { leaveOut: 'join tokens' };
  if (key.startsWith(strayPrefix)) return 'renew';
  switch (kindOf(key)) {
    case 'server':
    case 'leader':
      return { leaveOut: 'old servers' };
    case 'presence':
      return { leaveOut: 'which cells were present' };
    case 'restored':
    case 'quorum':
    case 'roster':
      return 'renew';
    default:
      return 'put';
  }
}
