/** Converts `redirectregex` when it sends all of a route's requests to one URL or one other host. */
import { anyHost, barePath, type RouteSpec } from '../../model/route.ts';
import type { Effects } from './effects.ts';
import { isTrue, valueOf } from './settings.ts';

/**
 * Allows literal text, a few optional parts and a trailing catch-all group. Anything more could treat a route's
 * requests differently.
 */
const simple =
  /^\^?(?:[\w/:-]|\\[./]|\.|(?<=http)s\?|\((?:\?:)?(?:www\\?\.|https\?|http\|https)\)\??|(?<=\/)\?|\(\.\*\))*?(?:\(\/?\.[*+]\)|\.[*+])?\$?$/;

type Outcome = Pick<RouteSpec, 'redirect'> & { readonly toHttps?: boolean };

export function redirectOf({ redirects }: Effects, host: string, path: string, scheme: string): Outcome {
  for (const { settings, at } of redirects) {
    const [regex = '', replacement = ''] = [valueOf(settings, 'regex'), valueOf(settings, 'replacement')];
    if (regex === '') continue;
    // Limit optional parts, since each can double the backtracking.
    const isUsable =
      regex.length <= 300 &&
      regex.split('.*').length <= 3 &&
      regex.split('?').length <= 9 &&
      simple.test(regex) &&
      !host.startsWith(anyHost);
    const outcome = isUsable ? tried(new RegExp(regex), replacement, `${scheme}://${host}`, path) : undefined;
    if (outcome === undefined)
      at.warn('A Skep route cannot redirect only some of its requests, so this redirect is ignored.');
    else if (outcome.redirect)
      return {
        redirect: { ...outcome.redirect, ...(isTrue(valueOf(settings, 'permanent')) && { permanent: true }) },
      };
    else if (outcome.toHttps) return outcome;
  }
  return {};
}

/** Tests the expression on sample URLs for the route. Returns undefined if no route redirect is equivalent. */
function tried(regex: RegExp, replacement: string, site: string, path: string): Outcome | undefined {
  const bare = barePath(path);
  const paths = path.endsWith('$') ? [bare] : [bare || '/', `${bare}/a`, `${bare}/b/c?d`];
  const results = paths.map((one) =>
    regex.test(site + one)
      ? (site + one).replace(
          regex,
          replacement.replace(/\$\{(\d+)\}/g, (_, group: string) => `$${group.padStart(2, '0')}`),
        )
      : undefined,
  );
  const [first] = results;
  if (results.every((one) => one === undefined)) {
    // No sample matched, so the expression targets either another host (as when `www` and the bare name share a router)
    // or other paths.
    return /^\^?https?\??:\\?\/\\?\/[\w\\.-]+\\?\/?\(?\/?\.[*+]\)?\$?$/.test(regex.source) ? {} : undefined;
  }
  if (first === undefined || !/^https?:\/\//.test(first)) return undefined;
  const prefix = first.slice(0, -(paths[0] ?? '').length);
  if (results.every((one, at) => one === prefix + paths[at])) {
    if (prefix === site) return {};
    return prefix === site.replace('http:', 'https:')
      ? { toHttps: true }
      : { redirect: { to: prefix, keepPath: true } };
  }
  return results.every((one) => one === first) ? { redirect: { to: first } } : undefined;
}
