/** Tracks timed-out commands that this host could not kill, as under gVisor. Each rerun would leak another process. */
import type Docker from 'dockerode';
import { ignoreNotFound, SkepError } from '../../base/core/errors.ts';
import type { Engine } from './engine.ts';
import { inspectUntil } from './exec-processes.ts';

/** A single hung run must not prevent later runs from passing. */
const leftMax = 3;
/** Container removal is not reported here, so the oldest entries are evicted. */
const commandsMax = 256;

const left = new Map<string, Set<Docker.Exec>>();

const keyOf = (id: string, args: readonly string[]): string => JSON.stringify([id, args]);

export function noteLeft(id: string, args: readonly string[], exec: Docker.Exec): void {
  const key = keyOf(id, args);
  left.set(key, (left.get(key) ?? new Set<Docker.Exec>()).add(exec));
  const [oldest = key] = left.keys();
  if (left.size > commandsMax) left.delete(oldest);
}

/** Throws `ResourceConflict` while too many earlier runs of the command are still running. */
export async function refuseMoreLeft(
  engine: Engine,
  id: string,
  args: readonly string[],
  signal: AbortSignal,
): Promise<void> {
  const execs = left.get(keyOf(id, args));
  if (execs === undefined || execs.size < leftMax) return;
  for (const exec of execs) {
    // The engine forgets an exec a few minutes after it exits.
    const info = await inspectUntil(engine, exec, signal, () => true).catch(ignoreNotFound);
    if (info?.Running !== true) execs.delete(exec);
  }
  if (execs.size < leftMax) return;
  throw new SkepError(
    'ResourceConflict',
    `${execs.size} earlier runs timed out and are still running, because this host cannot kill them. Run 'skep restart' to stop them, and add a timeout to the command itself`,
  );
}
