/**
 * A one-screen cluster overview: problems, totals by state, leader, fault tolerance and recent events. It only requests
 * totals, so it costs the same for 5 instances as for 250,000.
 */
import { survivesText } from '../../../wording/status/status-text.ts';
import type { ActionId } from '../actions/actions.ts';
import { eventsOf } from '../answer-lines.ts';
import { noFacts, viewOf } from '../facts.ts';
import { opens } from '../keys.ts';
import { type Page, type PageContext, type PageEvent, type Turn, viewWant } from '../page.ts';
import type { PageFactories } from '../pages.ts';
import { noRates } from './pulse-rates.ts';
import { drawPulses } from './pulses-draw.ts';
import { type PulsesState, partsOf, problemsOf, pulseKinds, pulsesWithData } from './pulses-model.ts';

export function pulsesPage(pages: PageFactories): Page {
  return pageOf({ pages, facts: noFacts, rates: noRates, focus: 'instances' });
}

function pageOf(state: PulsesState): Page {
  return {
    kind: 'pulses',
    crumb: 'pulses',
    title: 'pulses',
    filter: '',
    noFilter: 'press Enter to open a list, then filter it',
    typing: false,
    ownKeys: [['!', 'problems and fixes']],
    wants: [...pulseKinds.map((kind) => viewWant(kind, { kind }, 1)), { kind: 'events', id: 'events' }],
    actions: () => ['up', 'down', 'left', 'right'],
    keys: {
      enter: opens(() => state.pages.list({ kind: state.focus })),
      events: opens(() => state.pages.events()),
    },
    on: (event) => turnOf(state, event),
    draw: (canvas, context) => drawPulses(state, canvas, context),
    command: () => 'skep status',
    lines: (context) => linesOf(state, context),
  };
}

const steps: Partial<Record<ActionId, number>> = { up: -1, left: -1, down: 1, right: 1 };

function turnOf(state: PulsesState, event: PageEvent): Turn {
  if (event.kind === 'data') return { page: pageOf(pulsesWithData(state, event.want, event.data)) };
  if (event.kind !== 'action') return { page: pageOf(state) };
  const at = (pulseKinds.indexOf(state.focus) + (steps[event.action] ?? 0)) % pulseKinds.length;
  const page = pageOf({ ...state, focus: pulseKinds.at(at) ?? state.focus });
  return { page, effects: event.action === 'escape' ? [{ do: 'back' }] : [] };
}

function linesOf(state: PulsesState, context: PageContext): readonly string[] {
  const { status } = context;
  return [
    ...problemsOf(state, context).map((text) => `problem: ${text}`),
    ...pulseKinds.map((kind) => {
      const totals = viewOf(state.facts, kind);
      if (totals === undefined) return `${kind}: no data yet`;
      const parts = partsOf(kind, totals).map(({ count, state: name }) => `${count} ${name}`);
      return `${kind}: ${totals.total}${parts.length === 0 ? '' : ` (${parts.join(', ')})`}`;
    }),
    ...(status === undefined ? [] : [`leader: ${status.leader?.server ?? 'none'}`]),
    ...(status?.survives === undefined
      ? []
      : [`tolerance: ${survivesText(status.survives, status.servers)}`]),
    ...eventsOf(state.facts)
      .toReversed()
      .map(({ type, subject, message }) => `${type} ${subject}: ${message}`),
  ];
}
