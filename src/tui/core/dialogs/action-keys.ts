/** Key handling for the plan page: typing, focus, scrolling and buttons. */

import { warn } from '../keys.ts';
import type { Effect, PageContext, PageEvent } from '../page.ts';
import { lineEditor, typeKey, typeText } from '../screen/line-editor.ts';
import { planLayout } from './action-layout.ts';
import {
  type ActionSpec,
  type ActionState,
  isOver,
  obstacle,
  stopsOf,
  valuesOf,
  wantedName,
} from './action-spec.ts';

export interface KeyTurn {
  readonly state: ActionState;
  /** The confirm button was pressed and the action can run. */
  readonly go?: boolean;
  readonly effects?: readonly Effect[];
}

type Input = Extract<PageEvent, { kind: 'key' | 'paste' | 'action' | 'mouse' }>;

/** A plan change more recent than this is considered unread. */
const readMs = 1_000;

export function keyInAction(
  spec: ActionSpec,
  before: ActionState,
  event: Input,
  context: PageContext,
): KeyTurn {
  if (event.kind === 'action') return event.action === 'escape' ? leave(spec, before) : { state: before };
  if (event.kind === 'paste')
    return { state: typed(spec, before, event.text, (editor) => typeText(editor, event.text)) };
  const isRead = before.news !== undefined && context.now - before.news.at >= readMs;
  const state = isRead ? { ...before, news: undefined } : before;
  if (event.kind === 'mouse') return clicked(spec, state, event.control);

  const { key } = event;
  const { cancel, last } = stopsOf(spec, state);
  const focusTo = (focus: number): KeyTurn => ({
    state: { ...state, focus, hasMoved: true, scroll: focus < spec.fields.length ? 0 : state.scroll },
  });
  switch (key.name) {
    case 'escape':
      return leave(spec, state);
    case 'tab':
    case 'down':
      return focusTo((state.focus + 1) % (last + 1));
    case 'shift-tab':
    case 'up':
      return focusTo((state.focus + last) % (last + 1));
    case 'pagedown':
    case 'pageup':
      return { state: scrolled(spec, state, context, key.name === 'pagedown' ? 1 : -1) };
    case 'enter':
      return entered(spec, state);
    default:
      break;
  }
  if (state.focus >= cancel) {
    if (key.name === 'y') return pressed(spec, state, last);
    if (key.name === 'n') return leave(spec, state);
    const sideways = key.name === 'left' || key.name === 'right';
    return sideways ? focusTo(state.focus === cancel ? last : cancel) : { state };
  }
  return { state: typed(spec, state, key.text, (editor) => typeKey(editor, key)) };
}

const pressed = (spec: ActionSpec, state: ActionState, focus: number): KeyTurn =>
  entered(spec, { ...state, focus, hasMoved: true });

function clicked(spec: ActionSpec, state: ActionState, control = ''): KeyTurn {
  const [kind, index] = control.split(' ');
  if (kind === 'button') return pressed(spec, state, stopsOf(spec, state).cancel + Number(index));
  return { state: kind === 'field' ? { ...state, focus: Number(index) } : state };
}

function scrolled(
  spec: ActionSpec,
  state: ActionState,
  { size }: PageContext,
  direction: 1 | -1,
): ActionState {
  const { scroll, room, rows } = planLayout(spec, state, size);
  const to = scroll + direction * Math.max(1, room - 1);
  return { ...state, scroll: Math.max(0, Math.min(to, rows.length - room)) };
}

function entered(spec: ActionSpec, state: ActionState): KeyTurn {
  const { cancel, last } = stopsOf(spec, state);
  if (isOver(state) || (state.focus === cancel && state.hasMoved)) return leave(spec, state);
  if (state.focus === cancel) return { state: { ...state, focus: last, hasMoved: true } };
  // Enter goes to the next field, and from the last field to the button. It never presses the button from a field.
  if (state.focus < spec.fields.length) {
    const next = state.focus + 1;
    return { state: { ...state, focus: next === cancel ? last : next, hasMoved: true } };
  }
  // Typing the name is the confirmation, so no second Enter is needed on the button.
  const problem = state.news?.text ?? obstacle(spec, state);
  if (problem !== '') {
    // Focus the invalid field, so the next keystrokes go there instead of to the button.
    const wrong = wrongField(spec, state);
    return { state: wrong < 0 ? state : { ...state, focus: wrong, scroll: 0 }, effects: warn(problem) };
  }
  return state.work === undefined ? { state, go: true } : { state };
}

function leave({ back }: ActionSpec, state: ActionState): KeyTurn {
  const running = state.work !== undefined && !isOver(state);
  const isBack = back !== undefined && !running;
  const effects: Effect[] = [isBack ? { do: 'replace', page: back() } : { do: 'close' }];
  if (running)
    effects.push({
      do: 'flash',
      level: 'warn',
      text: 'actions already started will continue; the rest were skipped',
    });
  return { state, effects };
}

type Edit = (editor: ActionState['typed']) => ActionState['typed'] | undefined;

/**
 * @param text the text to insert, or '' for a key that only moves or deletes. After such a key, typing no longer
 * replaces the initial value
 */
function typed(spec: ActionSpec, state: ActionState, text: string, edit: Edit): ActionState {
  if (state.work !== undefined) return state;
  const field = spec.fields[state.focus];
  if (field === undefined) {
    const isTyped = wantedName(spec, state) !== undefined && state.focus === spec.fields.length;
    return isTyped ? { ...state, typed: edit(state.typed) ?? state.typed } : state;
  }
  const { id } = field;
  const isReplaced = text !== '' && state.fresh.includes(id);
  const editor = isReplaced ? lineEditor() : state.editors[id];
  const next = editor === undefined ? undefined : edit(editor);
  if (next === undefined) return state;
  const fresh = state.fresh.filter((other) => other !== id);
  return { ...state, fresh, editors: { ...state.editors, [id]: next } };
}

/** Returns the index of the first invalid field, or -1 if all are valid. */
export const wrongField = (spec: ActionSpec, state: ActionState): number =>
  spec.fields.findIndex(({ id, problem }) => problem(valuesOf(state)[id] ?? '', state.seen) !== undefined);
