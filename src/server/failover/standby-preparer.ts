/** Has a standby host pull images and check bind mounts in advance, so that a failover only has to start containers. */
import type { DesiredLrp } from '../../model/desired-lrp.ts';
import type { CellId } from '../../model/ids.ts';
import type { ApiContext } from '../context.ts';
import { prepareCell } from '../updates/prepare-cell.ts';

/** Someone may prune an image or fix a missing directory at any time. */
const recheckMs = { prepared: 300_000, failed: 60_000 };

interface Preparation {
  readonly key: string;
  readonly stop: AbortController;
  dueAt: number;
  result: { readonly failure: string | undefined } | undefined;
}

export class StandbyPreparer {
  readonly #context: ApiContext;
  readonly #signal: AbortSignal;
  #current: Preparation | undefined;

  constructor(context: ApiContext, signal: AbortSignal) {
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

    // It rejects only when it is aborted.
    if (this.#context.clock.monotonic() >= this.#current.dueAt)
      this.#run(this.#current, cellId, lrps).catch(() => undefined);
    return this.#current.result;
  }

  async #run(preparation: Preparation, cellId: CellId, lrps: readonly DesiredLrp[]): Promise<void> {
    const signal = AbortSignal.any([this.#signal, preparation.stop.signal]);
    preparation.dueAt = Infinity;

    let failure: string | undefined;
    for (const lrp of lrps) {
      const reason = await prepareCell(this.#context, cellId, withoutRepeatedPulls(lrp), signal);
      failure ??= reason && `host ${cellId} cannot start ${lrp.guid}: ${reason}`;
    }

    preparation.result = { failure };
    preparation.dueAt = this.#context.clock.monotonic() + recheckMs[failure ? 'failed' : 'prepared'];
  }
}

/** Rechecks must not use up a registry's rate limit. */
function withoutRepeatedPulls(lrp: DesiredLrp): DesiredLrp {
  const once = <T extends Pick<DesiredLrp, 'pull'>>(container: T): T =>
    container.pull === 'always' ? { ...container, pull: undefined } : container;
  return { ...once(lrp), sidecars: lrp.sidecars?.map(once) };
}
