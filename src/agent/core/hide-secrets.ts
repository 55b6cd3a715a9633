/** Masks secrets in container output, which Skep stores and viewers can read. */

import type { Check, Healthcheck } from '../../model/check.ts';
import { innerPassword, isPassword, passwordsOfCommand, spelledPasswords } from '../../model/passwords.ts';
import { containersOf } from '../../model/sidecar-use.ts';
import { allLeaves, type WithSteps } from '../../model/step-tree.ts';

export type Hide = (text: string) => string;

/** Shorter values would match by chance too often. */
const leastChars = 4;
/** The minimum length for a line of a multiline secret. Excludes lines such as `[main]`. */
const leastLineChars = 8;

/** Env files also hold ordinary settings. These values reveal nothing and are common in logs. */
const setting =
  /^(true|false|null|none|auto|default|(en|dis)abled?|https?|info|warn(ing)?|error|debug|trace|production|development|localhost|0\.0\.0\.0|127\.0\.0\.1)$/i;
const wordChar = /[\p{L}\p{N}]/u;

export interface Hidden {
  /** Default: `secret`. */
  readonly kind?: string;
  readonly name: string;
  readonly text: string;
  /** True for the value of a reference. Short ones, such as `3000` or `user`, are masked only as whole words. */
  readonly isRef?: boolean | undefined;
}

/** Adds the JSON-escaped form that programs print, and the collapsed whitespace form used in engine errors. */
function formsOf(line: string): string[] {
  const forms = new Set([line, JSON.stringify(line).slice(1, -1), line.replace(/\s+/g, ' ')]);
  return [...forms].filter((form) => form.length >= leastChars);
}

const startsMax = 256;
const escaped = (char: string): string => `\\u${char.charCodeAt(0).toString(16).padStart(4, '0')}`;

/** Output arrives line by line, so each line of a secret is masked separately. */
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
  // Index by prefix, so a secret with many lines costs no more than a short one.
  const byStart = Map.groupBy(
    parts.sort((a, b) => b.line.length - a.line.length),
    ({ line }) => line.slice(0, leastChars),
  );
  // Hot path for every stored line: a single regex is much faster than the loop below.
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

/** True for a key or generated password. Fragments of URLs, names and sentences appear in logs legitimately. */
const isToken = (line: string): boolean =>
  /^\S{16,4096}$/.test(line) && /\d/.test(line) && /[a-z]/i.test(line) && !/:\/\/|=[^=]/.test(line);

/**
 * Handles secrets wrapped across lines by also masking a prefix at the end of a line, and the remainder at the start of
 * one.
 */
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
 * Extracts the parts of a secret that a program may print separately: each value in an env file, and passwords in other
 * files and URLs.
 * @param names the names of the application and its services
 */
export function valuesIn(text: string, names: readonly string[]): string[] {
  const values = text.split(/[\r\n]+/).flatMap((line) => {
    const [, name = '', sign, rest = ''] = assignment.exec(line) ?? [];
    const [, double, single, bare] = assigned.exec(rest.trimEnd()) ?? [];
    const value = double ?? single ?? bare ?? '';
    // Without `=` or `:`, this may be a sentence about a password.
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
  /** Set only for services from a Compose file. */
  readonly dockerDefaults?: object | undefined;
  readonly sidecars?: readonly Work[] | undefined;
}

/** Returns the literal passwords in a definition. Masking all of its values would make logs unreadable. */
export const spelledIn = (work: Work): Hidden[] => containersOf<Work>(work).flatMap(spelledInOne);

function spelledInOne(work: Work): Hidden[] {
  const { env = [], entrypoint = [], action, checks = [], readinessChecks = [], healthcheck } = work;
  const inside = (line: string): string[] => [
    ...(line.match(innerPassword) ?? []),
    ...spelledPasswords(line),
  ];
  // For Compose services, `skep up` already turned such variables into secrets unless `x-skep.plain` lists them.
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

/** True if a reference is named like a password or used as one. */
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
