/**
 * Tables of fields: name, type, default and limits from a zod schema, the meaning from the comment above the field in
 * the source. So a comment is written once, and whoever changes a field changes its documentation.
 */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { z } from 'zod';
import { root } from '../../test/repo/sources.ts';

interface Shape {
  readonly type?: string | readonly string[];
  readonly const?: string | number | boolean;
  readonly enum?: readonly (string | number)[];
  readonly default?: unknown;
  /** From `describe`, for a field whose name other fields have too. */
  readonly description?: string;
  readonly minimum?: number;
  readonly maximum?: number;
  readonly maxItems?: number;
  readonly maxLength?: number;
  readonly properties?: Readonly<Record<string, Shape>>;
  readonly additionalProperties?: Shape | boolean;
  readonly required?: readonly string[];
  readonly items?: Shape;
  readonly oneOf?: readonly Shape[];
  readonly anyOf?: readonly Shape[];
}

/** One row: `cell.hostPorts.from`. */
export interface Field {
  readonly path: string;
  readonly type: string;
  readonly byDefault: string;
  readonly meaning: string;
}

/** The fields of a schema in its own order; those of an object inside follow it. */
export function fieldsOf(schema: z.ZodType, files: readonly string[]): Field[] {
  const shape = z.toJSONSchema(schema, { io: 'input', unrepresentable: 'any' }) as Shape;
  return fieldsIn(shape, '', commentsIn(files));
}

export function fieldTable(fields: readonly Field[]): string {
  const rows = fields.map(({ path, type, byDefault, meaning }) => [`\`${path}\``, type, byDefault, meaning]);
  return table(['field', 'type', 'default', 'meaning'], rows);
}

/** Of a record that is only read: without defaults, and without what its objects hold. */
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

function fieldsIn(shape: Shape, prefix: string, comments: readonly Comment[], parent?: Comment): Field[] {
  return Object.entries(shape.properties ?? {}).flatMap(([name, field]) => {
    const path = prefix + name;
    const inner = field.items ?? field;
    const isRequired = shape.required?.includes(name) === true;
    const comment = commentOf(name, comments, parent);
    const row: Field = {
      path,
      type: typeOf(field),
      byDefault: isRequired ? 'required' : defaultOf(field),
      meaning: field.description ?? comment?.text ?? '',
    };
    // docs/sidecars.md has the few fields that the main container does not have.
    if (path === 'sidecars') return [row];
    const within = fieldsIn(inner, field.items === undefined ? `${path}.` : `${path}[].`, comments, comment);
    // An object that says nothing itself is told by its fields.
    return within.length > 0 && row.meaning === '' ? within : [row, ...within];
  });
}

function defaultOf({ default: value }: Shape): string {
  if (value === undefined) return '';
  const text = JSON.stringify(value);
  return text === '{}' || text === '[]' || text === '""' ? 'none' : `\`${text}\``;
}

/** `1 to 65535`, `text`, `list of text`, `tcp | http`. */
export function typeOf(shape: Shape): string {
  const either = shape.oneOf ?? shape.anyOf;
  if (either !== undefined) return eitherType(either);
  if (shape.const !== undefined) return `\`${String(shape.const)}\``;
  if (shape.enum !== undefined) return shape.enum.map((one) => `\`${String(one)}\``).join(', ');
  if (shape.type === 'array')
    return `list of ${typeOf(shape.items ?? {})}${shape.maxItems === undefined ? '' : `, at most ${shape.maxItems}`}`;
  if (shape.type === 'object') return objectType(shape);
  if (shape.type === 'integer' || shape.type === 'number') return numberType(shape);
  if (shape.type === 'boolean') return 'true, false';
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
  const from = minimum === undefined || minimum < -Number.MAX_SAFE_INTEGER + 1 ? undefined : minimum;
  const to = maximum === undefined || maximum > Number.MAX_SAFE_INTEGER - 1 ? undefined : maximum;
  if (from !== undefined && to !== undefined) return `${from} to ${to}`;
  if (from !== undefined) return `${from} or more`;
  return type === 'integer' ? 'whole number' : 'number';
}

interface Comment {
  readonly file: string;
  readonly name: string;
  readonly indent: number;
  readonly text: string;
}

/** The comment right above each property `name:` of these files. */
const commentsIn = (files: readonly string[]): Comment[] =>
  files.flatMap((file) =>
    [...readFileSync(join(root, file), 'utf8').matchAll(/\/\*\*((?:(?!\*\/)[\s\S])*)\*\/\n( *)(\w+):/g)].map(
      ([, comment = '', indent = '', name = '']) => ({
        file,
        name,
        indent: indent.length,
        text: plain(comment),
      }),
    ),
  );

/** Many objects have a field such as `name`. The one inside its parent counts, then the last one above it, then the first. */
function commentOf(name: string, all: readonly Comment[], parent?: Comment): Comment | undefined {
  const fits = (one: Comment): boolean => one.name === name;
  if (parent === undefined) return all.find(fits);
  const own = all.filter(({ file }) => file === parent.file);
  const at = own.indexOf(parent);
  const end = own.findIndex(({ indent }, place) => place > at && indent <= parent.indent);
  return (
    own.slice(at + 1, end < 0 ? undefined : end).find(fits) ??
    own.slice(0, at).findLast(fits) ??
    all.find(fits)
  );
}

export const plain = (comment: string): string =>
  comment
    .replace(/\n\s*\*\s?/g, ' ')
    .replace(/\s+/g, ' ')
    .trim();
