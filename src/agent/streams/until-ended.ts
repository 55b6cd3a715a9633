/** Waits for the end of a container whose log has ended. */
import type { Clock } from '../../base/clock.ts';
import type { Container, Runtime } from '../runtime.ts';

/** The engine closes the log of a container a moment before it reports its end. */
const endDeadlineMs = 2_000;
const endPollMs = 50;

/** Without an answer of the engine in time, the container as it was known. One that was removed has just ended. */
export async function untilEnded(
  { runtime, clock }: { readonly runtime: Runtime; readonly clock: Clock },
  before: Container,
  signal: AbortSignal,
): Promise<Container> {
  const endedAt = clock.now();
  for (const giveUpAt = clock.monotonic() + endDeadlineMs; ; ) {
    const container = await runtime.inspect(before.id, { signal });
    if (container === undefined) return { ...before, state: 'exited', finishedAt: endedAt };
    if (container.state === 'exited' || clock.monotonic() >= giveUpAt) return container;
    await clock.sleep(endPollMs, signal);
  }
}
