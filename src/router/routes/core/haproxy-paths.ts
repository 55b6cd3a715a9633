/**
 * Selects among one hostname's routes by normalized path, so `//admin`, `/x/../admin` and `/%61dmin` all match
 * `/admin`. The instance receives the original bytes.
 */
import { barePath } from '../../../model/route.ts';
import { type Line, page, quoted } from './haproxy-text.ts';

/** An access-restricted route within a site. */
export interface GuardedPath {
  readonly site: string;
  readonly path: string;
  readonly backend: string;
}

/**
 * HAProxy refuses to decode a path with a `%` that begins no escape, so `#` stands in for that. No path holds `#` or `?`.
 * No step may make the text longer: `regsub` of HAProxy 2.6 does not check that its result fits.
 */
const decodable = "regsub('%([0-9a-f]{2})','?\\1',gi),regsub(%,'#',g),regsub('[?]',%,g)";

/** Some applications also treat `/admin%2Fx`, `/admin\x` and `/admin;a/x` as `/admin/x`. */
const loosely = "url_dec,regsub('(;[^/]*|/|\\x5c)+',/,g)";

const steps = [
  'percent-decode-unreserved strict',
  'path-merge-slashes',
  'path-strip-dot',
  'path-strip-dotdot full',
];
const refuse = `http-request deny status 400 ${page('The request path is ambiguous.')} if`;

/**
 * Replaces the site in `txn.route` with a backend.
 * @param map the file that maps a site and path to a backend
 */
export function byPath(map: string, guarded: readonly GuardedPath[]): Line[] {
  const routeOf = (path: string): string => `var(req.site),concat(,${path},/?),map_beg(${map},no-route)`;
  const leadsElsewhere = (path: string): string => `!{ ${routeOf(path)},strcmp(txn.route) eq 0 }`;
  return [
    'acl site var(txn.route) -m beg /',
    'acl guarded var(req.site) -m beg /guarded/',
    'acl untidy var(req.sent) -m found',
    'http-request set-var(req.site) var(txn.route) if site',
    'http-request set-var(req.bytes) path if site',
    // HAProxy can only normalize the request itself, so temporarily replace its path with a copy that has no query.
    "http-request set-var(req.sent) pathq if site { path_sub % // /. '/\\' }",
    `http-request set-pathq ${quoted(`%[path,${decodable}]`)} if untidy`,
    `http-request set-var(req.whole) ${quoted(`path,url_dec,regsub('[;\\x5c]',/,g)`)} if untidy guarded`,
    ...steps.map((step) => `http-request normalize-uri ${step} if untidy`),
    'http-request set-var(req.path) path if site',
    'http-request set-pathq %[var(req.sent)] if untidy',
    `http-request set-var(txn.route) ${routeOf('req.path')} if site`,
    `http-request set-var(txn.tidy) ${quoted("var(req.path),regsub('#',%,g)")} if untidy ${leadsElsewhere('req.bytes')}`,
    `http-request set-var(req.loose) ${quoted(`var(req.path),${loosely}`)} if guarded`,
    `${refuse} guarded { var(req.loose),concat(/) -m sub /../ /./ }`,
    `${refuse} guarded ${leadsElsewhere('req.loose')}`,
    // Applications disagree on these paths: some do not resolve `..`, and some read `//a/b` as path `/b` on host `a`.
    'acl doubtful var(txn.tidy) -m found',
    'acl doubtful var(req.whole),concat(/) -m sub /../',
    'acl doubtful var(req.whole) -m beg //',
    ...guarded.map((one) => `${refuse} untidy doubtful ${passesBy(one)}`),
  ];
}

/** However a path is interpreted, it can only match a route if it contains the route's last segment. */
function passesBy({ site, path, backend }: GuardedPath): string {
  // After a decoded `?`, url_dec turns `+` into a space.
  const segment = barePath(path).replace(/^.*(\/[^+]*).*/, '$1') || '/';
  return `{ var(req.site) -m str ${site} } { var(req.whole) -m sub ${segment} } !{ var(txn.route) -m str -- ${backend} }`;
}

/** For routes that rewrite the path: normalizes it first if the client spelled the route's prefix differently. */
export const tidyPath = 'http-request set-path %[var(txn.tidy)] if { var(txn.tidy) -m found }';
