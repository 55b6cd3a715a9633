/** The problems by cause, for `skep status` and the terminal UI: a lost host is one entry, with what it broke. */
import { commandText, type Way } from '../../base/core/advice.ts';
import { kindOfCode } from './problem-codes.ts';
import type { Problem } from './status-shapes.ts';

export interface ProblemGroup {
  readonly cause: Problem;
  /** Errors first. */
  readonly effects: readonly Problem[];
  /** The worst of them all. */
  readonly severity: Problem['severity'];
  /** Of the cause and its effects, each once. Those that lose nothing come first. */
  readonly ways: readonly Way[];
}

export const problemKey = ({ code, subject }: Pick<Problem, 'code' | 'subject'>): string =>
  `${code} ${subject}`;

/** It only counts the instances of the LRPs that have problems of their own. */
export const isInstanceCount = ({ code }: Problem): boolean => code.startsWith('instances.');

const errorsFirst = (a: Pick<Problem, 'severity'>, b: Pick<Problem, 'severity'>): number =>
  Number(b.severity === 'error') - Number(a.severity === 'error');

/** Errors come first. An older server names no causes, so each of its problems is a group. */
export function problemGroups(problems: readonly Problem[]): ProblemGroup[] {
  const namesLrps = problems.some(({ code }) => code === 'lrp.unhealthy');
  // `volume.takeover` repeats `volume.home` for the first line.
  const all = problems.filter(
    (one) => one.code !== 'volume.takeover' && !(namesLrps && isInstanceCount(one)),
  );
  const effectsOf = new Map(all.map((one): [string, Problem[]] => [problemKey(one), []]));
  const causes: Problem[] = [];
  for (const one of all) {
    const lists = (one.causedBy ?? []).map((cause) => effectsOf.get(problemKey(cause)));
    for (const list of lists) list?.push(one);
    if (lists.every((list) => list === undefined)) causes.push(one);
  }
  return causes
    .map((cause): ProblemGroup => {
      const effects = effectsOf.get(problemKey(cause))?.sort(errorsFirst) ?? [];
      const severity = effects[0]?.severity === 'error' ? 'error' : cause.severity;
      return { cause, effects, severity, ways: waysOf(cause, effects) };
    })
    .sort(errorsFirst);
}

/** An effect ends with its cause. So it adds only the commands that help while the cause lasts. */
function waysOf(cause: Problem, effects: readonly Problem[]): Way[] {
  const more = effects.flatMap(({ subject, ways = [] }) =>
    ways
      .filter(({ command, onlyReads }) => command !== undefined && onlyReads !== true)
      .map((way) =>
        subject === cause.subject || subject === '' ? way : { ...way, text: `${subject}: ${way.text}` },
      ),
  );
  const all: Way[] = [...(cause.ways ?? [{ text: cause.hint }]), ...more];
  const same = Map.groupBy(all, ({ text, command }) => (command === undefined ? text : commandText(command)));
  return [...same.values()]
    .flatMap((ways) => ways.slice(0, 1))
    .sort((a, b) => Number(a.loses !== undefined) - Number(b.loses !== undefined));
}

/** The groups in which this host has a problem. */
export const groupsOfHost = (groups: readonly ProblemGroup[], host: string): ProblemGroup[] =>
  groups.filter(({ cause, effects }) =>
    [cause, ...effects].some(
      ({ code, subject }) =>
        /^(host|server)/.test(kindOfCode(code)?.subject ?? '') && subject.split(':')[0] === host,
    ),
  );
