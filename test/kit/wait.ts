/** Waiting in real time. Tests that run on the virtual clock use its `advanceUntil` instead. */
import { setTimeout as sleep } from 'node:timers/promises';
import { messageOf } from '../../src/base/core/errors.ts';

/** Only meant to end a wait that hangs, even on an overloaded machine. Lower it to see a failure sooner. */
export const waitTimeoutMs = Number(process.env['SKEP_TEST_WAIT_MS'] ?? 300_000);

type Attempt<T> = () => T | Promise<T>;
type Truthy<T> = Exclude<T, false | 0 | '' | null | undefined>;

/** Retries `attempt` until it stops throwing, and returns its result. */
export function eventually<T>(...args: [Attempt<T>] | [what: string, Attempt<T>]): Promise<T> {
  return args.length === 1
    ? within(waitTimeoutMs, 'an assertion passes', ...args)
    : within(waitTimeoutMs, ...args);
}

/** Waits until `condition` returns a truthy value, and returns that value. */
export function until<T>(condition: Attempt<T>): Promise<Truthy<T>> {
  return eventually(String(condition), async () => {
    const value = await condition();
    if (!value) throw new Error(`it returned ${String(value)}`);
    return value as Truthy<T>;
  });
}

/** `eventually` with a time budget, for reliability scenarios and benchmarks only. */
export async function within<T>(budgetMs: number, what: string, attempt: Attempt<T>): Promise<T> {
  const start = performance.now();
  for (;;) {
    try {
      return await attempt();
    } catch (cause) {
      const elapsedMs = performance.now() - start;
      if (elapsedMs >= budgetMs)
        throw new Error(`timed out after ${budgetMs / 1000} s waiting until ${what}: ${messageOf(cause)}`, {
          cause,
        });

      // Poll quickly at first, without keeping a CPU busy during a long wait.
      await sleep(Math.min(5 + elapsedMs / 10, 100));
    }
  }
}
