/** The problems by cause, for `skep status` and the terminal UI: a lost host is one entry, with what it broke. */

import { countOf } from '../../api/status/problem.ts';
import { kindOfCode, problemKinds } from '../../api/status/problem-codes.ts';
import type { Problem } from '../../api/status/status-shapes.ts';
import { commandText, type Way } from '../../base/core/advice.ts';
import { plural } from '../../base/core/text.ts';

export interface ProblemGroup {
  readonly cause: Problem;
  /** The cause and its consequences in one line. */
  readonly title: string;
  /** The problems that result from the cause, errors first. */
  readonly effects: readonly Problem[];
  /** The highest severity in the group. */
  readonly severity: Problem['severity'];
  /** Deduplicated fixes for the cause and its effects, lossless ones first. */
  readonly ways: readonly Way[];
}

export const problemKey = ({ code, subject }: Pick<Problem, 'code' | 'subject'>): string =>
  `${code} ${subject}`;

/** These problems only count instances of LRPs that are already reported individually. */
export const isInstanceCount = ({ code }: Problem): boolean => code.startsWith('instances.');

const ranks = new Map(Object.keys(problemKinds).map((code, at) => [code, at]));

/** Whether the problem is a lost host or engine whose applications have not finished failing over. */
export const isFailingOver = ({ outage }: Problem): boolean =>
  outage?.steps.some(({ state }) => state !== 'done') === true;

/** A failover comes first, then errors, each in the order of the table of codes. */
export const rankOf = (problem: Problem): number =>
  isFailingOver(problem)
    ? -1
    : (ranks.get(problem.code) ?? 0) + (problem.severity === 'error' ? 0 : ranks.size);

const errorsFirst = (a: Pick<Problem, 'severity'>, b: Pick<Problem, 'severity'>): number =>
  Number(b.severity === 'error') - Number(a.severity === 'error');

/** The effects of each listed cause, by its `problemKey`. */
export function effectsByCause(problems: readonly Problem[]): ReadonlyMap<string, readonly Problem[]> {
  const effects = new Map(problems.map((one): [string, Problem[]] => [problemKey(one), []]));
  for (const one of problems)
    for (const cause of one.causedBy ?? []) effects.get(problemKey(cause))?.push(one);
  return effects;
}

/** Appends the outages to their cause: `h2 is down: shop_db stopped; a standby is ready`. */
export function withOutages(cause: string, effects: readonly Problem[]): string {
  const errors = (code: string) => effects.filter((one) => one.code === code && one.severity === 'error');
  const name = (some: readonly Problem[], noun: string, state: string): string => {
    const count = countOf(some);
    return count === 0 ? '' : `${count === 1 ? some[0]?.subject : plural(count, noun)} ${state}`;
  };

  const standbys = countOf(errors('volume.takeover'));
  const parts = [
    name(errors('lrp.unhealthy'), 'service', 'stopped') ||
      name(errors('volume.home'), 'volume', 'affected') ||
      name(errors('route.errors'), 'route', 'failing'),
    standbys > 0 && (standbys === 1 ? 'a standby is ready' : `${standbys} standbys are ready`),
  ].filter(Boolean);
  return parts.length === 0 ? cause : `${cause}: ${parts.join('; ')}`;
}

export function causeTitle({ code, subject, short, outage }: Problem, effects: readonly Problem[]): string {
  if (outage !== undefined) return outage.headline;

  const cause = code === 'cell.lost' ? `${subject} is down` : short;
  const title = withOutages(cause, effects);
  return title === cause ? short : title;
}

/** Returns groups in headline order. */
export function problemGroups(problems: readonly Problem[]): ProblemGroup[] {
  const namesLrps = problems.some(({ code }) => code === 'lrp.unhealthy');
  // `volume.takeover` repeats `volume.home` for the first line.
  const all = problems.filter(
    (one) => one.code !== 'volume.takeover' && !(namesLrps && isInstanceCount(one)),
  );
  const effectsOf = effectsByCause(problems);
  const explained = new Set([...effectsOf.values()].flat());
  const listed = new Set(all);
  const rank = (cause: Problem) =>
    Math.min(...[cause, ...(effectsOf.get(problemKey(cause)) ?? [])].map(rankOf));

  return all
    .filter((one) => !explained.has(one))
    .sort((a, b) => rank(a) - rank(b))
    .map((cause): ProblemGroup => {
      const consequences = effectsOf.get(problemKey(cause)) ?? [];
      const effects = consequences.filter((one) => listed.has(one)).sort(errorsFirst);
      const severity = effects[0]?.severity === 'error' ? 'error' : cause.severity;
      const title = causeTitle(cause, consequences);
      return { cause, title, effects, severity, ways: waysOf(cause, effects) };
    });
}

/** Fixing the cause resolves its effects, so they contribute only commands that help in the meantime. */
function waysOf(cause: Problem, effects: readonly Problem[]): Way[] {
  if (isFailingOver(cause) && !cause.outage?.needsAction) return [...(cause.ways ?? [])];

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
