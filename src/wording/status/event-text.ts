/** Summarizes an event in one line: the cause, then the most relevant line of output. */
import { crashCauseSchema, saysOutput } from '../../model/crash-cause.ts';
import type { ClusterEvent } from '../../model/event.ts';
import { lastWords } from '../../model/last-words.ts';
import { crashText } from '../workloads/crash-text.ts';

const lastOutput = /; last output: ([^]*)$/;

/** Formats an event's message. A crash reads like `exit 3: cannot open /etc/mailer.conf`. */
export function eventText({
  type,
  message,
  cause,
}: Pick<ClusterEvent, 'type' | 'message' | 'cause'>): string {
  const read = type === 'instance.crashed' ? crashCauseSchema.safeParse(cause) : undefined;
  if (read?.success !== true) return summarizeMessage(message);
  // The event log keeps the output only once, in the message.
  const [, output] = lastOutput.exec(message) ?? [];
  return crashText({
    ...(output === undefined || !saysOutput(read.data) ? {} : { said: output.replaceAll(' | ', '\n') }),
    ...read.data,
  });
}

/** Summarizes a message that has no structured cause. */
export const summarizeMessage = (message: string): string =>
  message
    .replace(lastOutput, (_all, said: string) => `: ${lastWords(said.split(' | '))}`)
    .replace(/^(failed: )?Exited with status (\d+)/, '$1exit $2')
    .replace(/^failed to (?:create|run) container: /, '');

/** `maria (admin, certificate) from 10.0.0.9` becomes `maria`. */
export const personOf = (actor: string): string =>
  actor.replace(/ (\(|from ).*$/, '').replace(/^uid 0$/, 'root');
