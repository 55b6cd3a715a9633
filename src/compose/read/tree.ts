/** The value tree used while reading and merging files. Every node records its line, and strings record their parts. */
import type { Path, Place } from './finding.ts';
import type { Part } from './reading.ts';

interface Common {
  readonly place: Place;
  /** `!reset` and `!override`. */
  readonly tag?: 'reset' | 'override' | undefined;
  /** Replaces an earlier file's value instead of merging with it, as `command` does. */
  readonly isAtomic?: boolean;
}

export interface Text extends Common {
  readonly kind: 'text';
  readonly value: string;
  readonly parts: readonly Part[];
  /** Unquoted, so YAML may parse it as a number or boolean. */
  readonly isBare?: boolean;
}

export interface Simple extends Common {
  readonly kind: 'simple';
  readonly value: number | boolean | null;
  /** The parts of the source text. */
  readonly parts?: readonly Part[];
}

export interface List extends Common {
  readonly kind: 'list';
  readonly items: readonly Node[];
  /** If two items have the same identity, the later one wins. */
  readonly identity?: (item: Node) => string;
}

export interface Mapping extends Common {
  readonly kind: 'mapping';
  readonly entries: ReadonlyMap<string, Node>;
}

export type Node = Text | Simple | List | Mapping;

export const textOfParts = (parts: readonly Part[], place: Place): Text => ({
  kind: 'text',
  value: parts.map((part) => part.text).join(''),
  parts,
  place,
});

export function leaf(value: string | number | boolean | null, place: Place): Text | Simple {
  return typeof value === 'string' ? textOfParts([{ text: value }], place) : { kind: 'simple', value, place };
}

type Fields = Readonly<Record<string, Node | string | number | boolean | undefined>>;

/** A mapping of the fields that are defined. */
export function mappingOf(fields: Fields, place: Place): Mapping {
  const entries = new Map<string, Node>();
  for (const [key, value] of Object.entries(fields)) {
    if (value !== undefined) entries.set(key, typeof value === 'object' ? value : leaf(value, place));
  }
  return { kind: 'mapping', entries, place };
}

export const withFields = (node: Mapping, fields: Fields): Mapping => ({
  ...node,
  entries: new Map([...node.entries, ...mappingOf(fields, node.place).entries]),
});

export function withDefaults(node: Mapping, fields: Fields): Mapping {
  return withFields(
    node,
    Object.fromEntries(Object.entries(fields).filter(([key]) => !node.entries.has(key))),
  );
}

export const without = (node: Mapping, ...keys: readonly string[]): Mapping => ({
  ...node,
  entries: new Map([...node.entries].filter(([key]) => !keys.includes(key))),
});

/** Changes every value. Undefined removes the key. */
export function mapEntries(node: Mapping, change: (value: Node, key: string) => Node | undefined): Mapping {
  const entries = new Map<string, Node>();
  for (const [key, value] of node.entries) {
    const changed = change(value, key);
    if (changed) entries.set(key, changed);
  }
  return { ...node, entries };
}

export function at(node: Node | undefined, ...path: Path): Node | undefined {
  let found = node;
  for (const step of path) {
    if (found?.kind === 'mapping') found = found.entries.get(String(step));
    else found = found?.kind === 'list' ? found.items[Number(step)] : undefined;
  }
  return found;
}

export function textAt(node: Node | undefined, ...path: Path): string | undefined {
  const found = at(node, ...path);
  return found?.kind === 'text' ? found.value : undefined;
}

export function mappingAt(node: Node | undefined, ...path: Path): Mapping | undefined {
  const found = at(node, ...path);
  return found?.kind === 'mapping' ? found : undefined;
}

export function itemsAt(node: Node | undefined, ...path: Path): readonly Node[] {
  const found = at(node, ...path);
  return found?.kind === 'list' ? found.items : [];
}

export const isNull = (node: Node): boolean => node.kind === 'simple' && node.value === null;

/** Estimates a node's memory and copying cost: one per value, plus one per 32 characters. */
export function weightOf(node: Node): number {
  if (node.kind === 'simple') return 1;
  if (node.kind === 'text') return node.parts.length + (node.value.length >> 5);
  let weight = 1;
  for (const child of node.kind === 'list' ? node.items : node.entries.values()) weight += weightOf(child);
  return weight;
}

export function plain(node: Node): unknown {
  if (node.kind === 'list') return node.items.map(plain);
  if (node.kind !== 'mapping') return node.value;
  const object = Object.create(null) as Record<string, unknown>;
  for (const [key, value] of node.entries) object[key] = plain(value);
  return object;
}

/** Slices a string, preserving its parts. Empty variables at the boundaries are kept. */
export function sliceOf(node: Text, from: number, to = node.value.length): Text {
  const parts: Part[] = [];
  let start = 0;
  for (const part of node.parts) {
    const text = part.text.slice(Math.max(0, from - start), Math.max(0, to - start));
    if (text !== '' || (part.text === '' && start >= from && start <= to)) parts.push(pieceOf(part, text));
    start += part.text.length;
  }
  return textOfParts(parts, node.place);
}

export function pieceOf(part: Part, text: string): Part {
  if (text === part.text) return part;
  return part.variable ? { text, variable: { ...part.variable, whole: false } } : { text };
}

/** Formats text for messages, showing variable names instead of their possibly secret values. */
export function shown(node: Text): string {
  const text = node.parts
    .map(({ text, variable }) => (variable && variable.from !== 'default' ? `\${${variable.name}}` : text))
    .join('');
  return JSON.stringify(text.length > 80 ? `${text.slice(0, 80)}...` : text);
}
