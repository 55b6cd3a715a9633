/** Formats one log line for `skep logs`. */
import type { MergedLine } from '../../client/core/log-merge.ts';
import { escapeLogLine, escapeText } from '../core/escape.ts';
import { formatTime, paintByKey } from '../core/format.ts';
import { padEnd } from '../core/table.ts';

export interface LogLineOptions {
  readonly prefix: boolean;
  readonly colour: boolean;
  /** Print control characters as they are. */
  readonly raw: boolean;
  /** The timestamp format: none, UTC, or local time with an offset as in `Date.getTimezoneOffset`. */
  readonly time: 'none' | 'utc' | { readonly offsetMinutes: number };
}

/**
 * `web/2 cell-1 | text`. The prefix is as wide as the longest one, in the colour of its instance.
 * @param source `name/index cell` of the stream
 */
export function formatLogLine(
  line: MergedLine,
  source: string,
  width: number,
  options: LogLineOptions,
): string {
  const text = options.raw ? line.text : escapeLogLine(line.text, options.colour);
  const at = formatLineTime(line.at, options.time);
  if (!options.prefix) return at + text;
  const [key = ''] = source.split(' ');
  const prefix = paintByKey(options.colour, key, `${padEnd(escapeText(source), width)} |`);
  return `${prefix} ${at}${text}`;
}

function formatLineTime(at: number, time: LogLineOptions['time']): string {
  if (time === 'none') return '';
  return `${formatTime(at, time === 'utc' ? undefined : time.offsetMinutes)} `;
}
