/**
 * Chooses a stored record's format (`v`). Releases drop unknown fields but leave records in a later format untouched,
 * so each record uses the lowest format that preserves its fields. In memory, `v` is always 1.
 */
import type { Capability } from '../../model/capabilities.ts';
import { type Kind, kindRows } from './kinds.ts';

function has(value: unknown, path: readonly string[], wanted: string | undefined): boolean {
  if (Array.isArray(value) && (path.length > 0 || wanted !== undefined))
    return value.some((item) => has(item, path, wanted));
  const [name, ...rest] = path;
  if (name === undefined)
    return wanted === undefined ? value !== undefined : (value === true ? 'true' : value) === wanted;
  if (typeof value !== 'object' || value === null) return false;
  return has(name === '*' ? Object.values(value) : (value as Record<string, unknown>)[name], rest, wanted);
}

/** Returns the function that gives the format of a record. */
export function formatsOf(rows: readonly Capability[]): (kind: Kind, record: object) => number {
  const byKind = new Map<string, { format: number; path: string[]; wanted: string | undefined }[]>();
  for (const { format, fields = {} } of rows) {
    for (const [kind, texts] of Object.entries(fields)) {
      const parsed = texts.map((text) => {
        const [path = '', wanted] = text.split('=');
        return { format, path: path.split('.'), wanted };
      });
      byKind.set(kind, [...(byKind.get(kind) ?? []), ...parsed]);
    }
  }
  return (kind, record) => {
    let highest = kindRows[kind].format?.(record as never) ?? 1;
    for (const { format, path, wanted } of byKind.get(kind) ?? []) {
      if (format > highest && has(record, path, wanted)) highest = format;
    }
    return highest;
  };
}
