/**
 * Follows container engine events to detect crashes immediately. Missed events are not replayed, so all containers are
 * listed after each reconnect.
 */

import { pause } from '../base/clock.ts';
import { backoffMs } from '../base/core/backoff.ts';
import { messageOf } from '../base/core/errors.ts';
import type { CellContext } from './cell-context.ts';
import type { RuntimeEvent } from './runtime.ts';

const retry = { firstMs: 100, maxMs: 5_000 } as const;
/** How often to check whether the engine is up and the cluster ID is known. */
const idleMs = 100;
/** By this time the stream is established, so a listing made then misses nothing. */
const settledMs = 1_000;

/** Passes engine events to `onEvent` until the signal aborts. */
export async function followEvents(cell: CellContext, onEvent: (event: RuntimeEvent) => void): Promise<void> {
  const { clock, signal, rng } = cell;
  let failures = 0;
  while (!signal.aborted) {
    const clusterId = cell.links.clusterId;
    if (clusterId === undefined || !cell.engine.status.ok) {
      await pause(clock, idleMs, signal);
      continue;
    }
    const lived = await followOnce(cell, clusterId, onEvent);
    failures = lived ? 1 : failures + 1;
    await pause(clock, backoffMs(retry, failures, rng), signal);
  }
}

/** Follows one stream until it ends. Returns true if it lasted at least `settledMs`. */
async function followOnce(
  cell: CellContext,
  clusterId: string,
  onEvent: (event: RuntimeEvent) => void,
): Promise<boolean> {
  const { clock, signal, log } = cell;
  let lived = false;
  const settled = clock.after(settledMs, () => {
    lived = true;
    cell.wakePass();
  });
  try {
    cell.wakePass();
    cell.network.engineFound();
    await cell.runtime.events({ clusterId, cellId: cell.config.cellId, signal }, onEvent);
  } catch (error) {
    if (signal.aborted) return lived;
    log.warn('engine.events_lost', { reason: messageOf(error) });
    cell.logs?.engineLost();
    await cell.engine.check();
  } finally {
    settled.cancel();
  }
  return lived;
}
