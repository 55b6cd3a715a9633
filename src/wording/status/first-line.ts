/** Renders the headline of `skep status` and the terminal UI from the problem list. Detects no problems itself. */

import { countOf, type FoundProblem, lineOf } from '../../api/status/problem.ts';
import { kindOfCode } from '../../api/status/problem-codes.ts';
import type { Headline, Problem } from '../../api/status/status-shapes.ts';
import { causeTitle, effectsByCause, problemKey, rankOf, withOutages } from './problem-groups.ts';

type Item = Headline['items'][number];

const wordsOf = ({ code, severity }: Problem): string => kindOfCode(code)?.[severity] || code;

/** The host, LRP or volume of a subject such as `host-b:/var/lib/skep`. */
const ownerOf = ({ subject }: Problem): string => subject.split(':')[0] ?? '';

function isCovered(one: Problem, all: readonly Problem[]): boolean {
  const coveredBy = kindOfCode(one.code)?.coveredBy;
  if (coveredBy === undefined) return false;
  return all.some(
    (other) =>
      coveredBy.includes(other.code) &&
      (one.subject === '' || other.subject === '' || ownerOf(one) === ownerOf(other)),
  );
}

/** Groups problems by headline wording, so kinds with the same wording are counted together. */
function groupsOf<P extends Problem>(problems: readonly P[]): Map<string, P[]> {
  const shown = problems.filter((one) => !isCovered(one, problems)).sort((a, b) => rankOf(a) - rankOf(b));
  return Map.groupBy(shown, wordsOf);
}

const notedMax = 3;

/** Names problems that have no PROBLEM line and appear in the headline only as a count. */
export function countedNotes(found: readonly FoundProblem[]): string[] {
  return [...groupsOf(found)].flatMap(([words, group]) => {
    if (new Set(group.map(ownerOf)).size < 2) return [];
    const untold = group.filter(({ lines }) => lines.length === 0);
    const named = untold.filter(({ count }) => count === undefined).slice(0, notedMax);
    const hasMore = named.length > 0 && untold.length > named.length;
    return [...named.map(lineOf), ...(hasMore ? [`more ${words}: skep ui`] : [])];
  });
}

/** A root cause, with the severity and rank of the worst problem in its group. */
interface Cause extends Problem {
  readonly effects: readonly Problem[];
  readonly rank: number;
  readonly words: string;
}

function rootCauses(problems: readonly Problem[]): Cause[] {
  const effectsOf = effectsByCause(problems);
  const explained = new Set([...effectsOf.values()].flat());

  return problems.flatMap((one) => {
    const effects = effectsOf.get(problemKey(one)) ?? [];
    if (explained.has(one) || (effects.length === 0 && isCovered(one, problems))) return [];
    const [worst = one] = [one, ...effects].sort((a, b) => rankOf(a) - rankOf(b));
    return {
      ...one,
      effects,
      severity: worst.severity,
      rank: rankOf(worst),
      words: one.outage?.headline ?? wordsOf(one),
    };
  });
}

/** @param calm the text to show if there are no problems */
export function firstLine(problems: readonly Problem[], calm: readonly string[]): Headline {
  const causes = rootCauses(problems).sort((a, b) => a.rank - b.rank);
  const troubles = [...Map.groupBy(causes, ({ words }) => words)].flatMap(([words, group]) =>
    itemOf(words, group),
  );
  const items = troubles.length > 0 ? troubles : calm.map((text): Item => ({ level: 'ok', text }));

  // A tab also shows the problems that are listed under a cause elsewhere.
  const all = [...groupsOf(problems).values()].flat();
  const of = (name: string): Headline['level'] => {
    const own = all.filter(({ code }) => kindOfCode(code)?.list === name);
    return own.some(({ severity }) => severity === 'error') ? 'bad' : own.length > 0 ? 'warn' : 'ok';
  };
  return {
    level: levelOf(items),
    items,
    lists: { lrps: of('lrps'), cells: of('cells'), tasks: of('tasks') },
  };
}

/** Names a single problem, or shows a count for several. */
function itemOf(words: string, group: readonly Cause[]): Item[] {
  const [first] = group;
  if (first === undefined) return [];
  const { list, age } = kindOfCode(first.code) ?? {};
  const owners = new Set(group.filter(({ count }) => count === undefined).map(ownerOf));
  const all = owners.size + countOf(group.filter(({ count }) => count !== undefined));
  const starts =
    age === 'oldest' || (age === 'single' && all === 1) ? group.flatMap(({ since }) => since ?? []) : [];

  const effects = [...new Set(group.flatMap((cause) => cause.effects))];
  const bare = all === 1 ? first.short : `${all} ${words}`;
  const text = all === 1 ? causeTitle(first, effects) : withOutages(bare, effects);
  return [
    {
      level: first.severity === 'error' ? 'bad' : 'warn',
      text,
      ...(list && { list }),
      // After a list of outages, an age would seem to belong to the last one.
      ...(text === bare && starts.length > 0 && { since: Math.min(...starts) }),
    },
  ];
}

const levelOf = (items: readonly Item[]): Headline['level'] =>
  items.some(({ level }) => level === 'bad')
    ? 'bad'
    : items.some(({ level }) => level === 'warn')
      ? 'warn'
      : 'ok';
