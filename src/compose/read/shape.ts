/** A shape validates a value and returns its long form, or undefined if it is invalid. */
import { didYouMean } from '../../base/core/words.ts';
import type { Path } from './finding.ts';
import type { Scope } from './interpolate.ts';
import {
  isNull,
  type List,
  leaf,
  type Mapping,
  mapEntries,
  mappingOf,
  type Node,
  plain,
  type Text,
} from './tree.ts';
import { bareValue } from './units.ts';
import { safeKey } from './yaml-tree.ts';

export interface Context extends Scope {
  readonly path: Path;
  /** Base for the file's relative paths, relative to the project directory. */
  readonly base: string;
}

export type Shape = (node: Node, context: Context) => Node | undefined;

export const refuse = (node: Node, { report, path }: Context, text: string): undefined =>
  report.refuse(node.place, path, text);

export const warn = (node: Node, { report, path }: Context, text: string): void =>
  report.say('warning', node.place, path, text);

const kinds = { text: 'a single value', simple: 'empty', list: 'a list', mapping: 'a mapping (KEY: VALUE)' };

export function wrongKind(node: Node, context: Context, wanted: string): undefined {
  const isItem = node.kind === 'mapping' && typeof context.path.at(-1) === 'number';
  const advice = isItem ? ' If ": " is part of the value, put the item in quotes.' : '';
  return refuse(node, context, `This must be ${wanted}, but it is ${kinds[node.kind]}.${advice}`);
}

/** Applies a shape to a child, keeping its tag for the merge. */
export function child(shape: Shape, node: Node, step: string | number, context: Context): Node | undefined {
  if (node.tag === 'reset') return node;
  const path = [...context.path, typeof step === 'string' ? safeKey(step) : step];
  const shaped = shape(node, { ...context, path });
  return shaped && node.tag ? { ...shaped, tag: node.tag } : shaped;
}

export const single =
  (wanted: string, read: (node: Text, context: Context) => Node | undefined): Shape =>
  (node, context) =>
    node.kind === 'text' ? read(node, context) : wrongKind(node, context, wanted);

/** Picks a shape by node kind, since most keys have a short and a long form. */
export const either =
  (wanted: string, shapes: Partial<Record<Node['kind'], Shape>>): Shape =>
  (node, context) => {
    const shape = shapes[node.kind];
    return shape ? shape(node, context) : wrongKind(node, context, wanted);
  };

const sameValue = (item: Node): string => JSON.stringify(plain(item));

/** Flattens items that expand to a list, such as port ranges. */
export function listOf(item: Shape, identity: (item: Node) => string = sameValue): Shape {
  return (node, context) => {
    if (node.kind !== 'list') return wrongKind(node, context, 'a list, with "- " before each item');
    const items = node.items.flatMap((one, index) => {
      const shaped = one.tag === 'reset' ? undefined : child(item, one, index, context);
      return shaped?.kind === 'list' ? shaped.items : (shaped ?? []);
    });
    return distinct({ ...node, items, identity });
  };
}

export function distinct(list: List): List {
  const { identity } = list;
  return identity
    ? { ...list, items: [...new Map(list.items.map((item) => [identity(item), item])).values()] }
    : list;
}

export function oneOrList(item: Shape, identity?: (item: Node) => string): Shape {
  const list = listOf(item, identity);
  return (node, context) =>
    list(node.kind === 'text' ? { kind: 'list', items: [node], place: node.place } : node, context);
}

export const mappingOfAny =
  (value: Shape): Shape =>
  (node, context) =>
    node.kind === 'mapping'
      ? mapEntries(node, (one, key) => child(value, one, key, context))
      : wrongKind(node, context, kinds.mapping);

/** Services, volumes and the like, by name. */
export const named =
  (value: Shape): Shape =>
  (node, context) => {
    if (node.kind !== 'mapping') return wrongKind(node, context, kinds.mapping);
    const badName: Shape = (one, inner) =>
      refuse(one, inner, 'Names may contain only letters, digits, ".", "_" and "-".');
    return mapEntries(node, (one, key) => child(/^[\w.-]+$/.test(key) ? value : badName, one, key, context));
  };

interface FieldRules {
  readonly required?: readonly string[];
  /** Returns advice for an unknown key that is not a typo. */
  readonly advice?: (key: string, value: Node) => string | undefined;
}

/** Values that Compose does not define, such as `x-` keys, use YAML's own types. */
export function anything(node: Node): Node {
  if (node.kind === 'mapping') return mapEntries(node, anything);
  if (node.kind === 'list') return { ...node, items: node.items.map(anything) };
  const value = node.kind === 'text' && node.isBare ? bareValue(node.value) : undefined;
  if (value === undefined || (typeof value === 'bigint' && !Number.isSafeInteger(Number(value)))) return node;
  return { ...leaf(typeof value === 'bigint' ? Number(value) : value, node.place), tag: node.tag };
}

/** A mapping with known keys. A key without a value counts as absent. */
export function fields(table: Readonly<Record<string, Shape>>, rules: FieldRules = {}) {
  const shapes = new Map(Object.entries(table));
  return (node: Node, context: Context): Mapping | undefined => {
    if (node.kind !== 'mapping' && !isNull(node)) return wrongKind(node, context, kinds.mapping);
    const given: Mapping = node.kind === 'mapping' ? node : mappingOf({}, node.place);
    const shaped = mapEntries(given, (value, key) => {
      const shape = key.startsWith('x-') ? anything : shapes.get(key);
      // `command: null` in a later file brings back the image's own command.
      if (shape && isNull(value) && /^(command|entrypoint)$/.test(key)) return { ...value, tag: 'reset' };
      if (shape) return isNull(value) && !value.tag ? undefined : child(shape, value, key, context);
      const meant = didYouMean(key, shapes.keys())?.replace('d', 'D');
      const listed =
        shapes.size <= 12 ? `Valid keys: ${[...shapes.keys()].join(', ')}.` : 'Check its indentation.';
      const text = `Unknown Compose key. ${rules.advice?.(key, value) ?? meant ?? listed}`;
      return context.report.refuse(value.place, [...context.path, safeKey(key)], text);
    });
    const missing = (rules.required ?? []).filter((key) => !shaped.entries.has(key));
    for (const key of missing) {
      const value = given.entries.get(key);
      if (!value || isNull(value)) refuse(node, context, `The required key "${key}" is missing.`);
    }
    return missing.length > 0 ? undefined : shaped;
  };
}
