/**
 * A fast path that validates a record field by field, in a third of the full schema's time. codec.ts falls back to the
 * schema if it fails. The result is the same, except that empty lists, empty objects and some equal values are shared.
 */
import type { z } from 'zod';
import { isRecord } from '../../base/core/collections.ts';

/** Whether the field's schema would accept the value unchanged. False negatives are harmless. */
export type Plain = (value: unknown) => boolean;

/** Returns the record, or undefined if the full schema is needed. May mutate its input. */
export type QuickRead<T> = (json: unknown) => T | undefined;

type Fields = Readonly<Record<string, z.ZodType>>;

/**
 * @param shape the shape of an object schema with no object-level refinements
 * @param plain fast checks by field name
 * @param interned fields with few distinct values, where equal values share one object
 */
export function quickReader<T>(
  shape: Fields,
  plain: Readonly<Record<string, Plain>>,
  interned: readonly string[] = [],
): QuickRead<T> {
  const fields = new Map<string, Field>();
  let requiredCount = 0;
  for (const [name, schema] of Object.entries(shape)) {
    const absent = schema.safeParse(undefined);
    // A field with a default counts as required, because only the whole schema fills it in.
    const required = !absent.success || absent.data !== undefined;
    if (required) requiredCount += 1;
    fields.set(name, {
      schema,
      plain: plain[name],
      required,
      one: interned.includes(name) ? interner() : undefined,
    });
  }
  return (json) => {
    if (!isRecord(json)) return undefined;
    let seen = 0;
    for (const name of Object.keys(json)) {
      const field = fields.get(name);
      if (field === undefined || !settle(json, name, field)) return undefined;
      if (field.required) seen += 1;
    }
    return seen === requiredCount ? (json as T) : undefined;
  };
}

interface Field {
  readonly schema: z.ZodType;
  readonly plain: Plain | undefined;
  readonly required: boolean;
  readonly one: ((value: unknown) => unknown) | undefined;
}

/** Puts the parsed value of the field into the object. False when the schema refuses it. */
function settle(json: Record<string, unknown>, name: string, field: Field): boolean {
  const value = json[name];
  if (field.plain?.(value) !== true) {
    const parsed = field.schema.safeParse(value);
    if (!parsed.success) return false;
    json[name] = parsed.data;
  }
  if (field.one !== undefined) json[name] = field.one(json[name]);
  else if (typeof value === 'object') json[name] = sharingEmpty(json[name]);
  return true;
}

const noItems: readonly unknown[] = Object.freeze([]);
const noFields = Object.freeze({});

function sharingEmpty(value: unknown): unknown {
  if (Array.isArray(value)) return value.length === 0 ? noItems : value;
  return isRecord(value) && Object.keys(value).length === 0 ? noFields : value;
}

const internedMax = 1_024;

/** Deduplicates values by their JSON. The cache is cleared when it is full. */
function interner(): (value: unknown) => unknown {
  const known = new Map<string, unknown>();
  return (value) => {
    const text = JSON.stringify(value);
    const first = known.get(text);
    if (first !== undefined) return first;
    if (known.size >= internedMax) known.clear();
    known.set(text, value);
    return value;
  };
}

export const isText: Plain = (value) => typeof value === 'string';
export const isNumber: Plain = (value) => Number.isFinite(value);
export const isBoolean: Plain = (value) => typeof value === 'boolean';
export const isEmptyList: Plain = (value) => Array.isArray(value) && value.length === 0;

export function isOneOf(...values: readonly unknown[]): Plain {
  return (value) => values.includes(value);
}

/** Matches an integer within the inclusive bounds. */
export function isInteger(min: number, max: number = Number.MAX_SAFE_INTEGER): Plain {
  return (value) => Number.isSafeInteger(value) && (value as number) >= min && (value as number) <= max;
}

export function isSpelled(pattern: RegExp, maxLength: number): Plain {
  return (value) => typeof value === 'string' && value.length <= maxLength && pattern.test(value);
}

export function isListOf(item: Plain): Plain {
  return (value) => Array.isArray(value) && value.every(item);
}

/** An object with exactly these fields. */
export function isExactly(fields: Readonly<Record<string, Plain>>): Plain {
  const known = new Map(Object.entries(fields));
  return (value) => {
    if (!isRecord(value)) return false;
    const names = Object.keys(value);
    return names.length === known.size && names.every((name) => known.get(name)?.(value[name]) === true);
  };
}
