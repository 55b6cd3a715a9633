/**
 * The progress of a drain: a bar, then a line for each instance that is still there. Those that are stuck come first.
 */

import type { DrainRow, DrainView } from '../../../api/cells/cell-shapes.ts';
import { grouped } from '../../../base/core/text.ts';
import { roughSpan } from '../../../base/core/words.ts';
import type { CellId } from '../../../model/ids.ts';
import { instanceName } from '../../../model/instance-name.ts';
import { answerOf, gap, problemLines, tableLines, timeText } from '../answer-lines.ts';
import { type Page, type PageContext, poll, type Want } from '../page.ts';
import type { PageFactories } from '../pages.ts';
import type { Role } from '../screen/theme.ts';
import type { TextLine } from '../text-line.ts';
import { textPage } from '../text-page.ts';

const everyMs = 1_000;
const barColumns = 40;

export const drainWant = (cell: string): Want =>
  poll('drain', 'getDrain', { params: { id: cell as CellId } }, everyMs);

export function drainPage(cell: string, pages: PageFactories): Page {
  return textPage({
    kind: 'drain',
    crumb: `drain(${cell})`,
    title: `drain of ${cell}`,
    wants: [drainWant(cell)],
    lines: (facts, context) => {
      const view = answerOf(facts, 'drain', 'getDrain');
      return [...problemLines(facts), ...(view === undefined ? [] : drainLines(view, context))];
    },
    command: () => `skep host drain --watch ${cell}`,
    more: {
      uncordon: () => [
        {
          do: 'dialog',
          dialog: pages.uncordonDialog([
            { subject: { kind: 'cell', id: cell }, values: { state: 'draining' } },
          ]),
        },
      ],
    },
  });
}

/** Counts drained and total instances. A cell that had none is treated as complete. */
export function progressOf({ left, instances, done }: DrainView): {
  readonly gone: number;
  readonly of: number;
  readonly part: number;
} {
  const remaining = left.ordinary + left.evacuating + left.suspect;
  const of = Math.max(instances ?? remaining, remaining);
  const gone = of - remaining;
  return { gone, of, part: done || of === 0 ? 1 : gone / of };
}

/** The text beside the bar: `22 of 31 drained, about 4m to go`. */
export function progressText(view: DrainView): string {
  const { gone, of } = progressOf(view);
  if (view.moves !== undefined) return 'moving volumes first';
  if (view.done) return 'drained: you can power off the host';
  const more = view.remainingMs === undefined ? '' : `, about ${roughSpan(view.remainingMs)} to go`;
  return `${grouped(gone)} of ${grouped(of)} drained${more}`;
}

function drainLines(view: DrainView, context: PageContext): readonly TextLine[] {
  const { left, spec, rows, present, done } = view;
  const drain = spec?.drain;
  if (spec?.pendingDrain !== undefined) return moveLines(view, spec.pendingDrain.failure);
  if (drain === undefined) return [{ text: 'this host is not being drained', role: 'ok' }];
  const full = Math.floor(progressOf(view).part * barColumns);
  const waiting = left.ordinary + left.evacuating + left.suspect;
  return [
    {
      text: `[${'#'.repeat(full)}${'.'.repeat(barColumns - full)}] ${progressText(view)}`,
      role: done ? 'ok' : 'strong',
    },
    ...(present
      ? []
      : [{ text: 'the host is down, so the state of its workloads is unknown', role: 'bad' as const }]),
    gap,
    { key: 'requested', text: `${timeText(drain.at, context)} by ${drain.by}` },
    ...(drain.reason === '' ? [] : [{ key: 'reason', text: drain.reason }]),
    ...(done ? [] : [{ key: 'deadline', text: deadlineText(drain, context.now) }]),
    ...(drain.maxParallel === undefined
      ? []
      : [{ key: 'at a time', text: `${drain.maxParallel} instances` }]),
    ...(left.tasks === 0
      ? []
      : [{ key: 'tasks', text: `${left.tasks} still running`, role: 'warn' as const }]),
    ...(rows.length === 0 ? [] : [gap, ...rowLines(rows)]),
    ...(waiting > rows.length && rows.length > 0
      ? [{ text: `and ${grouped(waiting - rows.length)} more`, role: 'dim' as const }]
      : []),
  ];
}

function moveLines({ moves = [] }: DrainView, failure: string | undefined): readonly TextLine[] {
  return [
    failure === undefined
      ? { text: 'the drain starts once these volumes have moved', role: 'strong' }
      : { text: `the host was not drained: ${failure}`, role: 'bad' },
    ...moves.flatMap(({ volumes, to, text }): TextLine[] => [
      gap,
      { text: `${volumes.join(', ')} to ${to}` },
      { text: `  ${text}`, role: 'dim' },
    ]),
  ];
}

function deadlineText(
  { deadlineAt, force }: { readonly deadlineAt?: number | undefined; readonly force: boolean },
  now: number,
): string {
  if (force) return 'none: everything stops immediately';
  if (deadlineAt === undefined) return 'none: waits indefinitely';
  if (deadlineAt <= now) return `passed ${roughSpan(now - deadlineAt)} ago: stopping remaining workloads`;
  return `in ${roughSpan(deadlineAt - now)}; remaining workloads are then stopped`;
}

/** States that need attention come first, then the rest by progress. */
const order: readonly DrainRow['state'][] = [
  'crashed',
  'waiting',
  'not ready',
  'starting',
  'healthy',
  'stopping',
  'queued',
];

const roles: Readonly<Record<DrainRow['state'], Role>> = {
  crashed: 'bad',
  waiting: 'bad',
  'not ready': 'warn',
  starting: 'text',
  healthy: 'ok',
  stopping: 'ok',
  queued: 'dim',
};

/** One row per instance, with the reason below it if it is stuck. */
function rowLines(rows: readonly DrainRow[]): readonly TextLine[] {
  const sorted = [...rows].sort((a, b) => order.indexOf(a.state) - order.indexOf(b.state));
  const [titles, ...lines] = tableLines<DrainRow>(
    [
      { title: 'INSTANCE', cell: ({ guid, index }) => instanceName(guid, index) },
      { title: 'STATE', cell: ({ state }) => state },
      { title: 'REPLACEMENT', cell: ({ to }) => (to === undefined ? '' : `on ${to}`) },
    ],
    sorted,
    ({ state }) => roles[state],
  );
  const rest = lines.flatMap((line, at): readonly TextLine[] => {
    const why = sorted[at]?.why;
    return why === undefined ? [line] : [line, { text: `  ${why}`, role: 'hint' }];
  });
  return titles === undefined ? [] : [titles, ...rest];
}

/** The text beside an instance on the cell page: `starting on host-02`. */
export function drainRowText({ state, to, why }: DrainRow): string {
  const where = to === undefined ? '' : ` on ${to}`;
  return `${state}${where}${why === undefined ? '' : `: ${why}`}`;
}
