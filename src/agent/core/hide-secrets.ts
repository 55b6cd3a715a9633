/** Takes the values of secrets out of what a container wrote. Skep stores such text, and viewers may read it. */

import type { Check, Healthcheck } from '../../model/check.ts';
import { innerPassword, isPassword, passwordsOfCommand, spelledPasswords } from '../../model/passwords.ts';
import { containersOf } from '../../model/sidecar-use.ts';
import { allLeaves, type WithSteps } from '../../model/step-tree.ts';

export type Hide = (text: string) => string;

/** Shorter texts appear everywhere by chance. */
const leastChars = 4;
/** The same for one line of many, such as `[main]`. */
const leastLineChars = 8;

/** Files of variables hold settings, too. These tell nothing, and are in every log. */
const setting =
  /^(true|false|null|none|auto|default|(en|dis)abled?|https?|info|warn(ing)?|error|debug|trace|production|development|localhost|0\.0\.0\.0|127\.0\.0\.1)$/i;
const wordChar = /[\p{L}\p{N}]/u;

export interface Hidden {
  /** Default: `secret`. */
  readonly kind?: string;
  readonly name: string;
  readonly text: string;
  /** It stands for a reference. If it is short, as `3000` or `user`, it is hidden only where it is a whole word. */
  readonly isRef?: boolean | undefined;
}

/** Programs quote a value as JSON does, and the error of an engine has no runs of spaces. */
function formsOf(line: string): string[] {
  const forms = new Set([line, JSON.stringify(line).slice(1, -1), line.replace(/\s+/g, ' ')]);
  return [...forms].filter((form) => form.length >= leastChars);
}

const startsMax = 256;
const escaped = (char: string): string => `\\u${char.charCodeAt(0).toString(16).padStart(4, '0')}`;

/** Output comes line by line, so each line of a value is hidden by itself. */
export function hiderOf(secrets: readonly Hidden[]): Hide {
  const parts = secrets.flatMap(({ kind = 'secret', name, text, isRef }) => {
    const lines = text
      .trim()
      .split(/[\r\n]+/)
      .map((line) => line.trim());
    const least = lines.length === 1 ? leastChars : leastLineChars;
    return lines
      .filter((line) => line.length >= least && !setting.test(line))
      .flatMap(formsOf)
      .map((line) => ({
        mask: `[${kind} ${name}]`,
        line,
        isWord: isRef === true && line.length < leastLineChars,
        mayWrap: lines.length === 1 && isToken(line),
      }));
  });
  // By their beginnings, so that a secret of many lines costs no more than a short one.
  const byStart = Map.groupBy(
    parts.sort((a, b) => b.line.length - a.line.length),
    ({ line }) => line.slice(0, leastChars),
  );
  // Every stored line comes through here, and one expression is much faster than the loop.
  const starts = [...byStart.keys()].map((start) => start.replace(/[^\w]/g, escaped));
  const anyStart = starts.length <= startsMax ? new RegExp(starts.join('|')) : undefined;
  const tokens = parts.filter(({ mayWrap }) => mayWrap).slice(0, tokensMax);
  const hideWhole: Hide = (text) => {
    const first = byStart.size === 0 ? -1 : anyStart === undefined ? 0 : text.search(anyStart);
    if (first < 0) return text;
    let shown = '';
    let from = 0;
    for (let at = first; at < text.length; at = Math.max(at + 1, from)) {
      const part = byStart
        .get(text.slice(at, at + leastChars))
        ?.find(
          ({ line, isWord }) =>
            text.startsWith(line, at) &&
            !(isWord && wordChar.test(text.charAt(at - 1) + text.charAt(at + line.length))),
        );
      if (part === undefined) continue;
      shown += text.slice(from, at) + part.mask;
      from = at + part.line.length;
    }
    return shown + text.slice(from);
  };
  return tokens.length === 0 ? hideWhole : withWraps(hideWhole, tokens);
}

const tokensMax = 64;

/** A key or a generated password. Parts of URLs, names and sentences stand in logs for other reasons. */
const isToken = (line: string): boolean =>
  /^\S{16,4096}$/.test(line) && /\d/.test(line) && /[a-z]/i.test(line) && !/:\/\/|=[^=]/.test(line);

/** A program may wrap a value over lines. So this also hides its beginning at the end of a line, and its rest at the start. */
function withWraps(hide: Hide, tokens: readonly { readonly line: string; readonly mask: string }[]): Hide {
  const all = tokens.map(({ line }) => line).join('\n');
  const mayBeIn = (piece: string): boolean => piece.length === leastLineChars && all.includes(piece);
  return (raw) => {
    const text = hide(raw);
    const body = text.trim();
    if (!mayBeIn(body.slice(0, leastLineChars)) && !mayBeIn(body.slice(-leastLineChars))) return text;
    let shown = body;
    for (const { line, mask } of tokens) {
      if (shown.length >= leastLineChars && line.includes(shown)) shown = mask;
      for (let chars = Math.min(line.length - 1, shown.length); chars >= leastLineChars; chars--) {
        if (shown.startsWith(line.slice(-chars))) shown = mask + shown.slice(chars);
        if (shown.endsWith(line.slice(0, chars))) shown = shown.slice(0, -chars) + mask;
      }
    }
    return text.replace(body, () => shown);
  };
}

/** `NAME=value`, `name: value`, `"name": "value",` and `name value`. */
const assignment = /^\s*(?:export |- )?["']?([\w.-]{1,128})["']?(\s*[=:]\s*|\s+)(\S.*)$/;
/** A value in quotes, or up to a comment. */
const assigned = /^(?:"((?:[^"\\]|\\.)*)"|'([^']*)'|(.*?)(?:\s#|[,;]?\s?$))/;

/**
 * What a program reads out of a secret and may print by itself: each value of a file of variables, and the passwords
 * of other files and of URLs.
 *
 * @param names of the application and its services
 */
export function valuesIn(text: string, names: readonly string[]): string[] {
  const values = text.split(/[\r\n]+/).flatMap((line) => {
    const [, name = '', sign, rest = ''] = assignment.exec(line) ?? [];
    const [, double, single, bare] = assigned.exec(rest.trimEnd()) ?? [];
    const value = double ?? single ?? bare ?? '';
    // Without a sign it may be a sentence about a password.
    if (sign?.trim() === '' && /\s/.test(bare ?? '')) return [];
    if (isPassword(name, value) || name === 'requirepass') return [value];
    return sign === '=' && /^[A-Z_][A-Z\d_]*$/.test(name) && !names.includes(value) ? [value] : [];
  });
  return [...new Set([...values, ...(text.match(innerPassword) ?? [])])];
}

export interface Work extends WithSteps {
  readonly env?: readonly { readonly name: string; readonly value: string }[];
  readonly entrypoint?: readonly string[] | undefined;
  readonly action?: { readonly args: readonly string[] };
  readonly checks?: readonly Check[];
  readonly readinessChecks?: readonly Check[];
  readonly healthcheck?: Healthcheck | undefined;
  /** Only a service of a Compose file has it. */
  readonly dockerDefaults?: object | undefined;
  readonly sidecars?: readonly Work[] | undefined;
}

/** The passwords that a definition spells out. To hide all its values would leave nothing of a log. */
export const spelledIn = (work: Work): Hidden[] => containersOf<Work>(work).flatMap(spelledInOne);

function spelledInOne(work: Work): Hidden[] {
  const { env = [], entrypoint = [], action, checks = [], readinessChecks = [], healthcheck } = work;
  const inside = (line: string): string[] => [
    ...(line.match(innerPassword) ?? []),
    ...spelledPasswords(line),
  ];
  // `skep up` has made a secret of each such variable, unless `x-skep.plain` names it.
  const isNamed = (name: string, value: string) =>
    work.dockerDefaults === undefined && isPassword(name, value);
  const ofChecks = [...checks, ...readinessChecks].map((check) =>
    check.kind === 'command' ? check.args : check.kind === 'http' ? [check.path] : [],
  );
  const runs = allLeaves(work).filter((step) => step.kind === 'run');
  const ofSteps = runs.map(({ path = '', args = [] }) => [path, ...args]);
  const lines = [[...entrypoint, ...(action?.args ?? [])], healthcheck?.test ?? [], ...ofChecks, ...ofSteps];
  return [
    ...[...env, ...runs.flatMap((step) => step.env ?? [])].flatMap(({ name, value }) =>
      [...(isNamed(name, value) ? [value] : []), ...inside(value)].map((text) => ({
        kind: 'variable',
        name,
        text,
      })),
    ),
    ...lines
      .flatMap((words) => inside(words.join(' ')))
      .map((text) => ({ kind: 'password', name: 'of the command', text })),
  ].flatMap((one) => (one.text.includes('${') ? [] : { ...one, isRef: true }));
}

/** Whether a reference is named like a password, or stands in the place of one. */
export function isPasswordRef(
  ref: string,
  { env = [], entrypoint = [], action, sidecars = [] }: Work,
): boolean {
  const mark = 'skep.reference';
  const marked = (text: string): string => text.replaceAll(`\${${ref}}`, mark);
  const lines = [[...entrypoint, ...(action?.args ?? [])].join(' '), ...env.map(({ value }) => value)];
  return (
    isPassword(ref, mark) ||
    sidecars.some((one) => isPasswordRef(ref, one)) ||
    env.some(({ name, value }) => marked(value) !== value && isPassword(name, value)) ||
    lines.flatMap((line) => passwordsOfCommand(marked(line))).some((password) => password.includes(mark))
  );
}
