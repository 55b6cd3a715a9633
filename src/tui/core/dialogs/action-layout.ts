/** Lays out the plan page. When space is tight, blank lines are dropped first, and then the sections scroll. */
import type { Size } from '../screen/key.ts';
import { wrap } from '../screen/text.ts';
import type { Role } from '../screen/theme.ts';
import {
  type ActionSpec,
  type ActionState,
  failureLines,
  valuesOf,
  wantedName,
  workLines,
} from './action-spec.ts';
import { type Line, partNames } from './plan-lines.ts';

/** The column where text starts, after the section labels. */
export const textColumn = 12;
const textMax = 110;
const commandRowsMax = 3;
const noteFromRows = 14;

export interface PlanRow {
  /** The section label. Only set on a section's first row. */
  readonly label: string;
  readonly text: string;
  readonly role: Role;
  /** Index of the input field on this row. Unset for text rows. */
  readonly field?: number;
}

export interface PlanLayout {
  readonly rows: readonly PlanRow[];
  /** Number of visible rows, starting at page row `top`. */
  readonly room: number;
  readonly top: number;
  readonly scroll: number;
  readonly command: readonly string[];
  /** Whether there is space for blank lines. */
  readonly isAiry: boolean;
  /** Whether messages get their own line below the buttons instead of appearing beside them. */
  readonly hasNote: boolean;
}

export function planLayout(spec: ActionSpec, state: ActionState, size: Size): PlanLayout {
  const width = Math.max(10, Math.min(textMax, size.columns - textColumn - 1));
  const parts = partRows(spec, state, width);
  const lines = parts.flat();
  const text = spec.command(valuesOf(state), state.seen);
  const command = text === '' ? [] : wrap(text, width).slice(0, commandRowsMax);
  const hasNote = size.rows >= noteFromRows;
  const fixed = 2 + (hasNote ? 1 : 0) + command.length + (wantedName(spec, state) === undefined ? 0 : 1);
  // Blank lines: below the question, between the parts, before the command, and before the buttons.
  const gaps = parts.length + 1 + (command.length > 0 ? 1 : 0);
  const isAiry = size.rows - fixed - lines.length >= gaps;
  const rows = isAiry ? withGaps(parts) : lines;
  const top = isAiry ? 2 : 1;
  const room = Math.max(1, size.rows - fixed - (isAiry ? gaps - parts.length + 1 : 0));
  const scroll = Math.max(0, Math.min(state.scroll, rows.length - room));
  return { rows, room, top, scroll, command, isAiry, hasNote };
}

const gap: PlanRow = { label: '', text: '', role: 'text' };

const withGaps = (parts: readonly (readonly PlanRow[])[]): readonly PlanRow[] =>
  parts.flatMap((rows, at) => (at === 0 ? rows : [gap, ...rows]));

function partRows(spec: ActionSpec, state: ActionState, width: number): readonly (readonly PlanRow[])[] {
  const parts = spec.parts(valuesOf(state), state.seen);
  const fields = spec.fields.map((_, field): PlanRow => ({ label: '', text: '', role: 'text', field }));
  const refusals = failureLines(state.refusals).flatMap((line) => rowsOf(line, width));
  const all = partNames.map((name) => {
    const own = (parts[name] ?? []).flatMap((line) => rowsOf(line, width));
    const rows =
      name === 'changes' ? [...fields, ...refusals, ...own, ...stateRows(spec, state, width)] : own;
    return rows.map((row, at) => (at === 0 ? { ...row, label: name } : row));
  });
  return all.filter((rows) => rows.length > 0);
}

const rowsOf = ({ text, role }: Line, width: number): readonly PlanRow[] =>
  wrap(text, width).map((line) => ({ label: '', text: line, role }));

/** Status rows: planning in progress, a planning error, or the progress of the calls. */
function stateRows(spec: ActionSpec, state: ActionState, width: number): readonly PlanRow[] {
  const lines = [...workLines(state)];
  if (spec.plan !== undefined && state.work === undefined && state.seen.plan === undefined) {
    if (state.asking) lines.push({ text: 'planning', role: 'dim' });
    else if (state.planProblem !== '') lines.push({ text: `no plan: ${state.planProblem}`, role: 'warn' });
  }
  return lines.flatMap((line) => rowsOf(line, width));
}
