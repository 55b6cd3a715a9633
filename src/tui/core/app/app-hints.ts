/** The bottom line of key hints, which starts the same at every width. A prompt or message replaces it. */

import { type ActionId, actions, scrollActions, sortActions } from '../actions/actions.ts';
import { problemText } from '../actions/subject.ts';
import type { Canvas } from '../screen/frame.ts';
import { keyFromLabel, keyName } from '../screen/key.ts';
import { drawLine } from '../screen/line-editor.ts';
import { clip, widthOf } from '../screen/text.ts';
import type { Theme } from '../screen/theme.ts';
import { type AppModel, type Message, type Prompt, topOf } from './app-model.ts';
import { hintWord, type Offers } from './offers.ts';

/** Familiar keys get no hint. Neither does the pane shell, since `S` opens a shell on every row. */
const quiet: ReadonlySet<ActionId> = new Set<ActionId>([
  ...scrollActions,
  ...sortActions,
  'shell',
  'hostShell',
  'markRange',
  'clearMarks',
  'copy',
  'copyCell',
  'escape',
  'back',
]);

interface Hint {
  readonly key: string;
  readonly text: string;
  readonly width: number;
}

const gap = 2;
/** Includes the gap. */
const shortestHint = 7;
/** Hints that fit into this width come first on wider screens, too. */
const usualColumns = 80;
/** On narrower screens, only help is always shown. */
const narrowColumns = 60;

interface KeysStyle {
  readonly theme: Theme;
  readonly offers: Offers;
}

export function drawKeys(model: AppModel, canvas: Canvas, style: KeysStyle): void {
  const { prompt, flash } = model;
  if (prompt !== undefined) drawPrompt(prompt, canvas, style.theme);
  else if (flash !== undefined) drawFlash(flash, canvas, style.theme);
  else drawHints(hintsOf(model, canvas.columns, style.offers), canvas, style.theme);
}

const hintOf = ([key, text]: readonly [string, string]): Hint => ({
  key,
  text,
  width: widthOf(key) + 1 + widthOf(text),
});

/** Hints for the top page or dialog, most useful first. Global keys come after the hints that fit in 80 columns. */
function hintsOf(model: AppModel, columns: number, offers: Offers): readonly Hint[] {
  const { page } = topOf(model);
  const hint = (id: ActionId): readonly Hint[] => {
    const [key] = quiet.has(id) ? [] : offers.keysOf(id);
    return key === undefined || offers.obstacleOf(id) ? [] : [hintOf([keyName(key), hintWord(page, id)])];
  };
  const filter: readonly ActionId[] = page.noFilter === undefined ? ['filter'] : [];
  const always: readonly ActionId[] = [...(page.resource ? ['menu' as const] : filter), 'command', 'help'];
  const common = model.dialogs.length > 0 ? [] : always.slice(columns < narrowColumns ? -1 : 0).flatMap(hint);
  // Help and menu rows already show their keys.
  const acting = offers.ids.filter((id) =>
    page.kind === 'help' ? id === 'enter' : actions[id].pages !== undefined && !page.quiet?.includes(id),
  );
  const own = (page.ownKeys ?? []).map(hintOf);
  for (const id of acting) if (own.length * shortestHint < columns) own.push(...hint(id));
  let room = Math.min(columns, usualColumns) - 1;
  for (const { width } of common) room -= width + gap;
  const first = own.findIndex(({ width }) => {
    room -= width + gap;
    return room < -gap;
  });
  return own.toSpliced(
    first < 0 ? own.length : first,
    0,
    ...common,
    ...(page.resource ? filter.flatMap(hint) : []),
  );
}

function drawHints(hints: readonly Hint[], canvas: Canvas, theme: Theme): void {
  let x = 1;
  for (const { key, text, width } of hints) {
    if (x + width > canvas.columns) return;
    canvas.link(x, x + width, 0, { key: keyFromLabel(key) });
    x = canvas.text(x, 0, key, theme.attr('key'));
    x = canvas.text(x, 0, ` ${text}`, theme.attr('hint')) + gap;
  }
}

function drawFlash({ level, text, hint }: Message, canvas: Canvas, theme: Theme): void {
  const role = level === 'error' ? 'flashError' : level === 'warn' ? 'flashWarn' : 'flashInfo';
  const shown = clip(problemText({ message: text, hint }), canvas.columns - 2, theme.glyphs.more);
  canvas.text(0, 0, ` ${shown} `, theme.attr(role));
}

const filterHelp = '!not  -f fuzzy  -l label=value  column:>3';
const timeHelp = '15m  03:12  2026-11-21T03:12  empty: now';
const commandHelp = 'Tab complete  Up history';
/** The minimum width reserved for the typed text. */
const leastTyped = 24;

/** Draws the typed text, with completions or syntax help to its right. */
function drawPrompt(prompt: Prompt, canvas: Canvas, theme: Theme): void {
  const { completions, completion, kind, editor, ghost } = prompt;
  const isCommand = kind === 'command';
  const widest = completions.reduce((most, line) => Math.max(most, widthOf(line)), 0);
  const help = isCommand ? (editor.text.startsWith('at ') ? timeHelp : commandHelp) : filterHelp;
  const from = completions.length > 0 ? Math.max(leastTyped, widest + 4) : canvas.columns - widthOf(help) - 1;
  const isRoom = from >= leastTyped && 1 + widthOf(editor.text + ghost) + gap < from;
  const typed = canvas.within({ x: 0, y: 0, columns: isRoom ? from : canvas.columns, rows: 1 });
  const x = typed.text(0, 0, isCommand ? ':' : '/', theme.attr('key'));
  drawLine(editor, typed, x, 0, theme, ghost);
  if (!isRoom) return;
  const aside = canvas.within({ x: from, y: 0, columns: canvas.columns - from, rows: 1 });
  if (completions.length === 0) aside.text(0, 0, help, theme.attr('hint'));
  else drawChoices(completions, completion, aside, theme);
}

/** Starts just before the selected completion, so it stays visible. */
function drawChoices(lines: readonly string[], chosen: number, canvas: Canvas, theme: Theme): void {
  const first = Math.max(0, chosen - 2);
  let x = 0;
  for (const [at, line] of lines.slice(first).entries()) {
    const word = line.slice(line.lastIndexOf(' ') + 1);
    if (x + widthOf(word) >= canvas.columns) return;
    x = canvas.text(x, 0, word, theme.attr(first + at === chosen ? 'buttonFocused' : 'hint')) + gap;
  }
}
