/** Turns an error into a message, a hint and an exit status. */

import { CommanderError } from 'commander';
import { messageOf, SkepError } from '../../base/core/errors.ts';
import { requestToLookUp } from '../../client/request.ts';
import { escapeLines } from '../core/escape.ts';
import { exitCodeOf, exitCodes } from '../core/exit-codes.ts';
import { type Io } from '../terminal/io.ts';

/** Prints the error on one line, and its suggested fix on the next. */
export function reportError(error: unknown, io: Io): number {
  if (error instanceof CommanderError) return error.exitCode === 0 ? exitCodes.done : exitCodes.usage;
  if (!(error instanceof SkepError)) {
    io.stderr.write(`skep: ${escapeLines(messageOf(error))}\n`);
    return exitCodes.failed;
  }
  io.stderr.write(`skep: ${escapeLines(error.message)}\n`);
  if (error.hint !== undefined) io.stderr.write(`  hint: ${escapeLines(error.hint)}\n`);
  const id = requestToLookUp(error);
  if (id !== undefined)
    io.stderr.write(
      escapeLines(
        `  request: ${id}; for details, run 'skep events --request ${id}' and 'journalctl -u skep -g ${id}'\n`,
      ),
    );
  return exitCodeOf(error.code);
}
