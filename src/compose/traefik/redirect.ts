/** The middleware `redirectregex`, where it sends all requests of a route to one address, or to one other host. */
import { anyHost, barePath, type RouteSpec } from '../../model/route.ts';
import type { Effects } from './effects.ts';
import { isTrue, valueOf } from './settings.ts';

/** Plain text, a few optional pieces, and a group for the rest. More could treat the requests of one route differently. */
const simple =
  /^\^?(?:[\w/:-]|\\[./]|\.|(?<=http)s\?|\((?:\?:)?(?:www\\?\.|https\?|http\|https)\)\??|(?<=\/)\?|\(\.\*\))*?(?:\(\/?\.[*+]\)|\.[*+])?\$?$/;

type Outcome = Pick<RouteSpec, 'redirect'> & { readonly toHttps?: boolean };

export function redirectOf({ redirects }: Effects, host: string, path: string, scheme: string): Outcome {
  for (const { settings, at } of redirects) {
    const [regex = '', replacement = ''] = [valueOf(settings, 'regex'), valueOf(settings, 'replacement')];
    if (regex === '') continue;
    // Each optional piece doubles the ways that the expression may have to try.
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

/** Applies the expression to some addresses of the route. Undefined: no redirect of a route does the same. */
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
    // It is for another host, as when `www` and the bare name share a router. Or it is for paths that were not tried.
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
