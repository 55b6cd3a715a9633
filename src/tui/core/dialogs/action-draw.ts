/** Draws a plan page: the prompt, the plan sections, the equivalent command and the buttons. */

import { plural } from '../../../base/core/text.ts';
import type { DrawContext } from '../page.ts';
import type { Canvas } from '../screen/frame.ts';
import { drawLine } from '../screen/line-editor.ts';
import { clip, widthOf } from '../screen/text.ts';
import { type PlanLayout, planLayout, textColumn } from './action-layout.ts';
import {
  type ActionSpec,
  type ActionState,
  isOver,
  obstacle,
  stopsOf,
  valuesOf,
  wantedName,
} from './action-spec.ts';
import { drawButtonsAt } from './box.ts';

const inputColumns = 40;
/** Fields that are edited in place are wider, so the whole value is visible. */
const keptColumns = 100;

export function drawAction(spec: ActionSpec, state: ActionState, canvas: Canvas, context: DrawContext): void {
  const { theme, cluster, status } = context;
  const { columns } = canvas;
  const now = { ...state, seen: { ...state.seen, status } };
  const layout = planLayout(spec, now, canvas);
  canvas.fill({ x: 0, y: 0, columns, rows: canvas.rows }, ' ', theme.attr('text'));
  const question = clip(
    `${spec.title} ${cluster === '' ? 'in this cluster' : `on ${cluster}`}?`,
    columns - 2,
    theme.glyphs.more,
  );
  canvas.text(1, 0, question, theme.attr(spec.danger ? 'danger' : 'title'));
  const shown = layout.rows.slice(layout.scroll, layout.scroll + layout.room);
  for (const [at, { label, text, role, field }] of shown.entries()) {
    const y = layout.top + at;
    canvas.text(1, y, label, theme.attr('dim'));
    if (field === undefined) canvas.text(textColumn, y, text, theme.attr(role));
    else drawField(spec, state, field, canvas, y, context);
  }
  drawFoot(spec, now, layout, canvas, context, layout.top + shown.length + (layout.isAiry ? 1 : 0));
}

function drawField(
  spec: ActionSpec,
  state: ActionState,
  at: number,
  canvas: Canvas,
  y: number,
  context: DrawContext,
): void {
  const { id = '', label = '', isKept = false } = spec.fields[at] ?? {};
  const width = Math.max(0, ...spec.fields.map((field) => widthOf(field.label))) + 2;
  const role = state.fresh.includes(id) ? 'cursorRow' : 'input';
  const editor = state.editors[id] ?? state.typed;
  canvas.link(textColumn, canvas.columns, y, { control: `field ${at}` });
  const columns = isKept ? keptColumns : inputColumns;
  drawInput({ label, width, columns, editor, role, isFocused: at === state.focus }, canvas, y, context);
}

interface Input {
  readonly label: string;
  readonly width: number;
  readonly columns?: number;
  readonly editor: ActionState['typed'];
  readonly role: 'input' | 'cursorRow';
  readonly isFocused: boolean;
}

function drawInput(
  { label, width, columns: wanted = inputColumns, editor, role, isFocused }: Input,
  canvas: Canvas,
  y: number,
  { theme }: DrawContext,
): void {
  // Leave space for the input even if the label is long.
  const room = Math.min(width, Math.floor((canvas.columns - textColumn) / 2));
  const shown = clip(label, room - 1, theme.glyphs.more);
  canvas.text(textColumn, y, shown, theme.attr(isFocused ? 'strong' : 'text'));
  const x = textColumn + room;
  const columns = Math.max(0, Math.min(Math.max(wanted, width), canvas.columns - x - 1));
  const input = canvas.within({ x, y, columns, rows: 1 });
  if (isFocused) drawLine(editor, input, 0, 0, theme, '', role);
  else input.text(0, 0, clip(editor.text, columns, theme.glyphs.more), theme.attr('input'));
}

function drawFoot(
  spec: ActionSpec,
  state: ActionState,
  { rows, room, scroll, command, isAiry, hasNote }: PlanLayout,
  canvas: Canvas,
  context: DrawContext,
  from: number,
): void {
  const { theme } = context;
  const { cancel } = stopsOf(spec, state);
  let y = from;
  for (const [at, line] of command.entries()) {
    if (at === 0) canvas.text(1, y, 'command', theme.attr('dim'));
    canvas.text(textColumn, y, line, theme.attr('text'));
    y += 1;
  }
  if (isAiry && command.length > 0) y += 1;
  const name = wantedName(spec, state);
  if (name !== undefined) {
    const label = `type ${name}`;
    const isFocused = state.focus === spec.fields.length;
    const input = {
      label,
      width: widthOf(label) + 2,
      editor: state.typed,
      role: 'input',
      isFocused,
    } as const;
    canvas.text(1, y, 'confirm', theme.attr('dim'));
    drawInput(input, canvas, y, context);
    y += 1;
  }
  const { unplaced = [] } = state.seen.plan ?? {};
  const verb = unplaced.length > 0 ? (spec.verbAnyway ?? spec.verb) : spec.verb;
  const buttons = isOver(state) ? ['Close'] : ['Cancel', verb];
  const focused = isOver(state) ? 0 : state.hasMoved ? state.focus - cancel : -1;
  const end = drawButtonsAt(canvas, textColumn, y, buttons, focused, theme) + 1;
  const [x, row] = hasNote ? [textColumn, y + 1] : [end, y];
  const below = rows.length - scroll - room;
  const note =
    state.news?.text ?? (below > 0 ? `${plural(below, 'more line')}: PgDn` : obstacle(spec, state));
  canvas.text(x, row, clip(note, canvas.columns - x - 1, theme.glyphs.more), theme.attr('warn'));
}

/** The parts of the plan as lines, for Ctrl-S. */
export function actionLines(spec: ActionSpec, state: ActionState): readonly string[] {
  const { rows, command } = planLayout(spec, state, { columns: 120, rows: 1_000 });
  const fieldText = (at: number): string => {
    const field = spec.fields[at];
    return field === undefined ? '' : `${field.label}: ${valuesOf(state)[field.id] ?? ''}`;
  };
  return [
    spec.title,
    ...rows.map(({ label, text, field }) =>
      `${label.padEnd(textColumn)}${field === undefined ? text : fieldText(field)}`.trimEnd(),
    ),
    ...command,
  ];
}
