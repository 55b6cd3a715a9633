/** Interpolates all forms of `$NAME` and `${NAME}`, tracking the origin of each part. */
import type { Path, Place } from './finding.ts';
import type { Part, Variable } from './reading.ts';
import type { Report } from './report.ts';
import { mapEntries, type Node, textOfParts } from './tree.ts';
import { safeKey } from './yaml-tree.ts';

export interface Value {
  readonly text: string;
  readonly from: Variable['from'];
}

export type Lookup = (name: string) => Value | undefined;

export interface Scope {
  readonly lookup: Lookup;
  readonly report: Report;
}

const maxNesting = 20;
const literalDollar = 'For a literal dollar sign, use $$.';

export const partOf = (name: string, { text, from }: Value): Part => ({
  text,
  variable: { name, from, whole: true },
});

/** Compose interpolates only values, never keys. */
export function fillTree(node: Node, path: Path, scope: Scope): Node {
  if (node.kind === 'mapping')
    return mapEntries(node, (value, key) => fillTree(value, [...path, safeKey(key)], scope));
  if (node.kind === 'list') {
    return { ...node, items: node.items.map((item, index) => fillTree(item, [...path, index], scope)) };
  }
  if (node.kind === 'simple' || !node.value.includes('$')) return node;
  return { ...textOfParts(interpolate(node.value, node.place, path, scope), node.place), tag: node.tag };
}

export function interpolate(text: string, place: Place, path: Path, scope: Scope): Part[] {
  return fill(text, { ...scope, place, path, depth: 0 });
}

interface Filling extends Scope {
  readonly place: Place;
  readonly path: Path;
  readonly depth: number;
}

function fill(text: string, filling: Filling): Part[] {
  const { report, place, path } = filling;
  if (filling.depth > maxNesting)
    report.giveUp(place, `Variables are nested more than ${maxNesting} levels deep.`);
  const parts: Part[] = [];
  const dollar = /\$(?:(\$)|([A-Za-z_]\w*)|\{)/g;
  let literal = '';
  let from = 0;
  for (let found = dollar.exec(text); found; found = dollar.exec(text)) {
    literal += text.slice(from, found.index) + (found[1] ?? '');
    from = dollar.lastIndex;
    if (found[1]) continue;
    if (literal !== '') parts.push({ text: literal });
    literal = '';
    const end = found[2] ? from - 1 : closingBrace(text, from);
    if (end < 0) {
      report.refuse(place, path, `Unterminated "\${" in a variable. Add the closing "}". ${literalDollar}`);
      return [{ text }];
    }
    for (const part of found[2]
      ? [valueOf(found[2], false, filling)]
      : braced(text.slice(from, end), filling)) {
      report.spend(1 + (part.text.length >> 5), place);
      parts.push(part);
    }
    from = end + 1;
    dollar.lastIndex = from;
  }
  literal += text.slice(from);
  return literal === '' ? parts : [...parts, { text: literal }];
}

/** Matches nested braces in a default, as in `${A:-{"b":1}}`. A variable cannot span lines. */
function closingBrace(text: string, from: number): number {
  let open = 1;
  for (let index = from; index < text.length && text[index] !== '\n'; index++) {
    if (text[index] === '{') open += 1;
    else if (text[index] === '}' && --open === 0) return index;
  }
  return -1;
}

function valueOf(name: string, isBraced: boolean, { lookup, report, place, path }: Filling): Part {
  const value = lookup(name);
  if (value) return partOf(name, value);
  // Do not print the name in `pa$sword`, where it is part of a password.
  const isNamed = isBraced || /^[A-Z][A-Z_]+$/.test(name);
  const text = isNamed
    ? `The variable ${name} is not set and defaults to an empty string. Set it in .env or in the shell.`
    : `A "$" in this value refers to an unset variable, which expands to an empty string. ${literalDollar}`;
  report.say('warning', place, path, text, { isUnset: true, ...(isNamed && { variable: name }) });
  return partOf(name, { text: '', from: 'unset' });
}

function braced(inside: string, filling: Filling): Part[] {
  const { lookup, report, place, path } = filling;
  const [, name, colon, sign, rest = ''] = /^([A-Za-z_]\w*)(?:(:?)([-+?])(.*))?$/s.exec(inside) ?? [];
  if (name === undefined) {
    const forms = '${NAME}, ${NAME:-default}, ${NAME:?message} or ${NAME:+text}';
    report.refuse(place, path, `Invalid interpolation format. Use ${forms}. ${literalDollar}`);
    return [];
  }
  if (sign === undefined) return [valueOf(name, true, filling)];
  const value = lookup(name);
  const isSet = value !== undefined && (colon === '' || value.text !== '');
  const other = (): Part[] => fill(rest, { ...filling, depth: filling.depth + 1 });
  if (sign === '+') return isSet ? other() : [];
  if (isSet) return [partOf(name, value)];
  if (sign === '?') {
    const why = rest === '' ? '' : ` (${rest.slice(0, 200)})`;
    const text = `The variable ${name} is required${why}. Set it in .env or in the shell.`;
    report.refuse(place, path, text, { variable: name });
    return [];
  }
  const parts = rest === '' ? [{ text: '' }] : other();
  const variable: Variable = { name, from: 'default', whole: parts.length === 1 };
  return parts.map((part) => (part.variable ? part : { ...part, variable }));
}
