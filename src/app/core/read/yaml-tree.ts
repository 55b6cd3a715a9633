/** YAML to a tree, with aliases and `<<` applied. Scalars stay text: the key decides what they mean. */

import type { Scalar, YAMLMap } from 'yaml';
import {
  type ErrorCode,
  isAlias,
  isMap,
  isNode,
  isScalar,
  isSeq,
  LineCounter,
  parseAllDocuments,
} from 'yaml';
import type { Path, Place } from './finding.ts';
import { checkPastedYaml, newlinesIn } from './pasted.ts';
import type { Report } from './report.ts';
import { isNull, leaf, type Mapping, type Node, textOfParts, weightOf } from './tree.ts';

const maxDepth = 64;
const maxDocuments = 20;
const tooDeep = `Values are nested more than ${maxDepth} levels deep here.`;
const quoteIt = 'If it belongs to a value, put the value in quotes.';
const misaligned = 'This line does not line up with the lines above it, or a bracket is not closed.';

/** The parser's own messages may repeat the line, and with it a password. */
const reasons: Partial<Record<ErrorCode, string>> = {
  TAB_AS_INDENT: 'This line is indented with a tab. YAML allows only spaces there.',
  BAD_INDENT: misaligned,
  BAD_DQ_ESCAPE: 'YAML does not know this backslash sequence. Write \\\\, or use single quotes.',
  BAD_SCALAR_START: `A value may not start with this character. ${quoteIt}`,
  BLOCK_AS_IMPLICIT_KEY: `This line has a second ": ", or the next line is indented too far. ${quoteIt}`,
  MISSING_CHAR: 'A closing quote or bracket, a comma, a "-" or the ": " after a key is missing here.',
  MULTILINE_IMPLICIT_KEY: 'A key needs ": " after it. Check the colon, the space and the indentation.',
  RESOURCE_EXHAUSTION: tooDeep,
};
const unexpected = 'YAML does not expect this here. Check the indentation, the quotes and the brackets.';

interface Walk {
  readonly report: Report;
  readonly source: string;
  readonly placeOf: (offset: number) => Place;
  /** Undefined while the anchor's own value is read. */
  readonly anchors: Map<string, Node | undefined>;
}

/** One mapping for each document of the file. Undefined if the file is no valid YAML. */
export function readYaml(source: string, file: string, report: Report): Mapping[] | undefined {
  const before = report.refusals;
  checkPastedYaml(source, file, report);
  const fence = /^```/m.exec(source);
  if (fence)
    report.refuse(
      { file, line: 1 + newlinesIn(source.slice(0, fence.index)) },
      [],
      'The lines with ``` come from a chat or a web page. Delete them.',
    );
  if ((source.match(/^(---|\.\.\.)(\s|$)/gm)?.length ?? 0) > maxDocuments)
    report.refuse(
      { file, line: 0 },
      [],
      `The file has more than ${maxDocuments} documents. Remove some lines with "---".`,
    );
  if (report.refusals > before) return undefined;
  const lineCounter = new LineCounter();
  const placeOf = (offset: number): Place => ({ file, line: Math.max(1, lineCounter.linePos(offset).line) });
  const options = { schema: 'failsafe', lineCounter, prettyErrors: false, uniqueKeys: false, merge: false };
  const documents = parseAllDocuments(source, options);
  const errors = documents.flatMap((document) => document.errors);
  // After the first mistake the parser guesses, so only tabs are certain.
  for (const [index, { code, pos }] of errors.entries()) {
    if (index === 0 || code === 'TAB_AS_INDENT')
      report.refuse(placeOf(pos[0]), [], reasons[code] ?? unexpected);
  }
  if (errors.length > 0) return undefined;
  const found: Mapping[] = [];
  for (const { contents, range } of documents) {
    const place = placeOf(contents?.range[0] ?? range[0]);
    const node = convert(contents, place, [], { report, source, placeOf, anchors: new Map() });
    if (node.kind === 'mapping') found.push(node);
    else if (!isNull(node))
      report.refuse(place, [], 'The file must have keys at its top, such as "services:".');
  }
  return found;
}

function convert(from: unknown, place: Place, path: Path, walk: Walk): Node {
  const { report, anchors } = walk;
  if (path.length > maxDepth) report.giveUp(place, tooDeep);
  if (isAlias(from)) {
    const target = anchors.get(from.source);
    if (target) report.spend(weightOf(target), place);
    else if (anchors.has(from.source)) report.refuse(place, path, 'This alias stands inside its own anchor.');
    else report.refuse(place, path, `"*" starts an alias, but no anchor above has this name. ${quoteIt}`);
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
  else if (from.tag && !/^tag:yaml\.org,2002:(str|int|float|bool|null|map|seq)$/.test(from.tag)) {
    report.refuse(place, path, `"!" starts a tag, and Compose has only !reset and !override. ${quoteIt}`);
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
      'The next item is indented too far, so YAML reads it as a part of this one. Line up the dashes.';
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
      const text = `This key is also on line ${first.place.line}. Keep one of the two.`;
      walk.report.refuse(here, [...path, safeKey(key)], text);
    } else entries.set(key, value);
  }
  for (const other of merged) {
    if (other.kind !== 'mapping')
      walk.report.refuse(other.place, path, '"<<" takes a mapping, or a list of them.');
    else for (const [key, value] of other.entries) if (!entries.has(key)) entries.set(key, value);
  }
  return { kind: 'mapping', entries, place };
}

/** For messages: `PASSWORD=a: b` is a key to YAML, and what follows the name is a secret. */
export const safeKey = (key: string): string => key.replace(/[=:\s].*/s, '...').slice(0, 100);
