/**
 * Chooses a stored record's format (`v`). A release drops unknown fields, but leaves records in a later format
 * untouched. So only records with a guarded field get the current format. In memory, `v` is always 1.
 */
import { hasGuardedField } from '../../model/new-fields.ts';
import { currentFormat, previousFormat } from '../../model/release.ts';
import { type Kind, kindRows } from './kinds.ts';

export function formatOf(kind: Kind, record: object): number {
  const { isNew, isUnversioned } = kindRows[kind];
  if (isUnversioned) return 1;
  return isNew || hasGuardedField(kind, record) ? currentFormat : previousFormat;
}
