/** Parses YAML into a tree, resolving aliases and `<<`. Scalars remain strings, since their type depends on the key. */

import type { CST, Scalar, YAMLMap } from 'yaml';
import { Composer, isAlias, isMap, isNode, isScalar, isSeq, LineCounter, Parser } from 'yaml';
import type { Path, Place } from './finding.ts';
import { checkPastedYaml } from './pasted.ts';
import type { Report } from './report.ts';
import { isNull, leaf, type Mapping, type Node, textOfParts, weightOf } from './tree.ts';
import { tokensOf } from './yaml-tokens.ts';
import { maxDepth, quoteIt, reasonOf, tooDeep } from './yaml-words.ts';

const maxDocuments = 20;

interface Walk {
  readonly report: Report;
  readonly source: string;
  readonly placeOf: (offset: number) => Place;
  /** An anchor maps to undefined while its own value is being parsed. */
  readonly anchors: Map<string, Node | undefined>;
}

/** Returns one mapping per document, or undefined if the file is not valid YAML. */
export function readYaml(source: string, file: string, report: Report): Mapping[] | undefined {
  const before = report.refusals;
  if ((source.match(/^(---|\.\.\.)(\s|$)/gm)?.length ?? 0) > maxDocuments)
    report.refuse(
      { file, line: 0 },
      [],
      `The file contains more than ${maxDocuments} YAML documents. Remove some "---" separators.`,
    );
  if (report.refusals > before) return undefined;
  const lineCounter = new LineCounter();
  const placeOf = (offset: number): Place => ({ file, line: Math.max(1, lineCounter.linePos(offset).line) });
  const tokens = parsed(source, lineCounter, placeOf, report);
  checkPastedYaml(source, file, report);
  if (report.refusals > before) return undefined;
  const documents = [
    ...new Composer({ schema: 'failsafe', uniqueKeys: false, merge: false }).compose(tokens),
  ];
  const errors = documents
    .flatMap((document) => document.errors)
    // Compose needs no space before a comment that follows a quote or a bracket.
    .filter(({ code, pos }) => code !== 'MISSING_CHAR' || source[pos[0]] !== '#');
  // Errors after the first are unreliable, except for tab indentation.
  for (const [index, error] of errors.entries()) {
    if (index === 0 || error.code === 'TAB_AS_INDENT')
      report.refuse(placeOf(error.pos[0]), [], reasonOf(error, source));
  }
  if (errors.length > 0) return undefined;
  const found: Mapping[] = [];
  for (const { contents, range } of documents) {
    const place = placeOf(contents?.range[0] ?? range[0]);
    const node = convert(contents, place, [], { report, source, placeOf, anchors: new Map() });
    if (node.kind === 'mapping') found.push(node);
    else if (!isNull(node))
      report.refuse(place, [], 'The top level must be a mapping, with keys such as "services:".');
  }
  return found;
}

/** Aborts at the first value nested too deeply, before the rest of the file uses time and memory. */
function parsed(source: string, lines: LineCounter, placeOf: Walk['placeOf'], report: Report): CST.Token[] {
  const parser = new Parser(lines.addNewLine);
  const tokens: CST.Token[] = [];
  lines.addNewLine(0);
  for (const token of tokensOf(source)) {
    tokens.push(...parser.next(token));
    // The document and a scalar are on the stack, too.
    if (parser.stack.length > maxDepth + 2) report.giveUp(placeOf(parser.offset), tooDeep);
  }
  return [...tokens, ...parser.end()];
}

function convert(from: unknown, place: Place, path: Path, walk: Walk): Node {
  const { report, anchors } = walk;
  if (path.length > maxDepth) report.giveUp(place, tooDeep);
  if (isAlias(from)) {
    const target = anchors.get(from.source);
    if (target) report.spend(weightOf(target), place);
    else if (anchors.has(from.source))
      report.refuse(place, path, 'This YAML alias refers to the anchor that contains it.');
    else
      report.refuse(
        place,
        path,
        `"*" starts an alias, but no anchor with this name is defined above. ${quoteIt}`,
      );
    return target ? { ...target, place } : leaf(null, place);
  }
  if (!isNode(from)) return leaf(null, place);
  if (from.anchor) anchors.set(from.anchor, undefined);
  report.spend(1, place);
  let node: Node;
  if (isMap(from)) node = convertMap(from, place, path, walk);
  else if (isSeq(from)) {
    const items = from.items.map((item, index) =>
      convert(item, startOf(item, place, walk), [...path, index], walk),
    );
    node = { kind: 'list', items, place };
  } else node = convertScalar(from as Scalar, place, path, walk);
  if (from.tag === '!reset') node = { ...leaf(null, place), tag: 'reset' };
  else if (from.tag === '!override') node = { ...node, tag: 'override' };
  else if (from.tag && !/^tag:yaml\.org,2002:(str|int|float|bool|null|map|seq|merge)$/.test(from.tag)) {
    report.refuse(
      place,
      path,
      `"!" starts a tag, but Compose supports only !reset and !override. ${quoteIt}`,
    );
  }
  if (from.anchor) anchors.set(from.anchor, node);
  return node;
}

const startOf = (from: unknown, otherwise: Place, walk: Walk): Place =>
  isNode(from) && from.range ? walk.placeOf(from.range[0]) : otherwise;

function convertScalar(from: Scalar, place: Place, path: Path, walk: Walk): Node {
  const text = from.source ?? '';
  const isBare = from.type === 'PLAIN' && from.tag !== 'tag:yaml.org,2002:str';
  if (isBare && /^(~|null|Null|NULL|)$/.test(text)) return leaf(null, place);
  if (
    isBare &&
    typeof path.at(-1) === 'number' &&
    /\n *- /.test(walk.source.slice(from.range?.[0], from.range?.[1]))
  ) {
    const text =
      'The next item is indented too far, so YAML treats it as part of this one. Align the dashes.';
    walk.report.say('warning', place, path, text);
  }
  return { ...textOfParts([{ text }], place), isBare };
}

function convertMap(from: YAMLMap, place: Place, path: Path, walk: Walk): Mapping {
  const entries = new Map<string, Node>();
  const merged: Node[] = [];
  for (const pair of from.items) {
    const here = startOf(pair.key, place, walk);
    const name = convert(pair.key, here, [...path, ''], walk);
    const key = name.kind === 'text' ? name.value : isScalar(pair.key) ? pair.key.source : undefined;
    if (key === undefined) {
      walk.report.refuse(here, path, `"{" or "[" makes this key a list or a mapping. ${quoteIt}`);
      continue;
    }
    const value = convert(pair.value, here, [...path, safeKey(key)], walk);
    const first = entries.get(key);
    if (key === '<<' && name.kind === 'text' && name.isBare) {
      for (const one of value.kind === 'list' ? value.items : [value]) merged.push(one);
    } else if (first) {
      const text = `This key is already defined on line ${first.place.line}. Remove one of them.`;
      walk.report.refuse(here, [...path, safeKey(key)], text);
    } else entries.set(key, value);
  }
  for (const other of merged) {
    if (other.kind !== 'mapping')
      walk.report.refuse(other.place, path, '"<<" requires a mapping or a list of mappings.');
    else for (const [key, value] of other.entries) if (!entries.has(key)) entries.set(key, value);
  }
  return { kind: 'mapping', entries, place };
}

/** Truncates a key for messages, since YAML parses `PASSWORD=a: b` as a key that contains part of a secret. */
export const safeKey = (key: string): string => key.replace(/[=:\s].*/s, '...').slice(0, 100);
