/** Describes why a container exited, as text and as structured data. The text is Diego's, plus the last output. */

import { plainText } from '../../base/core/log-text.ts';
import type { KnownCause } from '../../model/crash-cause.ts';
import { exitText, signalOf } from '../../model/exit-status.ts';
import { lastWords } from '../../model/last-words.ts';
import type { Container } from './container.ts';

const maxLines = 5;
const maxChars = 600;
const lineMaxChars = 200;

interface OutputLine {
  readonly stream: 'stdout' | 'stderr';
  readonly text: string;
}

/** `Exited with status 17`, `Exited with status 137 (out of memory)`. */
export function exitReason(container: Pick<Container, 'exitCode' | 'oomKilled'>): string {
  const status = container.exitCode === undefined ? 'Exited' : exitText(container.exitCode);
  return container.oomKilled ? `${status} (out of memory)` : status;
}

/** The structured exit cause, including the last lines of output. */
export function exitCause(
  { exitCode: status, oomKilled }: Pick<Container, 'exitCode' | 'oomKilled'>,
  lines: readonly OutputLine[],
): KnownCause {
  const signal = status === undefined ? undefined : signalOf(status);
  const said = lastText(
    lines.map(({ text }) => text),
    '\n',
  );
  const line = lineOf(lines);
  return {
    code: oomKilled ? 'out-of-memory' : 'exited',
    ...(status === undefined ? {} : { status }),
    ...(signal === undefined ? {} : { signal }),
    ...(said === '' ? {} : { said }),
    ...(line === '' ? {} : { line }),
  };
}

/** Picks the most relevant output line, preferring stderr. */
function lineOf(lines: readonly OutputLine[]): string {
  const errors = lines.filter(({ stream }) => stream === 'stderr');
  return lastWords((errors.length > 0 ? errors : lines).map(({ text }) => plainText(text))).slice(
    0,
    lineMaxChars,
  );
}

/** Adds the last lines of output, if there are any. */
export function withLastLines(reason: string, lines: readonly string[]): string {
  const text = lastText(lines, ' | ');
  return text === '' ? reason : `${reason}; last output: ${text}`;
}

function lastText(lines: readonly string[], between: string): string {
  const last = lines
    .map(plainText)
    .filter((line) => line.trim() !== '')
    .slice(-maxLines);
  const text = last.map((line) => line.trimEnd()).join(between);
  return text.length > maxChars ? `…${text.slice(1 - maxChars)}` : text;
}
