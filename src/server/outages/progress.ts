/** How far a volume's automatic failover has come, from a host that is lost or whose Docker is down. */

import { type Advice, advice } from '../../base/core/advice.ts';
import { calmSpan } from '../../base/core/words.ts';
import type { CellId, Millis } from '../../model/ids.ts';
import { type Volume, wasActive } from '../../model/volume.ts';
import { isAutomatic, isMirrored, protectionOf } from '../../model/volume-protection.ts';
import { failoverDelayMs, permitMs } from '../../rules/failover.ts';
import { handoverDelayMs } from '../../rules/handover.ts';
import { blockedPairOf, canHandOver, isEngineDown } from '../../store/core/failover.ts';
import type { ClusterState } from '../../store/core/state.ts';

/** In the order in which they happen. A failover can become blocked in any phase. */
export const phases = ['blocked', 'probing', 'awaitingDocker', 'fencing', 'activating', 'switched'] as const;

export type Progress =
  | { readonly phase: 'blocked'; readonly reason: string }
  | { readonly phase: 'awaitingDocker' | 'fencing'; readonly to: CellId; readonly leftMs: number }
  | { readonly phase: 'probing' | 'activating' | 'switched'; readonly to: CellId };

/** After this long, whatever is still wrong is no longer reported as part of the failover. */
const aftermathMs = 15 * 60_000;
/** Checking a large copy or replaying a backlog takes time, but beyond this, someone should look. */
const overdueMs = 5 * 60_000;

const blocked = (reason: string): Progress => ({ phase: 'blocked', reason });

/** Undefined if the loss of the host has not caused a failover of this volume. */
export function failoverProgress(
  state: ClusterState,
  volume: Volume,
  lost: CellId,
  now: Millis,
): Progress | undefined {
  const protection = protectionOf(volume);
  if (!isAutomatic(protection) || state.cells.has(lost) || volume.home === undefined) return undefined;

  const lostAt = state.roster?.value.cells[lost]?.lostAt ?? now;
  if (volume.home !== lost) {
    const hasSwitched = volume.sets.some(
      ({ id, cellId, at, lostWrites }) =>
        cellId === lost &&
        at >= Math.max(lostAt - permitMs, now - aftermathMs) &&
        (lostWrites !== undefined || id === volume.mirror?.failedCopy),
    );
    return hasSwitched && state.cells.has(volume.home) ? { phase: 'switched', to: volume.home } : undefined;
  }

  const { kind, failover, pairedHost: to } = protection;
  const { obstacle } = failover;
  if (to !== undefined && !state.cells.has(to)) return blocked(`the standby host ${to} is also down`);
  if (obstacle && !obstacle.isPending && !obstacle.isHomeSilent) return blocked(obstacle.text);
  if (to === undefined) return blocked('no standby host is ready to take over');

  // A new leader or a restarted standby host waits the full delay again.
  const startedAt = Math.max(
    lostAt,
    failover.attemptAt ?? 0,
    state.leader?.value.since ?? now,
    state.cells.get(to)?.value.registeredAt ?? 0,
  );
  const leftMs = startedAt + failoverDelayMs - now;
  if (leftMs < -overdueMs) return blocked(`${to} has not taken over after ${calmSpan(now - startedAt)}`);

  if (kind === 'mirror') return { phase: 'activating', to };
  if (failover.attempt === undefined || obstacle) return { phase: 'probing', to };
  return leftMs > 0 ? { phase: 'fencing', to, leftMs } : { phase: 'activating', to };
}

/** Like `failoverProgress`, for a host whose agent is up but whose Docker is down. */
export function handoverProgress(
  state: ClusterState,
  volume: Volume,
  host: CellId,
  now: Millis,
): Progress | undefined {
  const [{ home }, protection] = [volume, protectionOf(volume)];
  // A drained host keeps its volumes, because Docker may have been stopped for maintenance.
  if (!isAutomatic(protection) || home === undefined || state.cellSpecs.get(host)?.value.drain)
    return undefined;

  const downAt = state.cells.get(host)?.value.engineDownAt ?? now;
  if (home !== host) {
    const hasSwitched = volume.sets.some(
      (set) => wasActive(set) && set.cellId === host && set.at > Math.max(downAt, now - aftermathMs),
    );
    return hasSwitched && state.cells.has(home) ? { phase: 'switched', to: home } : undefined;
  }

  const { kind, failover, pairedHost: to } = protection;
  if (kind === 'mirror') return blocked('a mirror does not take over while the host is still up');
  if (volume.job?.kind === 'move' && blockedPairOf(volume)) return { phase: 'activating', to: volume.job.to };
  if (to === undefined) return blocked('no standby host is ready to take over');
  if (!canHandOver(state, [volume], host)) return blocked('the volume is not paired with its standby host');
  if (!state.cells.has(to)) return blocked(`the standby host ${to} is down`);
  if (isEngineDown(state, to)) return blocked(`Docker is also down on the standby host ${to}`);
  if (failover.obstacle && !failover.obstacle.isPending) return blocked(failover.obstacle.text);

  const leftMs = downAt + handoverDelayMs - now;
  if (leftMs < -overdueMs) return blocked(`${to} has not taken over after ${calmSpan(now - downAt)}`);
  return { phase: 'awaitingDocker', to, leftMs };
}

/** The only advice for a volume that is about to fail over, since every other option loses more. */
export function waitAdvice(state: ClusterState, volume: Volume, now: Millis): Advice | undefined {
  const progress = volume.home && failoverProgress(state, volume, volume.home, now);
  if (progress === undefined || progress.phase === 'blocked') return undefined;

  const target = isMirrored(volume) ? `the mirror on ${progress.to}` : progress.to;
  return advice({ text: `wait for the automatic failover to ${target}` });
}
