/** Ends a pause promptly, even if Docker is slow, hung or down. */
import type { Runtime } from '../runtime.ts';
import type { Engine } from './engine.ts';

/** How long to wait for Docker before also trying containerd. */
const headStartMs = 500;

interface Ways {
  readonly throughDocker: (engine: Engine, id: string, signal: AbortSignal) => Promise<void>;
  readonly resumeDirectly: (id: string, signal: AbortSignal) => Promise<boolean>;
}

/** Settles with Docker's call, so the caller retries until Docker agrees that the container is running. */
export async function unpauseWithFallback(
  engine: Engine,
  id: string,
  { signal, onResumed }: Parameters<Runtime['unpause']>[1],
  { throughDocker, resumeDirectly }: Ways,
): Promise<void> {
  const { clock, log } = engine;
  const resume = async (): Promise<void> => {
    if (!(await resumeDirectly(id, signal))) return;
    log.warn('engine.resumed_with_containerd', { container: id });
    onResumed?.();
  };
  let fallback: Promise<void> | undefined;
  const timer = clock.after(headStartMs, () => void (fallback = resume()));

  try {
    await throughDocker(engine, id, signal);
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
