/** Runs the operator's command that sets and deletes a TXT record. It gets the arguments of lego's `exec` provider. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { type Clock, withDeadline } from '../../../base/clock.ts';
import { messageOf } from '../../../base/core/errors.ts';

/** `present` waits until all name servers have the record. */
export const deadlinesMs = { present: 600_000, cleanup: 30_000 };

export async function runDnsCommand(
  command: string,
  args: readonly [deed: 'present' | 'cleanup', name: string, value: string],
  { clock, signal }: { readonly clock: Clock; readonly signal: AbortSignal },
): Promise<void> {
  // Use a separate process group, so its children can be killed with it.
  const child = spawn(command, args, { stdio: ['ignore', 'ignore', 'pipe'], detached: true });
  const closed = once(child, 'close');
  closed.catch(() => undefined);
  let complaint = '';
  child.stderr.on('data', (chunk) => {
    complaint = `${complaint}${String(chunk)}`.slice(-300);
  });
  const ms = deadlinesMs[args[0]];
  try {
    const late = () => new Error(`timed out after ${ms / 1_000} s`);
    const [status, killer] = await withDeadline(clock, ms, signal, late, () => closed);
    if (status !== 0)
      throw new Error(complaint.trim().split('\n').at(-1) || `exited with ${killer ?? `status ${status}`}`);
  } catch (cause) {
    if (child.pid !== undefined && (child.exitCode ?? child.signalCode) === null)
      process.kill(-child.pid, 'SIGKILL');
    const { code } = cause as NodeJS.ErrnoException;
    const why = code === 'ENOENT' || code === 'EACCES' ? 'it is missing or not executable' : messageOf(cause);
    throw new Error(`the DNS command ${command} failed: ${why}`, { cause });
  }
}
