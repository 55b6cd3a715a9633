/** Text helpers: durations, counts, natural sort order and "did you mean" suggestions. */
const units: readonly (readonly [ms: number, word: string])[] = [
  [86_400_000, 'd'],
  [3_600_000, 'h'],
  [60_000, 'min'],
  [1_000, 's'],
];

/** Formats a duration in the largest unit that fits, rounded down and never negative: `3 s`, `5 min`, `2 h`, `4 d`. */
export function spanOf(ms: number): string {
  const [size, word] = units.find(([unitMs]) => ms >= unitMs) ?? [1_000, 's'];
  return `${Math.max(0, Math.floor(ms / size))} ${word}`;
}

/** Omits seconds, for text that stays on screen: `<1 min`, `5 min`. */
export const calmSpan = (ms: number): string => (ms < 60_000 ? '<1 min' : spanOf(ms));

/** `calmSpan` for narrow columns: `<1m`, `9m`, `5h`, `6d`. */
export const roughSpan = (ms: number): string => calmSpan(ms).replace(' min', 'm').replace(' ', '');

/** Formats an exact duration as users type it: `500ms`, `1h30m`, `48h`. */
export function exactSpan(ms: number): string {
  const parts = [
    [Math.floor(ms / 3_600_000), 'h'],
    [Math.floor(ms / 60_000) % 60, 'm'],
    [Math.floor(ms / 1_000) % 60, 's'],
    [ms % 1_000, 'ms'],
  ] as const;
  return parts.map(([count, unit]) => (count === 0 ? '' : `${count}${unit}`)).join('') || '0s';
}

/**
 * Formats a duration like Go, and therefore Compose and Diego: `500ms`, `1.5s`, `5m0s`. Use only where output must
 * match theirs.
 */
export function goDuration(ms: number): string {
  if (ms === 0) return '0s';
  if (ms < 1_000) return `${ms}ms`;
  const hours = Math.floor(ms / 3_600_000);
  const minutes = Math.floor(ms / 60_000) % 60;
  const seconds = Number(((ms % 60_000) / 1_000).toFixed(9));
  return `${hours > 0 ? `${hours}h` : ''}${ms >= 60_000 ? `${minutes}m` : ''}${seconds}s`;
}

/** Formats a count as `once` or `3 times`. */
export function times(count: number): string {
  return count === 1 ? 'once' : `${count} times`;
}

// Natural, case-insensitive order, with `web/2` before `web/10`. Each name is converted once to a key that compares
// with `<`, which keeps sorting 250,000 names cheap.

/** Longer names are compared by this many leading characters. */
const orderedChars = 200;
const zero = 48;

/**
 * Returns a natural sort key. Lowercases the name and prefixes each number with its length, so that shorter numbers
 * sort first.
 */
export function naturalKey(name: string): string {
  const text = (name.length > orderedChars ? name.slice(0, orderedChars) : name).toLowerCase();
  let key = '';
  let copied = 0;
  for (let at = 0; at < text.length; at += 1) {
    if (!isDigit(text, at)) continue;
    let end = at + 1;
    while (isDigit(text, end)) end += 1;
    let first = at;
    while (first < end - 1 && text.charCodeAt(first) === zero) first += 1;
    key += text.slice(copied, at) + String.fromCharCode(zero + end - first) + text.slice(first, end);
    copied = end;
    at = end;
  }
  return copied === 0 ? text : key + text.slice(copied);
}

/**
 * Returns false past the end. Avoids a regular expression, which would dominate the time to open a 250,000-row list.
 */
function isDigit(text: string, at: number): boolean {
  const code = text.charCodeAt(at);
  return code >= zero && code <= zero + 9;
}

/** Caps the names compared, because a hint is not worth slowing down the server. */
const maxCandidates = 2_000;

/**
 * Returns the closest known word, or undefined if none is close. Allows an edit distance of a third of the word's
 * length, or 1 for short words.
 */
export function nearest(word: string, known: Iterable<string>): string | undefined {
  const limit = Math.max(1, Math.floor(word.length / 3));
  let best: string | undefined;
  let bestDistance = limit + 1;
  let seen = 0;
  for (const candidate of known) {
    seen += 1;
    if (seen > maxCandidates) break;
    if (Math.abs(candidate.length - word.length) >= bestDistance) continue;
    const distance = editDistance(word.toLowerCase(), candidate.toLowerCase());
    if (distance < bestDistance) [best, bestDistance] = [candidate, distance];
  }
  return best;
}

/** Suggests the closest known word, as in `did you mean "web"?`. Returns undefined if none is close. */
export function didYouMean(word: string, known: Iterable<string>): string | undefined {
  const found = nearest(word, known);
  return found === undefined ? undefined : `did you mean "${found}"?`;
}

/** The edit distance between two words. Swapping adjacent letters counts as one edit. */
function editDistance(a: string, b: string): number {
  let beforeLast: number[] = [];
  let last = Array.from({ length: b.length + 1 }, (_, j) => j);
  for (let i = 1; i <= a.length; i++) {
    const row = [i];
    for (let j = 1; j <= b.length; j++) {
      const same = a[i - 1] === b[j - 1];
      let cost = Math.min((last[j] ?? 0) + 1, (row[j - 1] ?? 0) + 1, (last[j - 1] ?? 0) + (same ? 0 : 1));
      const swapped = i > 1 && j > 1 && a[i - 1] === b[j - 2] && a[i - 2] === b[j - 1];
      if (swapped) cost = Math.min(cost, (beforeLast[j - 2] ?? 0) + 1);
      row.push(cost);
    }
    [beforeLast, last] = [last, row];
  }
  return last[b.length] ?? 0;
}

/** Describes the progress of an image pull, or returns '' if there is none. */
export const pullingWords = (progress: string | undefined): string =>
  progress === undefined ? '' : `pulling image (${progress})`;

/** Turns `15min` or `1 hour 30 minutes` into `15m` or `1h30m`. */
export const withShortUnits = (duration: string): string =>
  duration.replace(/(?<=\d) ?(?:second|sec|minute|min|hour|hr|day|week)s?(?![a-z]) ?/gi, (unit) =>
    unit.trim().charAt(0).toLowerCase(),
  );
