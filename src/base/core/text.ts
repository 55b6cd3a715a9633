/** Sizes, counts, lists and shell words, written in the same way by commands, the terminal UI and the servers. */

const mebibyte = 2 ** 20;

/** In 1024s and in at most five characters: `512B`, `1.5K`, `20M`, `15.5G`, `128G`, `2.1T`. */
export function formatBytes(bytes: number): string {
  let amount = bytes;
  for (const unit of 'BKMGT') {
    // A tenth of a gibibyte still decides whether something fits.
    const tenthsBelow = unit === 'B' ? 0 : unit === 'K' || unit === 'M' ? 10 : 100;
    const shown = amount < tenthsBelow ? Math.round(amount * 10) / 10 : Math.round(amount);
    if (shown < 1_024) return `${shown}${unit}`;
    amount /= 1_024;
  }
  return `${Math.round(amount)}P`;
}

/** For what is counted in mebibytes: never less than whole ones. */
export function formatMb(mb: number): string {
  const whole = Math.round(mb);
  return whole < 1 ? `${whole}M` : formatBytes(whole * mebibyte);
}

/** `1 instance`, `2 instances`. */
export const plural = (count: number, word: string): string => `${count} ${word}${count === 1 ? '' : 's'}`;

/** At most `max` characters. It cuts no surrogate pair in two. */
export const clipped = (text: string, max: number): string =>
  text.length <= max ? text : `${text.slice(0, max - 1).replace(/\p{Cs}$/u, '')}…`;

/** The end of a list that leaves `rest` items out: ` and 3 more`, or nothing. */
export const andMore = (rest: number): string => (rest > 0 ? ` and ${rest} more` : '');

/** At most `max` items: `a, b and 3 more`. Items with commas of their own need `;`: `a; b; and 3 more`. */
export function someOf(items: readonly (string | number)[], max: number, separator: ',' | ';' = ','): string {
  const more = andMore(items.length - max);
  return items.slice(0, max).join(`${separator} `) + (more !== '' && separator === ';' ? `;${more}` : more);
}

/** At most `max` lines, and one that counts the rest. */
export const someLines = (lines: readonly string[], max: number): readonly string[] =>
  lines.length > max ? [...lines.slice(0, max), `…${andMore(lines.length - max)}`] : lines;

/** The word as one would type it in a shell: in quotes, if it needs them. */
export const shellWord = (word: string): string =>
  /^[\w@%+=:,./-]+$/.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`;
