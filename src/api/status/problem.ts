/** Helpers that each feature uses to build its problems. */

import { lookAt, type Way } from '../../base/core/advice.ts';
import { andMore } from '../../base/core/text.ts';
import { type ProblemCode, problemKinds, type Severity } from './problem-codes.ts';
import type { Problem } from './status-shapes.ts';

/**
 * The resources affected by a problem, if its subject does not identify them. Alerts use this to find the application
 * and log.
 */
export interface Concerns {
  readonly application?: string | undefined;
  readonly lrp?: string | undefined;
  readonly task?: string | undefined;
}

/** A problem as returned by the feature that detected it. */
export interface FoundProblem extends Problem {
  readonly concerns?: Concerns;
  readonly code: ProblemCode;
  /** Its PROBLEM lines in `skep status`, which problems may share. Empty if the headline is enough. */
  readonly lines: readonly string[];
}

export interface Sentence {
  readonly text: string;
  readonly hint: string;
  /** Required if the hint includes a command. `advice` builds both. */
  readonly ways?: readonly Way[] | undefined;
  /** The suffix of the PROBLEM line. Defaults to a semicolon and the hint. */
  readonly tail?: string;
}

export interface Draft extends Sentence {
  readonly subject?: string;
  /** Required only for kinds that support both severities. */
  readonly severity?: Severity;
  readonly since?: number | undefined;
  readonly short: string;
  readonly concerns?: Concerns;
}

export const lineOf = ({ text, hint, tail = `; ${hint}` }: Sentence): string => text + tail;

/** Appends a command that shows more details. */
export function withCommand(text: string, ...command: string[]): Sentence {
  const look = lookAt(...command);
  return { text, ...look, tail: `: ${look.hint}` };
}

export function problem(code: ProblemCode, draft: Draft, lines = [lineOf(draft)]): FoundProblem {
  const { subject = '', since, short, text, hint, concerns } = draft;
  // A hint that names a command is not a manual step.
  const ways = draft.ways ?? (/skep [a-z]/.test(hint) ? undefined : [{ text: hint }]);
  const severity = draft.severity ?? (problemKinds[code].error === undefined ? 'warning' : 'error');
  const known = { ...(since !== undefined && { since }), ...(concerns && { concerns }) };
  return { code, subject, severity, ...known, short, text, hint, ways, lines };
}

/** Builds one problem per item, all sharing one PROBLEM line. `say` is called for each item and for the whole list. */
export function sharingLine<T>(
  code: ProblemCode,
  items: readonly T[],
  about: (item: T) => Omit<Draft, keyof Sentence>,
  say: (items: readonly T[], first: T) => Sentence,
): FoundProblem[] {
  const [first] = items;
  if (first === undefined) return [];
  const lines = [lineOf(say(items, first))];
  return items.map((item) => problem(code, { ...about(item), ...say([item], item) }, lines));
}

/** Keeps the first `max` PROBLEM lines, and replaces the rest with a count. */
export function withFewLines(
  all: readonly FoundProblem[],
  max: number,
  more: (count: number) => string,
): FoundProblem[] {
  return all.map((one, at) => (at < max ? one : { ...one, lines: [more(all.length - max)] }));
}

/** The maximum number of problems listed per code and severity. */
export const listedMax = 100;

/** Takes the first `listedMax` items without iterating over the rest. */
export function firstFew<T>(items: Iterable<T>): T[] {
  const few: T[] = [];
  for (const item of items) if (few.push(item) === listedMax) break;
  return few;
}

/** A summary entry for `count` problems omitted from the list. */
export function unlisted(code: ProblemCode, severity: Severity, count: number): FoundProblem[] {
  if (count <= 0) return [];
  const text = `${count} more ${problemKinds[code][severity]}`;
  const draft = { subject: `*:${severity}`, severity, short: text, text, hint: 'skep ui' };
  return [{ ...problem(code, draft, []), count }];
}

/** Builds the machine-readable list, deduplicated by code and subject and capped per code. */
export function problemList(found: readonly FoundProblem[]): Problem[] {
  const unique = new Map<string, FoundProblem>();
  for (const one of found) {
    const key = `${one.code} ${one.subject}`;
    if (!unique.has(key)) unique.set(key, one);
  }
  const groups = Map.groupBy(unique.values(), ({ code, severity }) => `${code} ${severity}`);
  return [...groups.values()]
    .flatMap((group) => {
      const rest = group.slice(listedMax);
      const [next] = rest;
      return next === undefined
        ? group
        : [...group.slice(0, listedMax), ...unlisted(next.code, next.severity, countOf(rest))];
    })
    .map(({ lines: _lines, concerns: _concerns, ...one }) => one);
}

export const countOf = (problems: readonly Problem[]): number =>
  problems.reduce((sum, { count = 1 }) => sum + count, 0);

export const problemLines = (found: readonly FoundProblem[]): string[] => [
  ...new Set(found.flatMap(({ lines }) => lines)),
];

const namedMax = 3;

/** `a, b, c and 2 more`. `count` is how many there are, if `names` has only some. */
export const someNames = (names: readonly string[], count = names.length): string =>
  names.slice(0, namedMax).join(', ') + andMore(count - Math.min(names.length, namedMax));
