/** What the pulses page knows, and how new data changes it. */
import { type Severity, stateSeverity } from '../../../api/views/view-columns.ts';
import type { ViewKind } from '../../../api/views/view-shapes.ts';
import type { Data, PageContext } from '../page.ts';
import type { PageFactories } from '../pages.ts';
import { type ListedEvent, newEvents, withEvents } from './event-lines.ts';
import { type RateCounts, withRates } from './pulse-rates.ts';

export const pulseKinds = ['cells', 'lrps', 'instances', 'tasks'] as const satisfies readonly ViewKind[];
export type PulseKind = (typeof pulseKinds)[number];

export interface Totals {
  readonly total: number;
  readonly counts: Readonly<Record<string, number>>;
}

export interface PulsesState {
  readonly pages: PageFactories;
  readonly totals: Readonly<Partial<Record<PulseKind, Totals>>>;
  readonly rates: RateCounts;
  /** The oldest event comes first. */
  readonly events: readonly ListedEvent[];
  readonly focus: PulseKind;
  /** Why each feed has broken, by its id; '' when it works. */
  readonly problems: Readonly<Record<string, string>>;
}

/** More than the highest screen shows. Also more than a feed sends a second time after it has started again. */
const eventsMax = 200;

export function pulsesWithData(state: PulsesState, want: string, data: Data): PulsesState {
  if (data.kind === 'broken')
    return { ...state, problems: { ...state.problems, [want]: data.error.message } };
  const next = { ...state, problems: { ...state.problems, [want]: '' } };
  if (data.kind === 'events') {
    const fresh = newEvents(state.events, data.events);
    return {
      ...next,
      rates: withRates(state.rates, fresh),
      events: withEvents(state.events, fresh, eventsMax),
    };
  }
  const kind = pulseKinds.find((each) => each === want);
  if (data.kind !== 'view' || data.message.type !== 'rows' || kind === undefined) return state;
  const { total, counts } = data.message;
  return { ...next, totals: { ...state.totals, [kind]: { total, counts } } };
}

/** First the broken feeds, then the problems that the cluster reports, with the LRPs that are down. */
export function problemsOf({ problems }: PulsesState, { status }: PageContext): readonly string[] {
  const broken = new Set(Object.values(problems).filter((text) => text !== ''));
  // The problems of an older server do not name them.
  const items = status?.problemList === undefined ? (status?.verdict?.items ?? []) : [];
  const down = items.filter(({ level, list }) => level === 'bad' && list === 'lrps');
  return [...broken, ...down.map(({ text }) => `${text}; :lrps says why`), ...(status?.problems ?? [])];
}

const order: readonly Severity[] = ['bad', 'warn', 'ok', 'idle'];

export interface Part {
  readonly state: string;
  readonly count: number;
  readonly severity: Severity;
}

/** The states that occur. What somebody must look at comes first. */
export function partsOf(kind: PulseKind, { counts }: Totals): readonly Part[] {
  return Object.entries(counts)
    .filter(([, count]) => count > 0)
    .map(([state, count]) => ({ state, count, severity: stateSeverity[kind][state] ?? 'warn' }))
    .sort((a, b) => order.indexOf(a.severity) - order.indexOf(b.severity) || b.count - a.count);
}
