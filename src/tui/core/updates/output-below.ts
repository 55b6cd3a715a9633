/**
 * Below the text of an update, where the screen has room: the newest output of the new instances, because it says why an
 * update fails.
 */

import type { DrawContext, Page, PageContext, PageEvent, Turn } from '../page.ts';
import type { Canvas } from '../screen/frame.ts';
import { logPart } from '../split/log-part.ts';
import { factsUnder, noFacts, type Part } from '../split/part.ts';
import { type Facts, factsWith } from '../text-page.ts';
import { thingOf } from '../things/thing.ts';

/** A page with fewer rows shows only the text. */
const fromRows = 27;
/** The text gets at most this part of the page. */
const textShare = 0.6;

interface Spec {
  readonly guid: string;
  /** The definition whose instances are shown, from what the page knows. Undefined: there are none. */
  definitionOf(facts: Facts): number | undefined;
}

interface State {
  /** The page with the text. */
  readonly text: Page;
  /** What the text is made of. */
  readonly facts: Facts;
  /** Undefined: there is no room, or nothing to show. */
  readonly definition: number | undefined;
  /** The output of its instances. */
  readonly output: Facts;
}

export function withOutputBelow(text: Page, guid: string, definitionOf: Spec['definitionOf']): Page {
  return pageOf({ guid, definitionOf }, { text, facts: noFacts, definition: undefined, output: noFacts });
}

const output = 'output ';
/** Each definition has its own id, so that late lines of another one are not taken for its own. */
const scopeOf = (definition: number | undefined): string => `${output}${definition ?? ''} `;

const partOf = ({ guid }: Spec, definition: number): Part =>
  logPart(thingOf({ kind: 'lrp', guid }), { definition });

function pageOf(spec: Spec, state: State): Page {
  const { text, definition } = state;
  const wants = definition === undefined ? [] : partOf(spec, definition).wants;
  return {
    ...text,
    wants: [...text.wants, ...wants.map((want) => ({ ...want, id: scopeOf(definition) + want.id }))],
    on: (event, context) => turnOf(spec, state, event, context),
    draw: (canvas, context) => drawBoth(spec, state, canvas, context),
  };
}

function turnOf(spec: Spec, state: State, event: PageEvent, context: PageContext): Turn {
  if (event.kind === 'data' && event.want.startsWith(output)) {
    const isOurs = event.want.startsWith(scopeOf(state.definition));
    const next = isOurs ? factsWith(state.output, event.want, event.data) : state.output;
    return { page: pageOf(spec, { ...state, output: next }) };
  }
  const facts = event.kind === 'data' ? factsWith(state.facts, event.want, event.data) : state.facts;
  const definition = context.size.rows < fromRows ? undefined : spec.definitionOf(facts);
  const size = definition === undefined ? context.size : textSize(state.text, context);
  const { page: text, effects } = state.text.on(event, { ...context, size });
  const kept = definition === state.definition ? state.output : noFacts;
  return { page: pageOf(spec, { text, facts, definition, output: kept }), effects };
}

function textSize(text: Page, context: PageContext): PageContext['size'] {
  const { columns, rows } = context.size;
  return { columns, rows: Math.min(text.lines(context).length + 1, Math.floor(rows * textShare)) };
}

function drawBoth(spec: Spec, state: State, canvas: Canvas, context: DrawContext): void {
  const { text, definition } = state;
  if (definition === undefined) return text.draw(canvas, context);
  const { columns } = canvas;
  const { theme } = context;
  const { rows } = textSize(text, { ...context, size: canvas });
  const upper = canvas.within({ x: 0, y: 0, columns, rows });
  text.draw(upper, { ...context, size: upper });
  canvas.fill({ x: 0, y: rows, columns, rows: 1 }, theme.glyphs.horizontal, theme.attr('border'));
  canvas.text(2, rows, ` output of definition ${definition} `, theme.attr('title'));
  const lower = canvas.within({ x: 0, y: rows + 1, columns, rows: canvas.rows - rows - 1 });
  partOf(spec, definition).draw(lower, factsUnder(state.output, scopeOf(definition), ''), context);
}
