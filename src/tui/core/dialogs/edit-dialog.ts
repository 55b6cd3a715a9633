/**
 * Changes the whole definition of an LRP in the operator's editor, or in the built-in one where that cannot be started.
 * Before anything changes, a page shows the differences and the plan. What was typed is never lost: a text that cannot be
 * read comes back into the editor, and so does one whose plan the operator has left.
 */
import type { DesiredLrp } from '../../../model/desired-lrp.ts';
import type { Effect, Page, PageEvent, Turn } from '../page.ts';
import type { PageFactories } from '../pages.ts';
import type { Target } from '../subject.ts';
import { wrap } from '../text.ts';
import { actionDialog } from './action-dialog.ts';
import { drawBox, drawButtons } from './box.ts';
import { changeSpec } from './edit-plan.ts';
import {
  type EditProblem,
  editedText,
  readEdited,
  withoutProblem,
  withProblem,
  type Yaml,
} from './edit-text.ts';
import { lrpDialog } from './lrp-dialog.ts';
import { textAreaPage } from './text-area-page.ts';

interface State {
  readonly desired: DesiredLrp;
  readonly yaml: Yaml;
  readonly pages: PageFactories;
  /** The text that was last in the editor. */
  readonly text: string;
  /** Why the operator is asked whether to go on. */
  readonly said: string;
  /** The last problem with the text. The same problem a second time does not open the editor by itself. */
  readonly problem: string;
}

export function editDialog(target: Target, pages: PageFactories, yaml: Yaml): Page {
  return lrpDialog('Edit', target, ({ desired }) =>
    openEditor({ desired, yaml, pages, text: editedText(desired, yaml), said: '', problem: '' }),
  );
}

function pageOf(state: State): Page {
  const { desired, said, text } = state;
  const title = `Edit ${desired.guid}`;
  return {
    kind: 'dialog',
    crumb: title,
    title,
    filter: '',
    typing: true,
    wants: [],
    actions: () => [],
    on: (event) => turnOf(state, event),
    draw: (canvas, { theme }) => {
      const shown = said === '' ? 'open in the editor' : said;
      const lines = wrap(shown, Math.min(80, canvas.columns - 6));
      const box = drawBox(canvas, theme, { title, rows: lines.length + 2, danger: false });
      for (const [at, line] of lines.entries())
        box.text(0, at, line, theme.attr(said === '' ? 'dim' : 'text'));
      if (said !== '') drawButtons(box, box.rows - 1, ['Enter: edit again', 'Esc: give up'], 0, theme);
    },
    command: () => `skep ps ${desired.guid} -o yaml`,
    lines: () => [text],
  };
}

function turnOf(state: State, event: PageEvent): Turn {
  const page = pageOf(state);
  switch (event.kind) {
    case 'answer':
      return typeof event.value === 'string' ? edited(state, event.value) : unchanged(state);
    case 'failed': {
      const { code, message } = event.error;
      // The operator left the editor without saving (`:cq`). Enter must not open it again.
      if (code === 'Cancelled') return { page, effects: closed(message) };
      if (code === 'InvalidConfig') return builtIn(state, message);
      return { page: pageOf({ ...state, said: message }) };
    }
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

const closed = (text: string): readonly Effect[] => [{ do: 'close' }, { do: 'flash', level: 'info', text }];

function openEditor(state: State): Turn {
  return {
    page: pageOf({ ...state, said: '' }),
    effects: [{ do: 'edit', id: 'edit', text: state.text, suffix: '.yaml' }],
  };
}

/** No editor can be started here, so this one takes its place. */
function builtIn(state: State, reason: string): Turn {
  const { desired, text } = state;
  const page = textAreaPage({
    title: `Edit ${desired.guid}`,
    text,
    saved: (next) => edited(state, next),
    left: () => ({ page: pageOf(state), effects: closed('nothing was changed') }),
  });
  const hint = 'Ctrl-S shows the plan, Esc leaves';
  return { page, effects: [{ do: 'flash', level: 'warn', text: reason, hint }] };
}

/** The editor has saved nothing new. After a problem, the operator is asked, because the text may still be wanted. */
const unchanged = (state: State): Turn =>
  state.problem === ''
    ? { page: pageOf(state), effects: closed('nothing was changed') }
    : { page: pageOf({ ...state, said: state.problem }) };

function edited(state: State, saved: string): Turn {
  const { desired, yaml, pages } = state;
  const text = withoutProblem(saved);
  const read = readEdited(text, desired, yaml);
  if ('problem' in read) return wrong({ ...state, text: withProblem(text, read) }, read);
  if (Object.keys({ ...read.change, ...read.light }).length === 0 && read.everyCell === undefined)
    return { page: pageOf(state), effects: closed('nothing was changed') };
  const back = (): Page =>
    pageOf({ ...state, text, said: 'Nothing was changed. Your text is still here', problem: '' });
  return { page: actionDialog({ ...changeSpec(desired, read, pages), back }) };
}

/** A program that takes the place of an editor would make the same mistake again and again. */
function wrong(state: State, { problem }: EditProblem): Turn {
  const next = { ...state, problem };
  return problem === state.problem ? { page: pageOf({ ...next, said: problem }) } : openEditor(next);
}
