/** `.env`, `env_file` and `label_file`, read as Compose reads them. */
import { encryptedWith } from '../../model/encrypted-file.ts';
import type { Place } from './finding.ts';
import { interpolate, type Lookup, type Scope } from './interpolate.ts';
import { checkPasted, newlinesIn } from './pasted.ts';

export interface EnvEntry {
  readonly text: string;
  readonly place: Place;
}

const escapes: Readonly<Record<string, string>> = {
  a: '\u0007',
  b: '\b',
  f: '\f',
  n: '\n',
  r: '\r',
  t: '\t',
  v: '\v',
  $: '$$',
  '"': '"',
  '\\': '\\',
};

const statement = /[ \t]*(?:export[ \t]+)?([\p{L}\p{N}_.[\]-]+)[ \t]*(?:([=:])[ \t]*|(?=\n|$))/uy;
const rawStatement = /[ \t]*([^\s=]+)(?:(=)|(?=\n|$))/y;
const nothing = /[ \t]*(?:#[^\n]*)?(?:\n|$)/y;

function matchAt(pattern: RegExp, text: string, index: number): RegExpExecArray | null {
  pattern.lastIndex = index;
  return pattern.exec(text);
}

/**
 * Adds the file's variables to `entries`. A value may use the scope's variables, and then those of `entries`.
 * @param isRaw `format: raw`: a value is the rest of its line, with its quotes and dollar signs
 */
export function readEnvFile(
  { text, file, isRaw = false }: { readonly text: string; readonly file: string; readonly isRaw?: boolean },
  entries: Map<string, EnvEntry>,
  outer: Scope,
): void {
  const { report } = outer;
  const tool = encryptedWith(text);
  if (tool !== undefined)
    return report.refuse({ file, line: 0 }, [], `The file is encrypted with ${tool}. Decrypt it first.`);

  const lookup: Lookup = (name) => {
    const entry = entries.get(name);
    return outer.lookup(name) ?? (entry && { text: entry.text, from: '.env' });
  };
  for (let index = 0, line = 1; index < text.length; ) {
    const place = { file, line };
    let end = lineEnd(text, index);
    const head = matchAt(nothing, text, index)
      ? undefined
      : matchAt(isRaw ? rawStatement : statement, text, index);
    if (head === null) {
      const before = report.refusals;
      checkPasted(text.slice(index, end), false, place, report);
      if (report.refusals === before)
        report.refuse(place, [], 'Expected NAME=VALUE, or a comment starting with #.');
    } else if (head) {
      const [all, name = '', sign] = head;
      const start = index + all.length;
      let value = sign ? text.slice(start, end) : outer.lookup(name)?.text;
      if (sign && !isRaw) ({ value, end } = valueAt(text, start, name, place, { lookup, report }));
      if (value !== undefined) entries.set(name, { text: value, place });
      report.spend(1 + ((value?.length ?? 0) >> 5), place);
    }
    line += 1 + newlinesIn(text.slice(index, end));
    index = end + 1;
  }
}

function lineEnd(text: string, from: number): number {
  const end = text.indexOf('\n', from);
  return end < 0 ? text.length : end;
}

function valueAt(text: string, start: number, name: string, place: Place, scope: Scope) {
  const filled = (template: string): string =>
    interpolate(template, place, [name], scope)
      .map((part) => part.text)
      .join('');
  const quote = text[start];
  if (quote !== '"' && quote !== "'") {
    const end = lineEnd(text, start);
    const [value = ''] = text.slice(start, end).split(' #');
    checkPasted(value, false, place, scope.report);
    return { value: filled(value.trimEnd()), end };
  }
  let close = start + 1;
  while (close < text.length && text[close] !== quote) close += text[close] === '\\' ? 2 : 1;
  if (close >= text.length) {
    scope.report.refuse(
      place,
      [name],
      `The value has an unterminated ${quote} quote. Add the closing ${quote}.`,
    );
    return { value: '', end: text.length };
  }
  if (!matchAt(nothing, text, close + 1)) {
    const advice = `Quote the whole value, and escape inner quotes as \\${quote}.`;
    scope.report.refuse(place, [name], `Unexpected text after the closing quote. ${advice}`);
  }
  const inside = text.slice(start + 1, close);
  checkPasted(inside, true, place, scope.report);
  const value =
    quote === "'"
      ? inside.replace(/\\./gs, (pair) => (pair === "\\'" ? "'" : pair))
      : filled(inside.replace(/\\(0[0-3][0-7]{2}|.)/gs, unescaped));
  return { value, end: lineEnd(text, close) };
}

function unescaped(all: string, code: string): string {
  return code.length > 1 ? String.fromCharCode(Number.parseInt(code, 8)) : (escapes[code] ?? all);
}
