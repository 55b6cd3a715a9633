/** Finds the line that says why a program ended, among the last lines that it wrote. */

/** Lines that programs write below the line that says why. */
const isBelow = (line: string): boolean =>
  /^\s/.test(line) ||
  !/\p{L}/u.test(line) ||
  /^(?:Node\.js v\d|goroutine \d|exit status \d|\S+\(.*\)$)/.test(line);

const time = /^\[?\d{4}[-/]\d\d[-/]\d\d[T ]\d\d:\d\d:\d\d(?:[.,]\d+)?(?: ?(?:Z|UTC|[+-]\d\d:?\d\d))?\]?\s+/;
/** With `--init`, this says that the command could not start. */
const init = /^\[FATAL tini \(\d+\)\] /;
const process = /^\[\d+\]:?\s+/;
/** Every line of this kind is an error, so the word says nothing. */
const level = /^\[?(?:error|err|fatal|crit|critical|emerg|panic)\]?(?:: *| +(?=\S))/i;

/**
 * The last line that is not indented, without its time and level: `cannot open /etc/app.conf`. '' when there is no line
 * with words.
 */
export function lastWords(lines: readonly string[]): string {
  const line = lines[reasonIndex(lines)] ?? lines.findLast((each) => /\S/.test(each)) ?? '';
  const bare = [init, time, process, level].reduce((text, part) => text.replace(part, ''), line.trim());
  return bare === '' ? line.trim() : bare;
}

/** So many of the last lines are read, because a stack trace may be long. */
export const traceLinesMax = 300;

/** Where the line is that says why, or -1. */
export const reasonIndex = (lines: readonly string[]): number =>
  lines.findLastIndex((line) => !isBelow(line));

/** What a container says when the kernel cannot run its program. */
export const isFormatError = (line: string): boolean => /exec format error/i.test(line);
