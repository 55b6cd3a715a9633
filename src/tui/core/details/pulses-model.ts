/** The state of the pulses page, and how incoming data updates it. */
import { type Severity, stateSeverity } from '../../../api/views/view-columns.ts';
import type { ViewKind } from '../../../api/views/view-shapes.ts';
import { eventsOf, problemLines } from '../answer-lines.ts';
import { newEvents } from '../event-lines.ts';
import { type Facts, factsWith, type viewOf } from '../facts.ts';
import type { Data, PageContext } from '../page.ts';
import type { PageFactories } from '../pages.ts';
import { type RateCounts, withRates } from './pulse-rates.ts';

export const pulseKinds = ['cells', 'lrps', 'instances', 'tasks'] as const satisfies readonly ViewKind[];
export type PulseKind = (typeof pulseKinds)[number];

export type Totals = Pick<NonNullable<ReturnType<typeof viewOf>>, 'total' | 'counts'>;

export interface PulsesState {
  readonly pages: PageFactories;
  readonly facts: Facts;
  readonly rates: RateCounts;
  readonly focus: PulseKind;
}

export function pulsesWithData(state: PulsesState, want: string, data: Data): PulsesState {
  const { facts, rates } = state;
  const counted = data.kind === 'events' ? withRates(rates, newEvents(eventsOf(facts), data.events)) : rates;
  return { ...state, facts: factsWith(facts, want, data), rates: counted };
}

/** Lists feed errors first, then cluster problems, including LRPs that are down. */
export function problemsOf({ facts }: PulsesState, { status }: PageContext): readonly string[] {
  const broken = problemLines(facts).map(({ text }) => text);
  return [...broken, ...(status?.problems ?? [])];
}

const order: readonly Severity[] = ['bad', 'warn', 'ok', 'idle'];

export interface Part {
  readonly state: string;
  readonly count: number;
  readonly severity: Severity;
}

/** Returns the states with a nonzero count, most severe first. */
export function partsOf(kind: PulseKind, { counts }: Totals): readonly Part[] {
  return Object.entries(counts)
    .filter(([, count]) => count > 0)
    .map(([state, count]) => ({ state, count, severity: stateSeverity[kind][state] ?? 'warn' }))
    .sort((a, b) => order.indexOf(a.severity) - order.indexOf(b.severity) || b.count - a.count);
}
