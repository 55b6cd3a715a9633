/** The text of the update page: progress, changes, and old and new instances side by side. */

import type { RolloutView } from '../../../api/updates/rollout-routes.ts';
import type { Severity } from '../../../api/views/view-columns.ts';
import type { ViewRow } from '../../../api/views/view-shapes.ts';
import type { Millis } from '../../../model/ids.ts';
import { personOf } from '../../../wording/status/event-text.ts';
import { differencesOf } from '../../../wording/updates/definition-diff.ts';
import { waitsToStart } from '../../../wording/workloads/row-health.ts';
import { instanceNamed } from '../actions/subject.ts';
import { gap, problemLines } from '../answer-lines.ts';
import { formatClock, formatValue } from '../columns-format.ts';
import type { Facts } from '../facts.ts';
import { reasonOf, severityOf } from '../lists/view-state.ts';
import type { PageContext } from '../page.ts';
import { fit, widthOf } from '../screen/text.ts';
import type { Role } from '../screen/theme.ts';
import type { TextLine } from '../text-line.ts';
import { differenceLines, type Sides, sideLine, sidesOf, signColumns, titleLine } from './side-by-side.ts';
import { type UpdateFacts, updateFacts } from './update-facts.ts';

export function updateLines(guid: string, facts: Facts, context: PageContext): readonly TextLine[] {
  const known = updateFacts(facts);
  const problems = problemLines(facts);
  if (facts.answers['lrp'] === undefined) return problems;
  return [...problems, ...headLines(guid, known, context), ...tableOf(known, context)];
}

function headLines(guid: string, { rollout, after }: UpdateFacts, context: PageContext): readonly TextLine[] {
  if (rollout === undefined) return lastResult(guid, after?.failed?.text, context);
  const { by, at, kind, from, to } = rollout;
  const what = to === undefined ? kind : `version ${from} to ${to}`;
  const who = `by ${personOf(by)}, ${formatClock(at, context.settings.times)}`;
  const { text, role } = stateOf(rollout, context);
  return [
    { text: `${guid}  ${what}   ${countText(rollout)}   ${who}`, role: 'title' },
    ...(text === '' ? [] : [{ text, role }]),
    gap,
  ];
}

function countText({ done, of, phase, kind, problem, to }: RolloutView): string {
  const wasUndone = phase === 'ended' && problem !== undefined && to !== undefined;
  return `${done} of ${of} ${phase === 'returning' || wasUndone || kind === 'rollback' ? 'rolled back' : 'updated'}`;
}

/** The server forgets an update some minutes after its end. The UI still knows the result if it saw the end. */
function lastResult(guid: string, failed: string | undefined, context: PageContext): readonly TextLine[] {
  const last = context.ended?.findLast(({ name }) => name === guid);
  const result =
    last === undefined
      ? 'No update is in progress'
      : `The last update replaced ${last.done} of ${last.of} instances`;
  const problem = failed ?? last?.problem;
  return [
    { text: `${guid}  ${result}`, role: 'title' },
    ...(problem === undefined ? [] : [{ text: problem, role: 'bad' as const }]),
    gap,
  ];
}

interface State {
  readonly text: string;
  readonly role: Role;
}

function stateOf(rollout: RolloutView, { settings }: PageContext): State {
  const { phase, from, to, before, problem, until, endedAt = 0 } = rollout;
  const why = problem === undefined ? '' : `: ${problem.text}`;
  switch (phase) {
    case 'preparing':
      return {
        text: `Running pre-update task ${before}. No instances are replaced until it succeeds`,
        role: 'text',
      };
    case 'canary':
      return { text: `The update is awaiting your approval${why}`, role: 'warn' };
    case 'paused':
      return { text: `Paused: no more instances will be replaced${why}`, role: 'warn' };
    case 'watching':
      return {
        text: `All instances are updated. Monitoring them${until === undefined ? '' : ` until ${formatClock(until, settings.times)}`}`,
        role: 'text',
      };
    case 'returning':
      return { text: `Rolling back to version ${from}${why}`, role: 'warn' };
    case 'ended': {
      const ended = `Finished at ${formatClock(endedAt, settings.times)}`;
      if (problem === undefined) return { text: ended, role: 'ok' };
      return {
        text: to === undefined ? ended + why : `${ended}, rolled back to version ${from}${why}`,
        role: 'bad',
      };
    }
    default:
      if (to === undefined) return { text: why.slice(2), role: 'bad' };
      return { text: `A failure rolls back to version ${from}, unless data may have changed`, role: 'text' };
  }
}

/** The instances of one index. */
interface Pair {
  readonly index: number;
  readonly old: readonly ViewRow[];
  readonly fresh: readonly ViewRow[];
  readonly rank: number;
}

function tableOf(known: UpdateFacts, context: PageContext): readonly TextLine[] {
  const { before, after, rows } = known;
  if (after === undefined) return [];
  const pairs = pairsOf(known);
  const differences = before === undefined ? [] : differencesOf(before, after);
  const names = [...differences.map(({ field }) => field), ...pairs.map(({ index }) => `/${index}`)];
  const sides = sidesOf(context.size.columns, names);
  const titles = [before ?? after, before && after].map((each) => each && `VERSION ${each.number}`);
  const layout = { sides, cells: cellColumns(rows, sides), context };
  return [
    titleLine(titles[0] ?? '', titles[1] ?? '', sides),
    ...differenceLines(differences, sides),
    ...(pairs.length === 0 ? [] : [gap, figureTitles(layout, pairs)]),
    ...pairs.flatMap((pair) => pairLines(pair, layout)),
  ];
}

function pairsOf({ rollout, before, after, rows }: UpdateFacts): readonly Pair[] {
  const isReturning = rollout?.phase === 'returning';
  const isNew = ({ values }: ViewRow, isReplaced: boolean): boolean => {
    // A restart has only one definition, so all instances go in the first column.
    if (before === undefined) return false;
    // Until a replacement is placed, its record has the previous instance's definition number.
    if (values['cell'] === '' && isReplaced) return !isReturning;
    return values['definition'] === after?.number;
  };
  const byIndex = Map.groupBy(rows, ({ key }) => instanceNamed(key)?.index ?? 0);
  const pairs = [...byIndex].map(([index, all]): Pair => {
    const isReplaced = rollout?.turns.includes(index) === true || all.some(isLeaving);
    const fresh = all.filter((row) => isNew(row, isReplaced));
    const old = all.filter((row) => !fresh.includes(row));
    return { index, old, fresh, rank: Math.min(...all.map((row) => rankOf(row, isReplaced))) };
  });
  return pairs.sort((a, b) => a.rank - b.rank || a.index - b.index);
}

/** Failed instances come first, then those with warnings, then those being replaced. */
function rankOf(row: ViewRow, isReplaced: boolean): number {
  const severity = healthOf(row);
  return severity === 'bad' ? 0 : severity === 'warn' ? 1 : isReplaced ? 2 : 3;
}

/** True for an old instance that is being replaced but is still serving. */
const isLeaving = ({ values }: ViewRow): boolean => values['state'] === 'EVACUATING';

const healthOf = (row: ViewRow): Severity | undefined =>
  isLeaving(row) ? 'ok' : severityOf('instances', row);

interface Layout {
  readonly sides: Sides;
  /** Width of the cell name column. */
  readonly cells: number;
  readonly context: PageContext;
}

const metricColumns = 12;

function cellColumns(rows: readonly ViewRow[], { side }: Sides): number {
  const widest = Math.max(4, ...rows.map(({ values }) => widthOf(String(values['cell'] ?? ''))));
  return Math.max(4, Math.min(widest, side - signColumns - metricColumns - 1));
}

function figureTitles({ sides, cells }: Layout, pairs: readonly Pair[]): TextLine {
  const title = `${' '.repeat(signColumns)}${fit('CELL', cells)}  CPU%   MEM`;
  const has = (side: 'old' | 'fresh'): string => (pairs.some((pair) => pair[side].length > 0) ? title : '');
  return { text: sideLine('INSTANCE', has('old'), has('fresh'), sides), role: 'header', table: true };
}

function pairLines({ index, old, fresh }: Pair, layout: Layout): readonly TextLine[] {
  const { sides } = layout;
  return Array.from({ length: Math.max(old.length, fresh.length) }, (_, at) => at).flatMap(
    (at): TextLine[] => {
      const [left, right] = [old[at], fresh[at]];
      const signs = [...signOf(left, sides.names), ...signOf(right, sides.names + sides.side)];
      const below = wholeReason(right, layout);
      const beside = textOf(right, layout, below.length === 0);
      const text = sideLine(at === 0 ? `/${index}` : '', textOf(left, layout), beside, sides);
      return [{ text, table: true, signs }, ...below];
    },
  );
}

/** On a narrow screen, an unhealthy new instance's reason goes on separate lines. */
function wholeReason(row: ViewRow | undefined, layout: Layout): readonly TextLine[] {
  if (row === undefined || healthOf(row) === 'ok') return [];
  const { sides, context } = layout;
  const isCut = widthOf(textOf(row, layout)) > context.size.columns - 2 - sides.names - sides.side;
  return isCut ? [{ text: `   ${reasonText(row, context.now)}`, role: 'hint' }] : [];
}

function signOf(row: ViewRow | undefined, at: number): NonNullable<TextLine['signs']> {
  const severity = row === undefined ? undefined : healthOf(row);
  return severity === undefined ? [] : [{ at, severity }];
}

function reasonText(row: ViewRow, now: Millis): string {
  if (isLeaving(row)) return 'still serving';
  return row.values['state'] === 'UNCLAIMED' ? waitsToStart : reasonOf('instances', row, now);
}

/** Formats an instance's cell and metrics. A reason, if there is one, replaces the metrics. */
function textOf(row: ViewRow | undefined, { cells, context }: Layout, withReason = true): string {
  if (row === undefined) return '';
  const { values } = row;
  const time = { now: context.now, times: context.settings.times };
  const reason = withReason ? reasonText(row, context.now) : '';
  const metrics = `${formatValue(values['cpu'], 'percent', time).padStart(4)}${formatValue(values['memoryUsedMb'], 'mb', time).padStart(6)}`;
  const cell = fit(String(values['cell'] ?? ''), cells);
  return `${' '.repeat(signColumns)}${cell}  ${reason === '' ? metrics : reason}`;
}
