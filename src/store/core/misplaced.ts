/**
 * Checks that a record belongs to its key. Code finds a record by its key and then acts on its content, so the two must
 * agree.
 */
import { type Route, routeName } from '../../model/route.ts';
import type { RecordValue } from './codec.ts';
import type { Key } from './keys.ts';
import { fieldsInKey } from './kinds.ts';

/** Names the field that contradicts the key, with both values. Undefined when they agree. */
export function misplaced<K extends Key['kind']>(
  key: Key & { readonly kind: K },
  value: RecordValue<K>,
): string | undefined {
  return contradiction(key, value as Said);
}

type Said = Readonly<Record<string, unknown>>;

function contradiction(key: Key, fields: Said): string | undefined {
  switch (key.kind) {
    case 'actual':
      return (
        differs('guid', fields, key.guid) ??
        differs('index', fields, key.index) ??
        differs('presence', fields, presenceOfSlot[key.slot])
      );
    case 'secret':
      return differs('kind', fields, key.id.kind) ?? differs('name', fields, key.id.name);
    case 'route':
      return differs('name', { name: routeName(fields as Route) }, key.name);
    default:
      for (const field of fieldsInKey.get(key.kind) ?? []) {
        const reason = differs(field, fields, (key as Said)[field]);
        if (reason !== undefined) return reason;
      }
      return undefined;
  }
}

const presenceOfSlot = { ordinary: 'ORDINARY', suspect: 'SUSPECT', evacuating: 'EVACUATING' } as const;

function differs(field: string, fields: Said, wanted: unknown): string | undefined {
  if (fields[field] === wanted) return undefined;
  return `${field}: is ${JSON.stringify(fields[field])}, but the record's key says ${JSON.stringify(wanted)}`;
}
