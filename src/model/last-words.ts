/** Finds the line in a program's final output that explains why it exited. */

/** Matches lines that follow an error message, such as stack frames. */
const isBelow = (line: string): boolean =>
  /^\s/.test(line) ||
  !/\p{L}/u.test(line) ||
  /^(?:Node\.js v\d|goroutine \d|exit status \d|\S+\(.*\)$)/.test(line);

const time = /^\[?\d{4}[-/]\d\d[-/]\d\d[T ]\d\d:\d\d:\d\d(?:[.,]\d+)?(?: ?(?:Z|UTC|[+-]\d\d:?\d\d))?\]?\s+/;
/** With `--init`, this prefix means that the command could not start. */
const init = /^\[FATAL tini \(\d+\)\] /;
const process = /^\[\d+\]:?\s+/;
/** The line is known to be an error, so its log level adds nothing. */
const level = /^\[?(?:error|err|fatal|crit|critical|emerg|panic)\]?(?:: *| +(?=\S))/i;

/**
 * Returns the last unindented line without its timestamp and level, such as `cannot open /etc/app.conf`. Returns '' if
 * all lines are blank.
 */
export function lastWords(lines: readonly string[]): string {
  const line = lines[reasonIndex(lines)] ?? lines.findLast((each) => /\S/.test(each)) ?? '';
  const bare = [init, time, process, level].reduce((text, part) => text.replace(part, ''), line.trim());
  return bare === '' ? line.trim() : bare;
}

/** Number of trailing lines to read, enough for a long stack trace. */
export const traceLinesMax = 300;

/** Returns the index of the line that explains the exit, or -1. */
export const reasonIndex = (lines: readonly string[]): number =>
  lines.findLastIndex((line) => !isBelow(line));

/** Matches the error that a container prints when the kernel cannot execute its binary. */
export const isFormatError = (line: string): boolean => /exec format error/i.test(line);
