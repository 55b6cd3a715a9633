/** Has a standby host pull images and check bind mounts in advance, so that a failover only has to start containers. */

import { within } from '../../base/clock.ts';
import type { DesiredLrp } from '../../model/desired-lrp.ts';
import type { CellId } from '../../model/ids.ts';
import type { ApiContext } from '../context.ts';
import { prepareCell } from '../updates/prepare-cell.ts';

/** Recheck periodically, since an image may be pruned or a missing directory fixed at any time. */
const recheckMs = { prepared: 300_000, failed: 60_000 };
const candidateWaitMs = 5_000;

interface Preparation {
  readonly key: string;
  readonly stop: AbortController;
  dueAt: number;
  result: { readonly failure: string | undefined } | undefined;
}

export class StandbyPreparer {
  readonly #context: ApiContext;
  readonly #signal: AbortSignal;
  readonly #skipsImages: boolean;
  #current: Preparation | undefined;
  #running = Promise.resolve();

  constructor(context: ApiContext, signal: AbortSignal, skipsImages = false) {
    this.#skipsImages = skipsImages;
    this.#context = context;
    this.#signal = signal;
  }

  /** Works in the background, and returns the latest result. Undefined until the first attempt has finished. */
  prepare(cellId: CellId, lrps: readonly DesiredLrp[]): Preparation['result'] {
    const key = JSON.stringify([
      cellId,
      lrps.map(({ guid, epoch, generation }) => [guid, epoch, generation]),
    ]);
    if (this.#current?.key !== key) {
      this.#current?.stop.abort();
      this.#current = { key, stop: new AbortController(), dueAt: -Infinity, result: undefined };
    }

    // `#run` rejects only when aborted, so the error can be ignored.
    if (this.#context.clock.monotonic() >= this.#current.dueAt)
      this.#running = this.#run(this.#current, cellId, lrps).catch(() => undefined);
    return this.#current.result;
  }

  /** Gives the current attempt a few seconds to finish. */
  async awaitResult(): Promise<Preparation['result']> {
    const late = () => new Error('still pulling');
    await within(this.#context.clock, candidateWaitMs, late, this.#running).catch(() => undefined);
    return this.#current?.result;
  }

  async #run(preparation: Preparation, cellId: CellId, lrps: readonly DesiredLrp[]): Promise<void> {
    const signal = AbortSignal.any([this.#signal, preparation.stop.signal]);
    preparation.dueAt = Infinity;

    let failure: string | undefined;
    for (const lrp of lrps) {
      const reason = await prepareCell(
        this.#context,
        cellId,
        asStandbyCheck(lrp),
        signal,
        undefined,
        this.#skipsImages,
      );
      failure ??= reason && `host ${cellId} cannot start ${lrp.guid}: ${reason}`;
    }

    preparation.result = { failure };
    preparation.dueAt = this.#context.clock.monotonic() + recheckMs[failure ? 'failed' : 'prepared'];
  }
}

/** The checks of candidate hosts that are still running, for each leadership term. */
const pendingChecks = new WeakMap<AbortSignal, Set<string>>();

/** Whether a host is ready to start the services. A slow pull continues in the background, for a later sync to find. */
export async function tryPreparing(
  context: ApiContext,
  cellId: CellId,
  lrps: readonly DesiredLrp[],
  term: AbortSignal,
): Promise<boolean> {
  const pending = pendingChecks.get(term) ?? new Set<string>();
  const key = [cellId, ...lrps.map(({ guid }) => guid)].join();
  if (pending.has(key)) return false;
  pendingChecks.set(term, pending.add(key));

  const checks = lrps.map((lrp) => prepareCell(context, cellId, asStandbyCheck(lrp), term));
  const all = Promise.all(checks).finally(() => pending.delete(key));
  return await within(context.clock, candidateWaitMs, () => new Error('still pulling'), all).then(
    (failures) => failures.every((failure) => failure === undefined),
    () => false,
  );
}

/**
 * Rechecks must not use up a registry's rate limit. A read-only bind mount must exist, because Docker would mount an
 * empty directory in its place.
 */
function asStandbyCheck(lrp: DesiredLrp): DesiredLrp {
  const adjusted = <T extends Pick<DesiredLrp, 'pull' | 'mounts'>>(container: T): T => ({
    ...container,
    pull: container.pull === 'always' ? undefined : container.pull,
    mounts: container.mounts?.map((one) =>
      one.kind === 'host' && one.readOnly ? { ...one, create: undefined } : one,
    ),
  });
  return { ...adjusted(lrp), sidecars: lrp.sidecars?.map(adjusted) };
}
