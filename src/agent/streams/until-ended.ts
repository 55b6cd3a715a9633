/** Waits for a container to exit after its log has ended. */
import type { Clock } from '../../base/clock.ts';
import type { Container, Runtime } from '../runtime.ts';

/** The engine closes a container's log shortly before it reports the exit. */
const endDeadlineMs = 2_000;
const endPollMs = 50;

/**
 * Polls until the container exits, returning its last known state on timeout. A removed container is treated as having
 * just exited.
 */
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
