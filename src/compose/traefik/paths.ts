/** Converts path-changing middlewares to route rewrites. */
import { barePath, coversPath } from '../../model/route.ts';
import { type Rewrite, rewriteSchema } from '../../model/route-rewrite.ts';
import type { Apply, Effects } from './effects.ts';
import { find, listOf, valueOf } from './settings.ts';

const maxLength = 256;
const literal = (text: string): string => text.replace(/[$()*+.?[\\\]^{|}]/g, '\\$&');
const anyAtStart = (expressions: readonly string[]): string =>
  expressions.length === 1 && !expressions[0]?.includes('|')
    ? `^${expressions[0]}`
    : `^(?:${expressions.join('|')})`;

/** Returns the rewrite, or an error message if it is invalid. */
function checked(rewrite: Rewrite): Rewrite | string {
  const issue = rewriteSchema.safeParse(rewrite).error?.issues[0];
  if (issue === undefined) return rewrite;
  const why = issue.code === 'too_big' ? `is longer than ${maxLength} characters` : issue.message;
  return `The ${issue.path[0] === 'to' ? 'new path' : 'expression'} ${why}.`;
}

/** An unsupported rewrite stops the plan, because it may be what confines clients to part of the application. */
function add(result: Rewrite | string, { pathSteps }: Effects, at: Parameters<Apply>[2]): void {
  if (typeof result === 'string') at().refuse(result);
  else pathSteps.push({ rewrite: result });
}

export const addPrefix: Apply = (settings, effects, at) => {
  const to = valueOf(settings, 'prefix');
  add(to ? checked({ from: '^', to }) : '"prefix" is required.', effects, at);
};

export const replacePath: Apply = (settings, effects, at) => {
  const to = valueOf(settings, 'path');
  add(to ? checked({ from: '^.*', to }) : '"path" is required.', effects, at);
};

const token = /\\.|\[\^?(?:\\.|[^\]\\])*\]|\(\?P?<\w+>|\(\??|./gs;

/** Converts a Go regular expression to use unnamed groups, and returns the group names in order. */
function fromGo(expression: string) {
  const groups: string[] = [];
  let [depth, hasChoice] = [0, false];
  const tokens = (expression.match(token) ?? []).map((one) => {
    depth += Number(one.startsWith('(')) - Number(one === ')');
    hasChoice ||= depth === 0 && one === '|';
    if (one !== '(' && !/^\(\?P?</.test(one)) return { '\\A': '^', '\\z': '$' }[one] ?? one;
    groups.push(/<(\w+)>/.exec(one)?.[1] ?? '');
    return '(';
  });
  const text = tokens.join('');
  const reachesEnd = tokens.at(-1) === '$' || /(?<!\\)\.[*+]\)?$/.test(text);
  return { text, groups, matchesOnce: !hasChoice && (/^(\(\?i\))?\^/.test(text) || reachesEnd) };
}

export const replacePathRegex: Apply = (settings, effects, at) => {
  const regex = valueOf(settings, 'regex') ?? '';
  if (regex === '' || regex.length > maxLength)
    return at().refuse(`"regex" is required, and must be at most ${maxLength} characters long.`);
  const { text: from, groups, matchesOnce } = fromGo(regex);
  let problem: string | undefined;
  // Go takes the longest name, so `$1x` is group "1x". Unknown groups expand to an empty string.
  const to = (valueOf(settings, 'replacement') ?? '').replace(/\$(?:\{(\w+)\}|(\w+))|\$/g, (all, a, b) => {
    const name = String(a ?? b ?? '');
    const number = /^(0|[1-9]\d*)$/.test(name) ? Number(name) : groups.indexOf(name) + 1 || Number.NaN;
    if (name === '' || number === 0 || (number > 9 && number <= groups.length))
      problem = 'In the replacement, "$" can only refer to groups 1 to 9, as in ${1}.';
    else if (number <= groups.length) return `$${number}`;
    else
      at().warn(
        `The regular expression has no capture group ${all.slice(0, 40)}, so the reference expands to an empty string, as in Traefik.`,
      );
    return '';
  });
  const result = problem ?? checked({ from, to });
  const isReplacement = problem !== undefined || typeof checked({ from, to: '' }) !== 'string';
  add(result, effects, () => at(isReplacement ? find(settings, 'replacement') : undefined));
  if (!matchesOnce)
    at().warn(
      'Traefik replaces every match in the path, but Skep routes replace only the first. Start the expression with ^.',
    );
};

export const stripPrefixRegex: Apply = (settings, { pathSteps }, at) => {
  // Commas separate expressions only in labels.
  const listed = settings.filter(({ key }) => key.startsWith('regex[')).map(({ value }) => value);
  const all = listed.length > 0 ? listed : listOf(settings, 'regex');
  const from = anyAtStart(all.map((one) => fromGo(one.slice(0, 2 * maxLength)).text.replace(/^\^/, '')));
  const result = all.length === 0 ? '"regex" is required.' : checked({ from, to: '' });
  if (typeof result === 'string')
    at().warn(`${result} The middleware is ignored, so instances receive the full path.`);
  else pathSteps.push({ rewrite: result });
};

export const stripPrefix: Apply = (settings, { pathSteps }) => {
  const prefixes = listOf(settings, 'prefixes').filter((one) => one !== '/');
  if (prefixes.length > 0) pathSteps.push({ prefixes });
};

export interface PathChange {
  readonly path: string;
  readonly strips: boolean;
  readonly rewrite: readonly Rewrite[];
  /** The `X-Forwarded-Prefix` value, if a rewrite strips the prefix. */
  readonly prefix?: string | undefined;
}

const asRoutePath = (prefix: string): string => (prefix.endsWith('/') ? prefix.slice(0, -1) : `${prefix}*`);

/**
 * Computes a route's path changes. Prefers `stripPath`, which passes the prefix to the instance, so a prefix that only
 * some requests have gets its own route.
 */
export function pathChanges({ pathSteps }: Effects, path: string, stripsOwn: boolean): PathChange[] {
  const isOwn = (prefix: string): boolean =>
    barePath(asRoutePath(prefix)) === barePath(path).replace(/\/$/, '');
  const isPart = (prefix: string): boolean => !isOwn(prefix) && coversPath(asRoutePath(prefix), path);
  const first = pathSteps.findIndex((step) => !('prefixes' in step) || step.prefixes.some(isPart));
  const later = first < 0 ? [] : pathSteps.slice(first);
  const rewrite = later.map((step) =>
    'prefixes' in step ? { from: anyAtStart(step.prefixes.map(literal)), to: '' } : step.rewrite,
  );
  const prefixesOf = (steps: Effects['pathSteps']) =>
    steps.flatMap((step) => ('prefixes' in step ? step.prefixes : []));
  const prefixes = prefixesOf(first < 0 ? pathSteps : pathSteps.slice(0, first));
  const inner = prefixes.filter((one) => !isOwn(one) && coversPath(path, asRoutePath(one)));
  const [only, second] = first === 0 && !stripsOwn ? prefixesOf(later.slice(0, 1)) : [];
  return [
    { path, strips: stripsOwn || prefixes.some(isOwn), rewrite, prefix: second ? undefined : only },
    ...inner.map((one) => ({ path: asRoutePath(one), strips: true, rewrite })),
  ];
}
