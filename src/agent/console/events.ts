/**
 * Queues console events until a server accepts them. Consoles open even if the event log is not writable, because they
 * are needed most when the cluster is unhealthy.
 */
import type { CellRequestParams } from '../../api/cells/cell-protocol.ts';
import { messageOf, SkepError } from '../../base/core/errors.ts';
import { type Loop, type LoopOptions, startLoop } from '../../base/loop.ts';
import type { Links } from '../links/links.ts';

export type ConsoleEvent = CellRequestParams<'consoleEvent'>;

/**
 * The maximum number of events queued while servers are unreachable. Beyond it, the oldest are dropped with a warning.
 */
const maxWaiting = 1_000;

export interface ConsoleEvents {
  add(event: ConsoleEvent): void;
  /** Call when a server becomes reachable again. */
  retry(): void;
  readonly done: Promise<void>;
}

export function consoleEvents(
  options: Pick<LoopOptions, 'clock' | 'log' | 'rng' | 'signal'> & { readonly links: Pick<Links, 'request'> },
): ConsoleEvents {
  const { links, log, signal } = options;
  const waiting: ConsoleEvent[] = [];

  async function send(event: ConsoleEvent): Promise<void> {
    try {
      await links.request('consoleEvent', event, { signal });
    } catch (error) {
      if (!(error instanceof SkepError) || error.retryable) throw error;
      // The rejection is permanent, so do not retry.
      const { type, session } = event;
      log.warn('console.journal_refused', { type, session, reason: messageOf(error) });
    }
  }

  const loop: Loop = startLoop({
    clock: options.clock,
    log,
    rng: options.rng,
    signal,
    name: 'console-journal',
    everyMs: 3e4,
    debounceMs: 10,
    maxDelayMs: 100,
    async pass() {
      for (let event = waiting[0]; event !== undefined; event = waiting[0]) {
        await send(event);
        if (waiting[0] === event) waiting.shift();
      }
    },
  });

  return {
    add(event) {
      waiting.push(event);
      if (waiting.length > maxWaiting) {
        const lost = waiting.shift();
        log.warn('console.journal_full', { type: lost?.type, session: lost?.session });
      }
      loop.wake();
    },
    retry: () => waiting.length > 0 && loop.wake(),
    done: loop.done,
  };
}
