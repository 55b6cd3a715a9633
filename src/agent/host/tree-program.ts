/** Sets a deadline for programs that process a whole volume, such as cp, du, rm and sync. */
import { SkepError } from '../../base/core/errors.ts';
import { type ProgramEnd, type ProgramOptions, runProgram } from '../../base/run-program.ts';

/** These programs report no progress, so the timeout must allow for a terabyte on a slow disk. */
export const treeDeadlineMs = 12 * 3_600_000;

/** Settles only once the program has ended, so that it cannot change the volume afterwards. */
export function runTreeProgram(
  program: string,
  args: readonly string[],
  options: ProgramOptions,
): Promise<ProgramEnd> {
  const late = new AbortController();
  const message = `${program} did not finish within ${treeDeadlineMs / 3_600_000} hours`;
  const timer = options.clock.after(treeDeadlineMs, () => late.abort(new SkepError('Unavailable', message)));

  const signal = AbortSignal.any([options.signal, late.signal]);
  return runProgram(program, args, { ...options, signal }).finally(() => timer.cancel());
}
