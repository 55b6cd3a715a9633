/**
 * Edits text in the operator's editor, falling back to the built-in one. Edits are never lost: the text can be reopened
 * after a validation error or a cancelled plan.
 */

import { type EditProblem, withoutProblem, withProblems } from '../../../client/core/edit-text.ts';
import type { Effect, Page, PageEvent, Turn } from '../page.ts';
import { wrap } from '../screen/text.ts';
import { dialogBase, drawBox, drawButtons } from './box.ts';
import { textAreaPage } from './text-area-page.ts';

export interface Editing {
  readonly title: string;
  readonly command: string;
  readonly original: string;
  /**
   * Returns the text's errors, or the next page if it is valid, or undefined if nothing changed.
   * @param back returns to editing, with an optional message
   */
  read(text: string, back: (said?: string) => Page): readonly EditProblem[] | Turn | undefined;
}

interface State {
  readonly editing: Editing;
  /** The text that was last in the editor. */
  readonly text: string;
  /** The message shown when asking whether to keep editing. */
  readonly said: string;
  /** The last validation error. If it repeats, the editor is not reopened automatically. */
  readonly problem: string;
}

export const startEditing = (editing: Editing): Turn =>
  openEditor({ editing, text: editing.original, said: '', problem: '' });

function pageOf(state: State): Page {
  const { editing, said, text } = state;
  const { title } = editing;
  return {
    ...dialogBase(title),
    on: (event) => turnOf(state, event),
    draw: (canvas, { theme }) => {
      const shown = said === '' ? 'open in the editor' : said;
      const lines = wrap(shown, Math.min(80, canvas.columns - 6));
      const box = drawBox(canvas, theme, { title, rows: lines.length + 2, danger: false });
      for (const [at, line] of lines.entries())
        box.text(0, at, line, theme.attr(said === '' ? 'dim' : 'text'));
      if (said !== '') drawButtons(box, box.rows - 1, ['Enter: edit again', 'Esc: discard'], 0, theme);
    },
    command: () => editing.command,
    lines: () => [text],
  };
}

function turnOf(state: State, event: PageEvent): Turn {
  const page = pageOf(state);
  switch (event.kind) {
    case 'answer':
    case 'failed':
      // Ignore late responses for a plan that the operator cancelled.
      return event.id === 'edit' ? editorEnded(state, event) : { page };
    case 'mouse':
      if (event.control === 'button 0') return openEditor(state);
      return { page, effects: event.control === 'button 1' ? [{ do: 'close' }] : [] };
    case 'action':
    case 'key': {
      const name = event.kind === 'key' ? event.key.name : event.action;
      if (name === 'escape') return { page, effects: [{ do: 'close' }] };
      return name === 'enter' && state.said !== '' ? openEditor(state) : { page };
    }
    default:
      return { page };
  }
}

function editorEnded(state: State, event: Extract<PageEvent, { kind: 'answer' | 'failed' }>): Turn {
  if (event.kind === 'answer')
    return typeof event.value === 'string' ? edited(state, event.value) : unchanged(state);
  const { code, message } = event.error;
  if (code === 'Cancelled') return left(state, message);
  return code === 'InvalidConfig' ? builtIn(state, message) : { page: pageOf({ ...state, said: message }) };
}

const closed = (text: string): readonly Effect[] => [{ do: 'close' }, { do: 'flash', level: 'info', text }];

const stillHere = 'Nothing was changed. Your edits have been kept';

/** Handles quitting without saving (`:cq`). Asks before discarding earlier edits. */
const left = (state: State, message: string): Turn =>
  state.text === state.editing.original
    ? { page: pageOf(state), effects: closed(message) }
    : { page: pageOf({ ...state, said: stillHere }) };

function openEditor(state: State): Turn {
  return {
    page: pageOf({ ...state, said: '' }),
    effects: [{ do: 'edit', id: 'edit', text: state.text, suffix: '.yaml' }],
  };
}

/** Falls back to the built-in editor when no external editor can be started. */
function builtIn(state: State, reason: string): Turn {
  const page = textAreaPage({
    title: state.editing.title,
    text: state.text,
    saved: (next) => edited(state, next),
    left: () => left(state, 'nothing was changed'),
  });
  const hint = 'Ctrl-S to see the plan, Esc to cancel';
  return { page, effects: [{ do: 'flash', level: 'warn', text: reason, hint }] };
}

/** Handles an editor session with no new changes: replans earlier edits, or shows their error again. */
function unchanged(state: State): Turn {
  if (state.problem !== '') return { page: pageOf({ ...state, said: state.problem }) };
  return state.text === state.editing.original
    ? left(state, 'nothing was changed')
    : edited(state, state.text);
}

function edited(state: State, saved: string): Turn {
  const text = withoutProblem(saved);
  const read = state.editing.read(text, (said) =>
    pageOf({ ...state, text, said: said === undefined ? stillHere : `${said}\n${stillHere}`, problem: '' }),
  );
  if (read === undefined) return { page: pageOf(state), effects: closed('nothing was changed') };
  if ('page' in read) return read;
  const problem = read[0]?.problem ?? '';
  const next = { ...state, text: withProblems(text, read), problem };
  // A script acting as the editor would repeat the same error forever.
  return problem === state.problem ? { page: pageOf({ ...next, said: problem }) } : openEditor(next);
}
