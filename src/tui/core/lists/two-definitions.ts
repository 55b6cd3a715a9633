/** Shows each instance's definition in lists, but only during an update, when two are running. */
import { listColumns, type ViewColumn } from '../../../api/views/view-columns.ts';
import type { ViewKind, ViewRow } from '../../../api/views/view-shapes.ts';
import { instanceNamed } from '../actions/subject.ts';
import type { PageContext } from '../page.ts';
import type { ListRequest } from '../pages.ts';
import { updateOf, updatesOf } from '../running-updates.ts';

type Known = Pick<PageContext, 'status'>;

const definition = listColumns.instances
  .filter(({ id }) => id === 'definition')
  .map((column) => ({ ...column, priority: 2 }));

/** Inserts the definition column after the reason column, so the other columns do not move. */
export function withDefinitions(
  columns: readonly ViewColumn[],
  { kind, scope = {} }: ListRequest,
  { status }: Known,
): readonly ViewColumn[] {
  const isShown = updatesOf(status).some(({ name }) => scope.guid === undefined || scope.guid === name);
  if (kind !== 'instances' || !isShown || columns.some(({ id }) => id === 'definition')) return columns;
  const at = columns.findIndex(({ id }) => id === 'why') + 1;
  return at === 0 ? [...columns, ...definition] : columns.toSpliced(at, 0, ...definition);
}

/** Blanks the definition of an instance whose LRP is not being updated. */
export function withoutDefinition(row: ViewRow | undefined, { status }: Known): ViewRow | undefined {
  if (typeof row?.values['definition'] !== 'number') return row;
  const guid = instanceNamed(row.key)?.guid ?? '';
  return updateOf(status, guid) === undefined ? { ...row, values: { ...row.values, definition: 0 } } : row;
}

/** The update progress shown in a healthy LRP's row. */
export function updateNote(kind: ViewKind, { key }: ViewRow, { status }: Known): string {
  const update = kind === 'lrps' ? updateOf(status, key) : undefined;
  if (update === undefined) return '';
  const { done, of, phase } = update;
  const count = `${done} of ${of}`;
  if (phase === 'returning') return `rolling back: ${count} reverted`;
  const waits = phase === 'paused' || phase === 'canary' ? '; waiting for you to resume the update' : '';
  return `${count} updated${waits}`;
}
