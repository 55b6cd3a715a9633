/** Honours `depends_on` after a reboot, when no deployment or command orders the starts. */

import type { AssignedLrp } from '../../api/cells/cell-protocol.ts';
import { spanOf } from '../../base/core/words.ts';
import { defaults } from '../../model/defaults.ts';
import type { CellContext } from '../cell-context.ts';

const pollMs = 1_000;
/** After this many unanswered requests in a row, the instance starts without its dependencies. */
const failuresMax = 3;

export class DependencyGate {
  readonly #cell: Pick<CellContext, 'clock' | 'links'>;
  /** Counts from the agent's first launch, so that later restarts of crashed containers never wait. */
  #opensAt: number | undefined;

  constructor(cell: Pick<CellContext, 'clock' | 'links'>) {
    this.#cell = cell;
  }

  async wait(
    assigned: AssignedLrp | undefined,
    signal: AbortSignal,
    onWait: (reason: string) => void,
  ): Promise<void> {
    const { clock, links } = this.#cell;
    const opensAt = (this.#opensAt ??= clock.monotonic() + defaults.dependencyWaitMs);
    if (assigned?.dependencyDepth === undefined) return;
    const { guid, index, instanceGuid } = assigned.actual;
    if (instanceGuid === undefined) return;

    for (let failures = 0; failures < failuresMax && clock.monotonic() < opensAt; ) {
      try {
        const { reason } = await links.request('unmetDependency', { guid, index, instanceGuid }, { signal });
        if (reason === undefined) return;
        failures = 0;
        onWait(`${reason} (starting anyway in ${spanOf(Math.max(0, opensAt - clock.monotonic()))})`);
      } catch {
        failures += 1;
      }
      await clock.sleep(pollMs, signal);
    }
  }
}
