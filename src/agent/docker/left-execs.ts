/** Commands that timed out and that this host could not end, as in gVisor. Each repetition would leave one more. */
import type Docker from 'dockerode';
import { SkepError } from '../../base/core/errors.ts';
import type { Engine } from './engine.ts';
import { inspectUntil } from './exec-processes.ts';

/** One that hangs for ever must not keep a later one from passing. */
const leftMax = 3;
/** Nothing says when a container is gone, so the oldest entries make room. */
const commandsMax = 256;

const left = new Map<string, Set<Docker.Exec>>();

const keyOf = (id: string, args: readonly string[]): string => JSON.stringify([id, args]);

export function noteLeft(id: string, args: readonly string[], exec: Docker.Exec): void {
  const key = keyOf(id, args);
  left.set(key, (left.get(key) ?? new Set<Docker.Exec>()).add(exec));
  const [oldest = key] = left.keys();
  if (left.size > commandsMax) left.delete(oldest);
}

/** Throws `ResourceConflict` while too many earlier runs of the command continue. */
export async function refuseMoreLeft(
  engine: Engine,
  id: string,
  args: readonly string[],
  signal: AbortSignal,
): Promise<void> {
  const execs = left.get(keyOf(id, args));
  if (execs === undefined || execs.size < leftMax) return;
  for (const exec of execs) {
    const info = await inspectUntil(engine, exec, signal, () => true).catch((error: unknown) => {
      // The engine forgets a command some minutes after its end.
      if (error instanceof SkepError && error.code === 'ResourceNotFound') return undefined;
      throw error;
    });
    if (info?.Running !== true) execs.delete(exec);
  }
  if (execs.size < leftMax) return;
  throw new SkepError(
    'ResourceConflict',
    `${execs.size} earlier runs timed out and are still running, because this host cannot kill them. Run 'skep restart' to stop them, and add a timeout to the command itself`,
  );
}
