/** Builds the cause stored in a crash event. */
import type { ActualLrp } from '../../model/actual-lrp.ts';
import { type CrashCause, saysOutput } from '../../model/crash-cause.ts';
import type { EventFacts } from '../../model/event-facts.ts';
import { lastWords } from '../../model/last-words.ts';
import type { CellLine } from '../cell-events.ts';

/** Drops the output, which is already in the message, and adds the instance guid so that its logs can be found. */
export function briefCause(
  cause: CrashCause | undefined,
  { instanceGuid, definition = 1 }: ActualLrp,
  facts: EventFacts = {},
): CellLine['cause'] {
  if (cause === undefined) return undefined;
  const { said = '', line, ...rest } = cause;
  const brief = { ...rest, instanceGuid, definition, ...facts };
  if (!saysOutput(cause))
    return {
      ...brief,
      ...(line === undefined ? { said: lastWords(said.split('\n')).slice(0, 400) } : { line }),
    };
  // Store the error line only if it differs from the one readers would derive from the output.
  return line !== undefined && line !== lastWords(said.split('\n')) ? { ...brief, line } : brief;
}
