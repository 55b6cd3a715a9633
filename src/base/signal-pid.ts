import { errnoOf } from './core/errno.ts';
import { messageOf, SkepError } from './core/errors.ts';

/** Does nothing if the process has exited. Throws `InvalidRequest` for an unknown signal. */
export function signalPid(pid: number, name: string): void {
  try {
    process.kill(pid, name as NodeJS.Signals);
  } catch (error) {
    if (errnoOf(error) === 'ESRCH') return;
    throw new SkepError('InvalidRequest', `cannot send ${name} to the command: ${messageOf(error)}`, {
      hint: 'specify a signal such as SIGTERM',
      cause: error,
    });
  }
}
