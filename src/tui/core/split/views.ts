/** The views of the pane: which ones each kind of row has, and which one comes first. */
import type { ViewKind } from '../../../api/views/view-shapes.ts';
import { whyText } from '../details/describe-page.ts';
import { eventLines } from '../details/event-lines.ts';
import { eventsOf, gap } from '../details/lines.ts';
import { eventsWant } from '../details/subject-feeds.ts';
import { reasonOf } from '../lists/view-state.ts';
import { subjectName, type Target } from '../subject.ts';
import type { TextSpec } from '../text-page.ts';
import { cellsPart } from './cells-part.ts';
import { instancesPart } from './instances-part.ts';
import { latestPart } from './latest-part.ts';
import { logPart } from './log-part.ts';
import { networkPart } from './network-part.ts';
import type { Part } from './part.ts';
import { reasonPart } from './reason-part.ts';
import { textPart } from './text-part.ts';
import { usagePart } from './usage-part.ts';

export type PanedKind = Extract<ViewKind, 'lrps' | 'instances' | 'tasks' | 'cells'>;
export type PaneView = 'logs' | 'why' | 'usage' | 'instances';

/** Tab goes through them in this order. */
export const viewsOf: Readonly<Record<PanedKind, readonly [PaneView, ...PaneView[]]>> = {
  lrps: ['logs', 'why', 'usage', 'instances'],
  instances: ['logs', 'why', 'usage'],
  tasks: ['logs', 'why', 'usage'],
  cells: ['instances', 'why', 'usage'],
};

export const isPaned = (kind: ViewKind): kind is PanedKind => Object.hasOwn(viewsOf, kind);

/** Something that has never run has no output. Then the view `why` comes first. */
export function firstView(kind: PanedKind, { values }: Target): PaneView {
  const [first] = viewsOf[kind];
  return first === 'logs' && isWaiting(values) ? 'why' : first;
}

function isWaiting({ state, running, claimed, crashed, desired }: Target['values']): boolean {
  if (state === 'UNPLACED' || state === 'PENDING') return true;
  return Number(desired ?? 0) > 0 && running === 0 && claimed === 0 && crashed === 0;
}

/** Beside the list: the cells, and the latest events. */
export const clusterParts = (kind: PanedKind): readonly Part[] =>
  kind === 'cells' ? [latestPart()] : [cellsPart, latestPart()];

/**
 * Beside the pane: what the pane itself does not show. For a row with a problem, that is the reasons; for others, their
 * metrics.
 */
export function cornerParts(view: PaneView, target: Target): readonly Part[] {
  const { subject, values } = target;
  if (isWell(values)) {
    const latest = latestPart(subjectName(subject));
    const network = networkPart(target);
    return [...(view === 'usage' ? [] : [usagePart(target)]), ...(network ? [network] : []), latest];
  }
  const hasInstances = subject.kind === 'lrp' || subject.kind === 'cell';
  return [
    ...(hasInstances && view !== 'instances' ? [instancesPart(target)] : []),
    ...(view === 'why' || subject.kind === 'cell' ? [] : [reasonPart(target)]),
  ];
}

const isWell = ({ health, state }: Target['values']): boolean =>
  health === 'ok' || ((health ?? null) === null && ['ok', 'RUNNING', 'ready'].includes(String(state)));

export function partOf(view: PaneView, target: Target): Part {
  switch (view) {
    case 'logs':
      return logPart(target);
    case 'why':
      return textPart({
        ...(isLost(target) ? lostCellText(target) : whyText(target.subject)),
        indent: 1,
        more: 'W',
      });
    case 'usage':
      return usagePart(target);
    case 'instances':
      return instancesPart(target);
  }
}

/** A lost cell cannot answer questions any more. */
const isLost = ({ subject, values }: Target): boolean =>
  subject.kind === 'cell' && values['state'] === 'lost';

function lostCellText({ subject, values }: Target): Pick<TextSpec, 'wants' | 'lines'> {
  const name = subjectName(subject);
  return {
    wants: [eventsWant(subject)],
    lines: (facts, context) => [
      { text: `${name}: ${reasonOf('cells', { key: name, values }, context.now)}`, role: 'strong' },
      gap,
      ...eventLines(eventsOf(facts), context, name),
    ],
  };
}
