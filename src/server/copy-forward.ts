/** The server side of `skep cp` and `skep forward`, which only relays their data. */
import type { CopyForwardRequest } from '../api/cells/copy-forward.ts';
import type { StreamQuery } from '../api/endpoints.ts';
import { SkepError } from '../base/core/errors.ts';
import type { ProcessGuid } from '../model/ids.ts';
import type { ClusterState } from '../store/core/state.ts';
import { noSuchLrp, stoppedLrp } from './lookup.ts';

/** Throws `InvalidRequest` when the query lacks its path or its port. */
export function copyForwardRequest(
  kind: CopyForwardRequest['kind'],
  { path, port, check = false, followLink = false, sidecar }: StreamQuery,
  instanceGuid: string,
): CopyForwardRequest {
  const lacks = (field: string) => new SkepError('InvalidRequest', `${kind} requires a ${field}`, { field });
  if (kind === 'forward') {
    if (port === undefined) throw lacks('port');
    return { kind, instanceGuid, port, check };
  }
  if (path === undefined) throw lacks('path');
  return kind === 'copyIn'
    ? { kind, instanceGuid, sidecar, path }
    : { kind, instanceGuid, sidecar, path, followLink };
}

/**
 * Chooses the instance for a connection to an LRP: the lowest ready index, or else the lowest existing one, preferring
 * running instances.
 */
export function indexToForwardTo(state: ClusterState, guid: ProcessGuid): number {
  if (!state.desired.has(guid)) throw noSuchLrp(state, guid);
  let best: { readonly rank: number; readonly index: number } | undefined;
  for (const [index, { ordinary, evacuating }] of state.actual.get(guid) ?? []) {
    const running = [ordinary?.value, evacuating?.value].find((lrp) => lrp?.state === 'RUNNING');
    const isPresent = running?.cellId !== undefined && state.cells.has(running.cellId);
    const rank = !isPresent ? 2 : running.routable && running.retire === undefined ? 0 : 1;
    if (best === undefined || rank < best.rank || (rank === best.rank && index < best.index))
      best = { rank, index };
  }
  if (best !== undefined) return best.index;
  throw (
    stoppedLrp(state, guid, 'NotRunning') ??
    new SkepError('NotRunning', `${guid} has no instances`, { hint: `see: skep why ${guid}` })
  );
}

/**
 * Repeated forwards are logged only once in this period, since a browser's hundreds of connections would flood the
 * event log.
 */
export const repeatedForwardMs = 10 * 60_000;
const rememberedMax = 4_096;

/** The forwards that were recently written to the audit log. */
export class RecentForwards {
  readonly #at = new Map<string, number>();

  /** Returns true at most once every ten minutes for each key. */
  isNew(key: string, now: number): boolean {
    for (const [old, at] of this.#at) {
      if (now - at < repeatedForwardMs && this.#at.size < rememberedMax) break;
      this.#at.delete(old);
    }
    if (this.#at.has(key)) return false;
    this.#at.set(key, now);
    return true;
  }

  forget(key: string): void {
    this.#at.delete(key);
  }
}
