/**
 * Builds field tables. The name, type, default and limits come from the zod schema, and the description from the
 * field's source comment, so the docs change with the code.
 */
import type { z } from 'zod';
import { type Shape, shapeOf } from './shape.ts';

/** One table row, such as `cell.hostPorts.from`. */
export interface Field {
  readonly path: string;
  readonly type: string;
  readonly byDefault: string;
  readonly meaning: string;
}

/**
 * Returns a schema's fields in order, with nested fields after their parent. Descriptions are only available in
 * schema-pages.ts.
 */
export const fieldsOf = (schema: z.ZodType): Field[] => fieldsIn(shapeOf(schema, 'input'), '');

export const fieldOf = (path: string, shape: Shape, isRequired: boolean): Field => ({
  path,
  type: typeOf(shape),
  byDefault: isRequired ? 'required' : defaultOf(shape),
  meaning: shape.description ?? '',
});

export function fieldTable(fields: readonly Field[]): string {
  const rows = fields.map(({ path, type, byDefault, meaning }) => [`\`${path}\``, type, byDefault, meaning]);
  return table(['field', 'type', 'default', 'meaning'], rows);
}

/** A table for a read-only record, without defaults or nested fields. */
export function recordTable(fields: readonly Field[]): string {
  const rows = fields
    .filter(({ path }) => path !== 'v' && !/[.[]/.test(path))
    .map(({ path, type, meaning }) => [`\`${path}\``, type, meaning]);
  return table(['field', 'type', 'meaning'], rows);
}

export const table = (titles: readonly string[], rows: readonly (readonly string[])[]): string =>
  [titles, titles.map(() => '---'), ...rows]
    .map((row) => `| ${row.map((cell) => cell.replaceAll('|', '\\|')).join(' | ')} |`)
    .join('\n');

function fieldsIn(shape: Shape, prefix: string): Field[] {
  return Object.entries(shape.properties ?? {}).flatMap(([name, field]) => {
    const path = prefix + name;
    const row = fieldOf(path, field, shape.required?.includes(name) === true);
    // docs/reference/sidecars.md has the few fields that the main container does not have.
    if (path === 'sidecars') return [row];
    const within = field.items ? fieldsIn(field.items, `${path}[].`) : fieldsIn(field, `${path}.`);
    // For an object without a description, list only its fields.
    return within.length > 0 && row.meaning === '' ? within : [row, ...within];
  });
}

function defaultOf({ default: value }: Shape): string {
  if (value === undefined) return '';
  const text = JSON.stringify(value);
  return text === '{}' || text === '[]' || text === '""' ? 'none' : `\`${text}\``;
}

/** Describes a type, such as `1 to 65535`, `text`, `list of text` or `tcp | http`. */
export function typeOf(shape: Shape): string {
  if (shape.$ref !== undefined) return shape.$ref.replace(/.*\//, '');
  if (typeof shape.type === 'object') return eitherType(shape.type.map((type) => ({ type })));
  const either = shape.oneOf ?? shape.anyOf;
  if (either !== undefined) return eitherType(either);
  if (shape.const !== undefined) return `\`${String(shape.const)}\``;
  if (shape.enum !== undefined) return shape.enum.map((one) => `\`${String(one)}\``).join(', ');
  if (shape.type === 'array')
    return `list of ${typeOf(shape.items ?? {})}${shape.maxItems === undefined ? '' : `, at most ${shape.maxItems}`}`;
  if (shape.type === 'object') return objectType(shape);
  if (shape.type === 'integer' || shape.type === 'number') return numberType(shape);
  if (shape.type === 'boolean') return 'true, false';
  if (shape.type === 'null') return 'null';
  return shape.type === 'string' ? 'text' : 'any';
}

function eitherType(shapes: readonly Shape[]): string {
  const kinds = shapes.map(({ properties }) => properties?.['kind']?.const);
  return kinds.length > 1 && kinds.every((kind) => kind !== undefined)
    ? `{kind: ${kinds.map(String).join(' or ')}, …}`
    : [...new Set(shapes.map(typeOf))].join(', or ');
}

function objectType({ properties, additionalProperties }: Shape): string {
  const kind = properties?.['kind']?.const;
  if (kind !== undefined) {
    const others = Object.keys(properties ?? {}).filter((name) => name !== 'kind');
    return `{kind: ${String(kind)}${others.map((name) => `, ${name}`).join('')}}`;
  }
  return properties === undefined && typeof additionalProperties === 'object'
    ? `map of ${typeOf(additionalProperties)}`
    : 'object';
}

function numberType({ type, minimum, maximum }: Shape): string {
  if (minimum !== undefined) return maximum === undefined ? `${minimum} or more` : `${minimum} to ${maximum}`;
  return type === 'integer' ? 'whole number' : 'number';
}
