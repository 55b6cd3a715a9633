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

function contradiction(key: Key, said: Said): string | undefined {
  switch (key.kind) {
    case 'actual':
      return (
        differs('guid', said, key.guid) ??
        differs('index', said, key.index) ??
        differs('presence', said, presenceOfSlot[key.slot])
      );
    case 'secret':
      return differs('kind', said, key.id.kind) ?? differs('name', said, key.id.name);
    case 'route':
      return differs('name', { name: routeName(said as Route) }, key.name);
    default:
      for (const field of fieldsInKey.get(key.kind) ?? []) {
        const reason = differs(field, said, (key as Said)[field]);
        if (reason !== undefined) return reason;
      }
      return undefined;
  }
}

const presenceOfSlot = { ordinary: 'ORDINARY', suspect: 'SUSPECT', evacuating: 'EVACUATING' } as const;

function differs(field: string, said: Said, wanted: unknown): string | undefined {
  if (said[field] === wanted) return undefined;
  return `${field}: is ${JSON.stringify(said[field])}, but the record's key says ${JSON.stringify(wanted)}`;
}
