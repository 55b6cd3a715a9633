/** Rewrites request paths using a route's regular expressions. */
import type { RouteSpec } from '../../../model/route.ts';
import { groupsOf, ignoresCase, type Rewrite } from '../../../model/route-rewrite.ts';
import { type Line, page, quoted } from './haproxy-text.ts';

export const rewrittenMaxBytes = 4_096;
/** PCRE does not count every character as a step, so only both limits together bound the time. */
export const mostSteps = 20_000;

const refuseDotsAfter = (start: string): string =>
  `http-request deny status 400 ${page('The request path is ambiguous.')} if { path -m reg -i '${start}(\\.|%2e){1,2}($|[/;\\x5c]|%2f|%5c)' }`;

/** An instance would read `/public/../secret` as `/secret`, escaping the path that was authorized or rewritten. */
export const refuseDotSegments = refuseDotsAfter('(/|\\x5c|%2f|%5c)');

/** Stripping the prefix `/pub` from `/pub../secret` leaves a leading dot segment. */
export const refuseLeadingDots = refuseDotsAfter('^/');

const refuseLong = `http-request deny status 414 ${page(`The request path must not exceed ${rewrittenMaxBytes} bytes.`)} unless { path,length le ${rewrittenMaxBytes} }`;

/** Escapes the `-` in `[\w-.]`, which only PCRE treats as a range. */
const forPcre = (expression: string): string =>
  expression.replace(/(\\[dDwWsS])-|\\./g, (found, kind?: string) => (kind ? `${kind}\\-` : found));

/** `replace-path` replaces all of the path, so two more groups keep what is around the match. */
function rules({ from, to }: Rewrite): Line[] {
  const flags = from.startsWith(ignoresCase) ? ignoresCase : '';
  const search = `(.*?)(?:${forPcre(from.slice(flags.length))})(.*)`;
  const middle = to.replaceAll('%', '%%').replace(/\$(\d)/g, (_, group) => `\\${Number(group) + 1}`);
  // HAProxy treats hitting the match limit as no match, and would forward the original path. This expression does the
  // same work, but matches every path unless it hits the limit.
  const trial = `(*LIMIT_MATCH=${mostSteps})${flags}^(?:${search}|)`;
  return [
    `http-request deny status 400 ${page('The request path is too complex for the rewrite rule.')} unless { path -m reg ${quoted(trial)} }`,
    'http-request unset-var(req.fits)',
    `http-request set-var(req.fits) int(1) if { path -m reg ${quoted(`${flags}^${search}`)} }`,
    // The path must start with a slash at every step, or it would merge with the host in an HTTP/2 URL.
    `http-request replace-path ${quoted(`${flags}^${search}`)} ${quoted(`/\\1${middle}\\${Number(groupsOf(from)) + 2}`)}`,
    "http-request replace-path '^/(/.*)' '\\1' if { var(req.fits) -m found }",
    refuseLong,
  ];
}

export const rewriteRules = ({ rewrite }: RouteSpec): Line[] =>
  rewrite === undefined ? [] : [refuseLong, ...rewrite.flatMap(rules), refuseDotSegments];
