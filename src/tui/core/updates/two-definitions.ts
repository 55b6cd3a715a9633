/**
 * While an LRP is being updated, its instances run two definitions. Only then, lists say which one each instance runs.
 */
import { listColumns, type ViewColumn } from '../../../api/views/view-columns.ts';
import type { ViewKind, ViewRow } from '../../../api/views/view-shapes.ts';
import type { PageContext } from '../page.ts';
import type { ListRequest } from '../pages.ts';
import { instanceNamed } from '../subject.ts';
import { updateOf, updatesOf } from './running.ts';

type Known = Pick<PageContext, 'status'>;

const definition = listColumns.instances
  .filter(({ id }) => id === 'definition')
  .map((column) => ({ ...column, priority: 2 }));

/** The columns, with that of the definitions behind the reasons, so that no other column moves. */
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

/** The row of an instance whose LRP is not being updated names no definition. */
export function withoutDefinition(row: ViewRow | undefined, { status }: Known): ViewRow | undefined {
  if (typeof row?.values['definition'] !== 'number') return row;
  const guid = instanceNamed(row.key)?.guid ?? '';
  return updateOf(status, guid) === undefined ? { ...row, values: { ...row.values, definition: 0 } } : row;
}

/** What the row of an LRP says about its update when nothing is wrong. */
export function updateNote(kind: ViewKind, { key }: ViewRow, { status }: Known): string {
  const update = kind === 'lrps' ? updateOf(status, key) : undefined;
  if (update === undefined) return '';
  const { done, of, phase } = update;
  const count = `${done} of ${of}`;
  if (phase === 'returning') return `rolling back: ${count} reverted`;
  const waits = phase === 'paused' || phase === 'canary' ? '; waiting for you to resume the update' : '';
  return `${count} updated${waits}`;
}
