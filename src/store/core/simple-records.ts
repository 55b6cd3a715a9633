/** The parts of the state and `Touched` that are generated from the `state` and `touches` columns in kinds.ts. */

import { setOrDelete } from '../../base/core/collections.ts';
import type { Key, KeyOf } from './keys.ts';
import {
  type FieldsIn,
  fieldsInKey,
  type KeyFields,
  type KindColumn,
  type KindWith,
  kindRows,
  type RecordOf,
} from './kinds.ts';
import type { Versioned } from './versioned.ts';

export type SimpleKind = KindWith<'state'>;

type Holder<K extends SimpleKind, Fields = FieldsIn<KindColumn<K, 'path'>>> = Fields extends []
  ? Versioned<RecordOf<K>> | undefined
  : ReadonlyMap<Fields extends [unknown] ? KeyFields<K>[keyof KeyFields<K>] : string, Versioned<RecordOf<K>>>;

export type SimpleState = { readonly [K in SimpleKind as KindColumn<K, 'state'>]: Holder<K> };
export type Flags = Record<KindColumn<KindWith<'touches'>, 'touches'>, boolean>;

type Properties = Record<string, unknown>;

/** The base of `MutableState`. The cast gives it the properties that the rows name. */
export const SimpleRecords = class {
  constructor() {
    for (const [kind, { state }] of Object.entries(kindRows)) {
      if (state !== undefined)
        (this as Properties)[state] = fieldsInKey.get(kind)?.length ? new Map() : undefined;
    }
  }
} as new () => SimpleState;

const flags = new Set(Object.values(kindRows).flatMap(({ touches }) => touches ?? []));

/** The base of `Touches`, in the same way. */
export const FlagsOfKinds = class {
  constructor() {
    for (const flag of flags) (this as Properties)[flag] = false;
  }
} as new () => Flags;

export function setFlag(touched: Flags, { kind }: Key): void {
  const { touches } = kindRows[kind];
  if (touches !== undefined) touched[touches as keyof Flags] = true;
}

export const isSimpleKey = (key: Key): key is KeyOf<SimpleKind> => kindRows[key.kind].state !== undefined;

/** @param record undefined to delete it */
export function setSimple(
  state: SimpleState,
  key: KeyOf<SimpleKind>,
  text: string,
  record: Versioned<unknown> | undefined,
): void {
  const name = kindRows[key.kind].state as keyof SimpleState;
  const [field, ...more] = fieldsInKey.get(key.kind) ?? [];
  if (field === undefined) (state as Properties)[name] = record;
  else
    setOrDelete(
      state[name] as Map<unknown, unknown>,
      more.length > 0 ? text : (key as Properties)[field],
      record,
    );
}
