/** Honours `depends_on` when no deployment orders the starts, as after a reboot, a restore or a move. */

import { spanOf } from '../../base/core/words.ts';
import { defaults } from '../../model/defaults.ts';
import type { CellContext } from '../cell-context.ts';
import type { Instance } from './instance.ts';

const pollMs = 1_000;
/** After this many unanswered requests in a row, the instance starts without its dependencies. */
const failuresMax = 3;

export class DependencyGate {
  readonly #cell: Pick<CellContext, 'clock' | 'links'>;
  /** Measured from the agent's first launch. After this time, restarts of crashed containers never wait. */
  #bootEndsAt: number | undefined;

  constructor(cell: Pick<CellContext, 'clock' | 'links'>) {
    this.#cell = cell;
  }

  async wait(
    { assigned, crash, localRestart }: Instance,
    signal: AbortSignal,
    onWait: (reason: string) => void,
  ): Promise<void> {
    const { clock, links } = this.#cell;
    const opensAt = clock.monotonic() + defaults.dependencyWaitMs;
    const bootEndsAt = (this.#bootEndsAt ??= opensAt);
    if (assigned?.dependencyDepth === undefined) return;
    const { guid, index, instanceGuid } = assigned.actual;
    if (instanceGuid === undefined) return;

    for (let failures = 0; failures < failuresMax && clock.monotonic() < opensAt; ) {
      const onlyStarting = clock.monotonic() >= bootEndsAt;
      if (onlyStarting && (crash ?? localRestart) !== undefined) return;

      try {
        const params = { guid, index, instanceGuid, onlyStarting };
        const { reason } = await links.request('unmetDependency', params, { signal });
        if (reason === undefined) return;
        failures = 0;
        onWait(`${reason} (for at most ${spanOf(defaults.dependencyWaitMs)})`);
      } catch {
        failures += 1;
      }
      await clock.sleep(pollMs, signal);
    }
  }
}
