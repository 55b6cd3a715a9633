/** Ends a pause promptly, even if Docker is slow, hung or down. */
import type { Engine } from './engine.ts';

/** How long Docker gets before containerd is asked as well. */
const headStartMs = 500;

/** Settles with Docker's call, so the caller retries until Docker agrees that the container is running. */
export async function unpauseWithFallback(
  { clock, log }: Pick<Engine, 'clock' | 'log'>,
  id: string,
  onResumed: (() => void) | undefined,
  ways: { throughDocker(): Promise<void>; directly(): Promise<boolean> },
): Promise<void> {
  const resume = async (): Promise<void> => {
    if (!(await ways.directly())) return;
    log.warn('engine.resumed_with_containerd', { container: id });
    onResumed?.();
  };
  let fallback: Promise<void> | undefined;
  const timer = clock.after(headStartMs, () => void (fallback = resume()));

  try {
    await ways.throughDocker();
    onResumed?.();
  } catch (error) {
    fallback ??= resume();
    throw error;
  } finally {
    timer.cancel();
    // A late resume must not end the next pause.
    await fallback;
  }
}
