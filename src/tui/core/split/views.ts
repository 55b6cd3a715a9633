/** Defines the pane views for each kind of row, and the default view. */

import { isHostMissing } from '../../../model/display-state.ts';
import { type PageKind, subjectName, type Target } from '../actions/subject.ts';
import { eventsOf, gap } from '../answer-lines.ts';
import { eventLines } from '../event-lines.ts';
import { reasonOf } from '../lists/view-state.ts';
import type { Row } from '../page.ts';
import type { Resource, ResourceKind } from '../resource.ts';
import { reasonText } from '../resources/reasons.ts';
import { eventsWant } from '../subject-feeds.ts';
import type { TextSpec } from '../text-page.ts';
import { cellsPart } from './cells-part.ts';
import { chartPart } from './chart-part.ts';
import { instancesPart } from './instances-part.ts';
import { latestPart } from './latest-part.ts';
import { fitsPane, logPart } from './log-part.ts';
import { networkPart } from './network-part.ts';
import type { Part } from './part.ts';
import { reasonPart } from './reason-part.ts';
import { requestsPart } from './requests-part.ts';
import { textPart } from './text-part.ts';
import { usagePart } from './usage-part.ts';

export type PaneView = 'logs' | 'why' | 'usage' | 'instances' | 'chart' | 'details';

/** Tab goes through them in this order. */
const resourceViews: Readonly<Record<ResourceKind, readonly PaneView[]>> = {
  application: ['logs', 'why'],
  service: ['logs', 'why', 'usage', 'instances', 'chart'],
  sidecar: ['logs', 'why'],
  instance: ['logs', 'why', 'usage', 'chart'],
  task: ['logs', 'why', 'usage', 'chart'],
  host: ['instances', 'why', 'usage', 'chart'],
  volume: ['chart', 'logs'],
  route: ['why', 'chart', 'logs'],
  schedule: ['logs'],
};

const pastViews: readonly PaneView[] = ['logs', 'why', 'chart'];

/** Returns a row's views. For a past time, only views that support it are included. */
export function viewsOf({ resource, details }: Row, at: number | undefined): readonly PaneView[] {
  if (resource === undefined) return ['details'];
  const own = resourceViews[resource.kind];
  if (at !== undefined) return pastViews.filter((view) => view === 'why' || own.includes(view));
  return details ? ['details', ...own] : own;
}

/** Returns the default view. A workload that has never run has no logs, so it starts with `why`. */
export function firstView(row: Row, at: number | undefined): PaneView {
  const [first = 'details'] = viewsOf(row, at);
  const hasNoOutput = isWaiting(row.values) || (row.resource !== undefined && !fitsPane(row.resource));
  return first === 'logs' && at === undefined && hasNoOutput ? 'why' : first;
}

function isWaiting({ state, running, claimed, crashed, desired }: Target['values']): boolean {
  if (state === 'UNPLACED' || state === 'PENDING') return true;
  return Number(desired ?? 0) > 0 && running === 0 && claimed === 0 && crashed === 0;
}

/** Beside the list: the cells, and the requests or the latest events. */
export const clusterParts = (kind: PageKind): readonly Part[] =>
  kind === 'cells' ? [latestPart()] : [cellsPart, kind === 'apps' ? requestsPart : latestPart()];

/**
 * The parts beside the pane, which complement its view: the reasons for an unhealthy row, or metrics for a healthy one.
 */
export function cornerParts(
  view: PaneView,
  { resource: target }: Row,
  at: number | undefined,
): readonly Part[] {
  if (target === undefined) return [];
  if (at !== undefined || !('subject' in target))
    return [(view !== 'chart' && chartPart(target, at)) || latestPart()];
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

export function partOf(view: PaneView, { resource, details }: Row, at: number | undefined): Part {
  const own = resource && resourcePart(view, resource, at);
  return own ?? textPart({ wants: [], lines: () => details?.() ?? [], indent: 1, more: '{' });
}

function resourcePart(view: PaneView, resource: Resource, at: number | undefined): Part | undefined {
  switch (view) {
    case 'logs':
      return logPart(resource, { at });
    case 'why': {
      const isAway = at === undefined && 'subject' in resource && isLost(resource);
      return textPart({
        ...(isAway ? lostCellText(resource) : reasonText(resource, at)),
        indent: 1,
        more: 'W',
      });
    }
    case 'chart':
      return chartPart(resource, at);
    case 'usage':
      return 'subject' in resource ? usagePart(resource) : undefined;
    case 'instances':
      return 'subject' in resource ? instancesPart(resource) : undefined;
    case 'details':
      return undefined;
  }
}

/** A lost cell cannot be queried. */
const isLost = ({ subject, values }: Target): boolean =>
  subject.kind === 'cell' && isHostMissing(values['state']);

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
