/** Formatting of sizes, counts, lists and shell arguments, shared by the CLI, terminal UI and servers. */

const mebibyte = 2 ** 20;

/** Formats a size in binary units and at most five characters: `512B`, `1.5K`, `20M`, `15.5G`, `128G`, `2.1T`. */
export function formatBytes(bytes: number): string {
  let amount = bytes;
  for (const unit of 'BKMGT') {
    // Keep a decimal for longer from GiB up, where a tenth can decide whether a workload fits.
    const tenthsBelow = unit === 'B' ? 0 : unit === 'K' || unit === 'M' ? 10 : 100;
    const shown = amount < tenthsBelow ? Math.round(amount * 10) / 10 : Math.round(amount);
    if (shown < 1_024) return `${shown}${unit}`;
    amount /= 1_024;
  }
  return `${Math.round(amount)}P`;
}

/** Formats a size given in MiB, rounded to a whole MiB. */
export function formatMb(mb: number): string {
  const whole = Math.round(mb);
  return whole < 1 ? `${whole}M` : formatBytes(whole * mebibyte);
}

/** Formats a count with its noun, such as `1 instance` or `2 instances`. */
export const plural = (count: number, word: string): string => `${count} ${word}${count === 1 ? '' : 's'}`;

/** Truncates to `max` characters without splitting a surrogate pair. */
export const clipped = (text: string, max: number): string =>
  text.length <= max ? text : `${text.slice(0, max - 1).replace(/\p{Cs}$/u, '')}…`;

/** The suffix for a truncated list, such as ` and 3 more`. Empty if `rest` is 0. */
export const andMore = (rest: number): string => (rest > 0 ? ` and ${rest} more` : '');

/** Adds thousands separators, as in `12,345`, even to four-digit numbers. */
export const grouped = (count: number): string => String(count).replace(/\B(?=(\d{3})+$)/g, ',');

/** Lists up to `max` items: `a, b and 3 more`. Use `;` if the items contain commas: `a; b; and 3 more`. */
export function someOf(items: readonly (string | number)[], max: number, separator: ',' | ';' = ','): string {
  const more = andMore(items.length - max);
  return items.slice(0, max).join(`${separator} `) + (more !== '' && separator === ';' ? `;${more}` : more);
}

/** Keeps the first `max` lines, followed by a count of the rest. */
export const someLines = (lines: readonly string[], max: number): readonly string[] =>
  lines.length > max ? [...lines.slice(0, max), `…${andMore(lines.length - max)}`] : lines;

/** Quotes a word for the shell if necessary. */
export const shellWord = (word: string): string =>
  /^[\w@%+=:,./-]+$/.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`;
