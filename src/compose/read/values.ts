/** The shapes of single values, and of the lists of NAME=VALUE that many keys take. */

import { didYouMean } from '../../base/core/words.ts';
import { durationMs } from '../../model/units.ts';
import { partOf } from './interpolate.ts';
import { isRemote, joinPath } from './paths.ts';
import {
  type Context,
  child,
  either,
  listOf,
  mappingOfAny,
  refuse,
  type Shape,
  single,
  warn,
  wrongKind,
} from './shape.ts';
import {
  isNull,
  leaf,
  type Mapping,
  mapEntries,
  type Node,
  shown,
  sliceOf,
  type Text,
  textOfParts,
} from './tree.ts';
import { bareValue, byteCount, decimal } from './units.ts';

/**
 * Compose parses an unquoted `1.10` as 1.1 and `0123` as 83. Skep does the same, because a database may have been
 * initialized with such a password.
 */
function asText(node: Text, context: Context): Text {
  const value = node.isBare ? bareValue(node.value) : undefined;
  if (value === undefined || String(value) === node.value) return node;
  if (typeof value !== 'boolean') {
    const like = 'for example, 1.10 becomes 1.1 and 010 becomes 8';
    warn(
      node,
      context,
      `YAML parses this as a number and changes it (${like}). Put it in quotes to preserve it.`,
    );
  }
  return textOfParts([{ text: String(value) }], node.place);
}

export const text = single('a single value', asText);
export const texts = listOf(text);

function parsed(
  wanted: string,
  parse: (text: string, isBare: boolean) => number | boolean | undefined,
): Shape {
  return single(wanted, (node, context) => {
    const value = parse(node.value, node.isBare === true);
    if (value === undefined) return refuse(node, context, `${shown(node)} is not ${wanted}.`);
    return { kind: 'simple', value, place: node.place, parts: node.parts };
  });
}

function numberOf(text: string, isBare: boolean): number | undefined {
  const value = isBare ? bareValue(text) : decimal(text);
  return value === undefined || typeof value === 'boolean' ? undefined : Number(value);
}

export function whole(least: number, most = Number.MAX_SAFE_INTEGER): Shape {
  const range = most === Number.MAX_SAFE_INTEGER ? `of ${least} or more` : `from ${least} to ${most}`;
  return parsed(`a whole number ${range}`, (text, isBare) => {
    const value = numberOf(text, isBare) ?? Number.NaN;
    return Number.isInteger(value) && value >= least && value <= most ? value : undefined;
  });
}

export const count = whole(0);
/** -1 means no limit. */
export const limit = whole(-1);
export const number = parsed('a number', numberOf);
export const fraction = parsed('a number of 0 or more, such as 0.5', (text, isBare) => {
  const value = numberOf(text, isBare);
  return value !== undefined && value >= 0 ? value : undefined;
});
export const flag = parsed('true or false', (text) =>
  /^(true|yes|y|on)$/i.test(text) ? true : /^(false|no|n|off)$/i.test(text) ? false : undefined,
);
export const duration = parsed('a duration with a unit, such as 30s or 1m30s', durationMs);
export const bytes = parsed('a size such as 512m or 2g', byteCount);
export const microseconds = parsed('a number of microseconds, or a duration such as 400ms', (text) => {
  const ms = durationMs(/^\d+$/.test(text) ? `${text}us` : text);
  return ms === undefined ? undefined : Math.round(ms * 1000);
});

const octal = parsed('a file mode such as 0440', (text, isBare) => {
  const mode = isBare
    ? numberOf(text, true)
    : /^(0o)?[0-7]+$/.test(text)
      ? Number.parseInt(text.replace('o', ''), 8)
      : -1;
  return mode !== undefined && Number.isInteger(mode) && mode >= 0 && mode <= 0o7777 ? mode : undefined;
});

export const fileMode = single('a file mode such as 0440', (node, context) => {
  // JSON has no octal numbers, so 288 is a legitimate way to write 0440.
  if (node.isBare && /^1?[4-7][0-7]{2}$/.test(node.value)) {
    const meaning = `0${Number(node.value).toString(8)}`;
    warn(
      node,
      context,
      `Without a leading 0, ${node.value} is decimal and equals ${meaning}. Did you mean 0${node.value}?`,
    );
  }
  return octal(node, context);
});

export const oneOf = (...words: readonly string[]): Shape =>
  single(`one of ${words.join(', ')}`, (node, context) => {
    if (words.includes(node.value)) return node;
    const meant = didYouMean(node.value, words);
    return refuse(
      node,
      context,
      `${shown(node)} is not one of ${words.join(', ')}${meant ? `: ${meant}` : '.'}`,
    );
  });

export const checked = (wanted: string, isRight: (text: string) => boolean): Shape =>
  single(wanted, (node, context) =>
    isRight(node.value) ? node : refuse(node, context, `${shown(node)} is not ${wanted}.`),
  );

/** Rebases a path from a file in another directory onto the project directory. */
export function rebased(node: Text, { base, lookup }: Context): Text {
  const home = /^~(\/|$)/.test(node.value) ? lookup('HOME')?.text : undefined;
  if (home) return textOfParts([{ text: home }, ...sliceOf(node, 1).parts], node.place);
  if (base === '.' || /^([/~\\]|[a-z]:[\\/])/i.test(node.value) || isRemote(node.value)) return node;
  const path = joinPath(base, node.value);
  return textOfParts([{ text: /^(\/|\.\.?(\/|$))/.test(path) ? path : `./${path}` }], node.place);
}

export const localPath = single('a path', rebased);

/** Accepts both `- NAME=VALUE` and `NAME: VALUE`. `absent` handles a name without a value. */
function pairs(absent: (name: string, node: Node, context: Context) => Node | undefined): Shape {
  const settle = (node: Mapping, context: Context): Mapping =>
    mapEntries(node, (value, name) => {
      const settled = isNull(value) && value.tag !== 'reset' ? absent(name, value, context) : value;
      return settled && { ...settled, isAtomic: true };
    });
  const fromMapping = mappingOfAny((node, context) => {
    if (String(context.path.at(-1)).includes('${')) {
      warn(node, context, 'Variables are not interpolated in keys. Use the list syntax: - NAME=VALUE.');
    }
    return isNull(node) ? node : text(node, context);
  });
  return (node, context) => {
    const given = either('a list of NAME=VALUE, or a mapping', { mapping: fromMapping, list: fromList })(
      node,
      context,
    );
    return given?.kind === 'mapping' ? settle(given, context) : undefined;
  };
}

function fromList(node: Node, context: Context): Mapping {
  const entries = new Map<string, Node>();
  const add: Shape = (item, inner) => {
    if (item.kind !== 'text') return wrongKind(item, inner, 'NAME=VALUE');
    const sign = item.value.indexOf('=');
    if (sign === 0 || item.value === '') return refuse(item, inner, 'The name is missing. Use NAME=VALUE.');
    if (sign < 0) entries.set(item.value, leaf(null, item.place));
    else entries.set(item.value.slice(0, sign), sliceOf(item, sign + 1));
    return item;
  };
  if (node.kind === 'list')
    for (const [index, item] of node.items.entries()) child(add, item, index, context);
  return { kind: 'mapping', entries, place: node.place };
}

function inherited(name: string, node: Node, { lookup }: Context): Node | undefined {
  const value = lookup(name);
  return value && textOfParts([partOf(name, value)], node.place);
}

export const labels = pairs((_, node) => leaf('', node.place));
export const environment = pairs((name, node, context) => inherited(name, node, context) ?? node);
export const buildArguments = pairs(inherited);
export const options = mappingOfAny((node, context) =>
  isNull(node) ? leaf('', node.place) : text(node, context),
);
