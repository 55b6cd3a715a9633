/** The subset of JSON Schema that Skep uses, limited to what draft 7 and 2020-12 have in common. */
import { z } from 'zod';
import type { Constant } from './comment-marks.ts';

export interface Shape {
  readonly $ref?: string;
  readonly description?: string;
  readonly type?: string | readonly string[];
  readonly format?: string;
  readonly const?: string | number | boolean;
  readonly enum?: readonly (string | number | boolean | null)[];
  readonly default?: unknown;
  readonly minimum?: number;
  readonly exclusiveMinimum?: number;
  readonly maximum?: number;
  readonly minLength?: number;
  readonly maxLength?: number;
  readonly pattern?: string;
  readonly items?: Shape;
  readonly prefixItems?: readonly Shape[];
  readonly minItems?: number;
  readonly maxItems?: number;
  readonly properties?: Readonly<Record<string, Shape>>;
  readonly required?: readonly string[];
  readonly propertyNames?: Shape;
  readonly additionalProperties?: Shape | boolean;
  readonly oneOf?: readonly Shape[];
  readonly anyOf?: readonly Shape[];
  readonly allOf?: readonly Shape[];
  readonly discriminator?: { readonly propertyName: string; readonly mapping?: Record<string, string> };
  /** Skep extension: the constant that holds the schema. */
  readonly constant?: Constant;
  /** Skep extension: the shorthand that a `z.preprocess` also accepts. */
  readonly shortForm?: Shape;
}

export const without = (shape: Shape, ...keys: readonly (keyof Shape)[]): Shape =>
  Object.fromEntries(Object.entries(shape).filter(([key]) => !keys.includes(key as keyof Shape)));

export const mapValues = <A, B>(record: Readonly<Record<string, A>>, change: (value: A, key: string) => B) =>
  Object.fromEntries(Object.entries(record).map(([key, value]) => [key, change(value, key)]));

/** Transforms a shape and its nested shapes, innermost first. */
export function mapShape(shape: Shape, change: (shape: Shape) => Shape): Shape {
  const each = (inner: Shape): Shape => mapShape(inner, change);
  const { properties, additionalProperties, propertyNames, items, prefixItems, oneOf, anyOf, allOf } = shape;
  return change({
    ...shape,
    ...(properties && { properties: mapValues(properties, each) }),
    ...(typeof additionalProperties === 'object' && { additionalProperties: each(additionalProperties) }),
    ...(propertyNames && { propertyNames: each(propertyNames) }),
    ...(items && { items: each(items) }),
    ...(prefixItems && { prefixItems: prefixItems.map(each) }),
    ...(oneOf && { oneOf: oneOf.map(each) }),
    ...(anyOf && { anyOf: anyOf.map(each) }),
    ...(allOf && { allOf: allOf.map(each) }),
  });
}

/** Returns the JSON Schema of a zod schema's input or parsed output. */
export function shapeOf(schema: z.ZodType, io: 'input' | 'output'): Shape {
  const { $schema: _draft, ...shape } = z.toJSONSchema(schema, { io, unrepresentable: 'any', override });
  return mapShape(shape as Shape, (one) => steps.reduce((changed, step) => step(changed), one));
}

/** Applies fixes that need access to the original zod schema. */
function override({ zodSchema, jsonSchema }: { zodSchema: z.core.$ZodTypes; jsonSchema: object }): void {
  const { def } = zodSchema._zod;
  if ('discriminator' in def)
    Object.assign(jsonSchema, { discriminator: { propertyName: def.discriminator } });
  // JSON Schema patterns have no flags, so a case-insensitive pattern would reject valid input.
  const patterns = (def.checks ?? []).map((check) => (check._zod.def as { pattern?: RegExp }).pattern);
  if (patterns.some((pattern) => pattern?.ignoreCase)) Reflect.deleteProperty(jsonSchema, 'pattern');
}

/** Removes the safe-integer bounds that zod adds to every integer. */
const withoutEndlessLimits = (shape: Shape): Shape =>
  without(
    shape,
    ...(['minimum', 'maximum'] as const).filter(
      (key) => Math.abs(shape[key] ?? 0) >= Number.MAX_SAFE_INTEGER,
    ),
  );

/** Rewrites JavaScript regex escapes that Python and Java lack. `\p{Cc}` must be inside a character class. */
function withPortableText(shape: Shape): Shape {
  const known = shape.format === 'uri' ? shape : without(shape, 'format');
  if (shape.pattern === undefined) return known;
  const controls = String.raw`\x00-\x1f\x7f-\x9f`;
  const pattern = shape.pattern
    .replaceAll(String.raw`\P{Cc}`, `[^${controls}]`)
    .replaceAll(String.raw`\p{Cc}`, controls)
    .replaceAll(String.raw`\0`, String.raw`\x00`);
  return { ...known, pattern };
}

/** Converts tuples to arrays, because client generators do not support them. Skep's tuples have a single item type. */
function withTupleAsList(shape: Shape): Shape {
  const [first, ...others] = shape.prefixItems ?? [];
  if (first === undefined) return shape;
  if ([...others, shape.items || first].some((item) => JSON.stringify(item) !== JSON.stringify(first)))
    throw new Error(`the items of a tuple must have one type: ${JSON.stringify(shape)}`);
  return { ...without(shape, 'prefixItems'), items: first };
}

/** Moves a nullable field's description from the inner type to the field. */
function withOuterDescription(shape: Shape): Shape {
  const [value, other] = shape.anyOf ?? [];
  if (value?.description === undefined || other?.type !== 'null') return shape;
  return { description: value.description, ...shape, anyOf: [without(value, 'description'), other] };
}

const steps = [withoutEndlessLimits, withPortableText, withTupleAsList, withOuterDescription];

/** Formats JSON with each small value on one line, so that a field takes one line in a diff. */
export function jsonText(value: unknown, indent = ''): string {
  const line = JSON.stringify(value);
  if (typeof value !== 'object' || value === null) return line;
  if (indent !== '' && !line.includes('"properties":') && line.length <= 400) return line;
  const inner = `${indent} `;
  const lines = Array.isArray(value)
    ? value.map((item) => jsonText(item, inner))
    : Object.entries(value)
        .filter(([, item]) => item !== undefined)
        .map(([key, item]) => `${JSON.stringify(key)}: ${jsonText(item, inner)}`);
  const [open, close] = Array.isArray(value) ? '[]' : '{}';
  return `${open}\n${lines.map((one) => inner + one).join(',\n')}\n${indent}${close}${indent === '' ? '\n' : ''}`;
}
