/** A text page that scrolls, wraps, searches and filters. Its text is regenerated whenever new data arrives. */

import { type ActionId, scrollActions } from './actions/actions.ts';
import { type PageKind } from './actions/subject.ts';
import { type Facts, factsFor, factsWith, noFacts } from './facts.ts';
import type { DrawContext, Effect, Page, PageContext, PageEvent, Turn, Want } from './page.ts';
import type { Resource } from './resource.ts';
import type { Canvas } from './screen/frame.ts';
import { clip, glyphsOf, widthOf } from './screen/text.ts';
import { type TextLine, wrapLine } from './text-line.ts';
import { waitingText } from './waiting.ts';

/** Describes a text page. `Facts` holds the latest response of each feed, by want ID. */
export interface TextSpec {
  /** Selects the page's key bindings. Defaults to `text`. */
  readonly kind?: PageKind | undefined;
  readonly crumb: string;
  readonly title: string;
  readonly wants: readonly Want[];
  /** Feeds that depend on the responses of other feeds. */
  moreWants?(facts: Facts): readonly Want[];
  resource?(facts: Facts): Resource;
  /** Builds the lines. Lines for a feed that has not responded are omitted or show a placeholder. */
  lines(facts: Facts, context: PageContext): readonly TextLine[];
  command(context: PageContext): string;
  /** Actions that only this page has, and what each one does. Their hints come first. */
  readonly more?: Readonly<Partial<Record<ActionId, PageAction>>> | undefined;
  /** Hint overrides for keys whose effect depends on the data. */
  hintWords?(facts: Facts): Page['hintWords'];
  /** The names of the page's subjects, for completion after `:`. */
  readonly names?: readonly string[] | undefined;
}

type PageAction = (facts: Facts, context: PageContext) => readonly Effect[];

interface State {
  readonly facts: Facts;
  readonly top: number;
  readonly left: number;
  readonly wrap: boolean;
  readonly filter: string;
  /** Hides non-matching lines instead of only highlighting matches. */
  readonly hides: boolean;
}

/** Width of the column with the keys. A longer key is cut. */
const keyMax = 22;

/** @param facts data carried over from the previous page */
export function textPage(spec: TextSpec, facts = noFacts): Page {
  return pageOf(spec, { facts, top: 0, left: 0, wrap: true, filter: '', hides: false });
}

function pageOf(spec: TextSpec, state: State): Page {
  return {
    kind: spec.kind ?? 'text',
    crumb: spec.crumb,
    title: spec.title,
    filter: state.filter,
    typing: false,
    // Until there is a search, the resource's key hints are more useful.
    quiet: spec.resource && state.filter === '' ? [...textActions, 'enter'] : [],
    wants: wantsOf(spec, state.facts),
    resource: spec.resource?.(state.facts),
    actions: () => [...(Object.keys(spec.more ?? {}) as ActionId[]), ...textActions],
    on: (event, context) => turnOf(spec, state, event, context),
    draw: (canvas, context) => draw(spec, state, canvas, context),
    command: (context) => spec.command(context),
    lines: (context) => spec.lines(state.facts, context).map(plain),
    hintWords: spec.hintWords?.(state.facts),
    names: () => spec.names ?? [],
  };
}

const wantsOf = (spec: TextSpec, facts: Facts): readonly Want[] => [
  ...spec.wants,
  ...(spec.moreWants?.(facts) ?? []),
];

const textActions: readonly ActionId[] = [
  'escape',
  ...scrollActions,
  'nextMatch',
  'previousMatch',
  'highlight',
  'wrap',
  'copy',
];

const plain = ({ key, text }: TextLine): string =>
  key === undefined ? text : `${`${key}:`.padEnd(keyMax)} ${text}`;

function turnOf(spec: TextSpec, state: State, event: PageEvent, context: PageContext): Turn {
  switch (event.kind) {
    case 'data': {
      const facts = factsWith(state.facts, event.want, event.data);
      return { page: pageOf(spec, { ...state, facts: factsFor(facts, wantsOf(spec, facts)) }) };
    }
    case 'filter':
      return { page: pageOf(spec, found({ ...state, filter: event.text }, spec, context, 0)) };
    case 'action':
      return acted(spec, state, event.action, context);
    case 'failed': {
      const { message: text, hint } = event.error;
      return { page: pageOf(spec, state), effects: [{ do: 'flash', level: 'error', text, hint }] };
    }
    default:
      return { page: pageOf(spec, state) };
  }
}

function acted(spec: TextSpec, state: State, action: ActionId, context: PageContext): Turn {
  const more = spec.more?.[action];
  if (more !== undefined) return { page: pageOf(spec, state), effects: more(state.facts, context) };
  const { rows } = context.size;
  const goto = (top: number): Turn => ({ page: pageOf(spec, scrolled(spec, { ...state, top }, context)) });
  const next = (change: Partial<State>): Turn => ({
    page: pageOf(spec, scrolled(spec, { ...state, ...change }, context)),
  });
  switch (action) {
    case 'escape':
      return state.filter === ''
        ? { page: pageOf(spec, state), effects: [{ do: 'back' }] }
        : next({ filter: '' });
    case 'up':
      return goto(state.top - 1);
    case 'down':
      return goto(state.top + 1);
    case 'pageUp':
      return goto(state.top - rows + 1);
    case 'pageDown':
      return goto(state.top + rows - 1);
    case 'top':
      return goto(0);
    case 'bottom':
      return goto(Number.MAX_SAFE_INTEGER);
    case 'left':
      return next({ left: Math.max(0, state.left - 8), wrap: false });
    case 'right':
      return next({ left: Math.min(state.left + 8, farthest(spec, state, context)), wrap: false });
    case 'wrap':
      return next({ wrap: !state.wrap, left: 0 });
    case 'highlight':
      return next({ hides: !state.hides, top: 0 });
    case 'nextMatch':
      return { page: pageOf(spec, found(state, spec, context, 1)) };
    case 'previousMatch':
      return { page: pageOf(spec, found(state, spec, context, -1)) };
    case 'copy':
      return {
        page: pageOf(spec, state),
        effects: [
          { do: 'copy', text: spec.lines(state.facts, context).map(plain).join('\n'), what: spec.title },
        ],
      };
    default:
      return { page: pageOf(spec, state) };
  }
}

/** The lines as they are on the screen, wrapped or not. */
function laidOut(spec: TextSpec, state: State, context: PageContext): readonly TextLine[] {
  const lines = spec
    .lines(state.facts, context)
    .filter((line) => !state.hides || matches(line, state.filter));
  return state.wrap ? lines.flatMap((line) => wrapLine(line, context.size.columns - 1, keyMax + 1)) : lines;
}

/** How far the page can scroll to the right. */
function farthest(spec: TextSpec, state: State, context: PageContext): number {
  const widest = laidOut(spec, { ...state, wrap: false }, context).reduce(
    (most, { text }) => Math.max(most, widthOf(text)),
    0,
  );
  return Math.max(0, widest - 8);
}

const matches = (line: TextLine, filter: string): boolean =>
  filter === '' || plain(line).toLowerCase().includes(filter.toLowerCase());

function scrolled(spec: TextSpec, state: State, context: PageContext): State {
  const last = Math.max(0, laidOut(spec, state, context).length - context.size.rows);
  return { ...state, top: Math.max(0, Math.min(state.top, last)) };
}

/**
 * Scrolls to the next line that matches. After the last line, it begins again at the top. `step` 0 begins with the
 * first visible line.
 */
function found(state: State, spec: TextSpec, context: PageContext, step: -1 | 0 | 1): State {
  if (state.filter === '' || state.hides) return scrolled(spec, state, context);
  const lines = laidOut(spec, state, context);
  const count = lines.length;
  for (let n = step === 0 ? 0 : 1; n <= count; n += 1) {
    const at = (state.top + (step === -1 ? -n : n) + 2 * count) % count;
    const line = lines[at];
    if (line !== undefined && matches(line, state.filter)) return { ...state, top: at };
  }
  return scrolled(spec, state, context);
}

function draw(spec: TextSpec, state: State, canvas: Canvas, context: DrawContext): void {
  const { theme } = context;
  // Compute ages using the cluster's clock.
  const lines = laidOut(spec, state, { ...context, now: context.now + context.skewMs });
  for (const [y, line] of lines.slice(state.top, state.top + canvas.rows).entries()) {
    const role = line.role ?? 'text';
    const x = line.key === undefined ? 1 : keyMax + 2;
    if (line.key !== undefined && line.key !== '')
      canvas.text(1, y, `${clip(line.key, keyMax - 1, theme.glyphs.more)}:`, theme.attr('key'));
    const shown =
      state.left === 0
        ? line.text
        : glyphsOf(line.text)
            .slice(state.left)
            .map(({ character }) => character)
            .join('');
    canvas.text(x, y, clip(shown, canvas.columns - x, theme.glyphs.more), theme.attr(role));
    for (const { at, severity } of line.signs ?? [])
      if (at >= state.left)
        canvas.text(x + at - state.left, y, theme.glyphs.severity[severity], theme.attr(severity));
    if (state.filter !== '' && matches(line, state.filter))
      highlight(canvas, x, y, shown, state.filter, context);
  }
  if (lines.length === 0) canvas.text(1, 0, emptyText(spec, state, context), theme.attr('dim'));
  const below = lines.length - state.top - canvas.rows;
  if (below > 0)
    canvas.text(canvas.columns - 12, canvas.rows - 1, ` ${below} more `.padStart(11), theme.attr('dim'));
}

/** Explains an empty page, so a filter that hides everything is not mistaken for an unresponsive cluster. */
const emptyText = (spec: TextSpec, { facts, filter, hides }: State, context: PageContext): string =>
  hides && filter !== ''
    ? 'no matching lines'
    : spec.wants.length > Object.keys(facts.answers).length
      ? waitingText(context, `"${spec.title}"`)
      : 'no information available';

function highlight(
  canvas: Canvas,
  x: number,
  y: number,
  text: string,
  filter: string,
  { theme }: DrawContext,
): void {
  const lower = text.toLowerCase();
  const wanted = filter.toLowerCase();
  let from = x;
  let drawn = 0;
  for (let at = lower.indexOf(wanted); at >= 0; at = lower.indexOf(wanted, drawn)) {
    from += widthOf(text.slice(drawn, at));
    // The rest of a long line is off screen.
    if (from >= canvas.columns) return;
    drawn = at + wanted.length;
    const columns = widthOf(text.slice(at, drawn));
    canvas.restyle({ x: from, y, columns, rows: 1 }, () => theme.attr('match'));
    from += columns;
  }
}
