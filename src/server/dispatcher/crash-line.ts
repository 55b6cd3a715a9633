/** The cause in the event of a crash. */
import type { ActualLrp } from '../../model/actual-lrp.ts';
import { type CrashCause, saysOutput } from '../../model/crash-cause.ts';
import type { EventFacts } from '../../model/event-facts.ts';
import { lastWords } from '../../model/last-words.ts';
import type { CellLine } from '../cell-events.ts';

/** Without the output, which is in the message already. With the container, so that its lines can be found. */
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
  // The line that says why is kept only if readers would choose another one.
  return line !== undefined && line !== lastWords(said.split('\n')) ? { ...brief, line } : brief;
}
