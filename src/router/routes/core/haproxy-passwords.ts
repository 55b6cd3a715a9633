/** Basic authentication for routes, supporting all of htpasswd's hash formats. */
import { hashKindOf } from '../../../model/password-hash.ts';
import { type RouteSpec, routeName } from '../../../model/route.ts';
import { routeId } from './haproxy-targets.ts';
import { type Line, page, quoted, section } from './haproxy-text.ts';

type Users = NonNullable<RouteSpec['users']>;

const ofKind = (users: Users, ...kinds: readonly string[]): Users =>
  users.filter(({ hash }) => kinds.includes(hashKindOf(hash) ?? ''));

const isSlow = (users: Users): boolean => ofKind(users, 'bcrypt', 'apr1').length > 0;

export const needsApr1 = ({ users = [] }: RouteSpec): boolean => ofKind(users, 'apr1').length > 0;

/** A reload clears the stick tables, so a password change takes effect immediately. */
export function passwordSections(route: RouteSpec): Line[] {
  const { users } = route;
  if (users === undefined) return [];
  const id = routeId(route);
  const listed = ofKind(users, 'quick', 'bcrypt').map(
    ({ name, hash }) => `user ${quoted(name)} password ${quoted(hash)}`,
  );
  return [
    section(`userlist ${id}:users`, listed),
    isSlow(users) && section(`backend ${id}:logins`, ['stick-table type binary len 32 size 10k expire 10m']),
    isSlow(users) &&
      section(`backend ${id}:checks`, [
        'stick-table type ipv6 size 100k expire 10s store http_req_rate(10s)',
      ]),
  ];
}

export const checksIn10s = 20;

export function passwordRules(route: RouteSpec): Line[] {
  const { users } = route;
  if (users === undefined) return [];
  const id = routeId(route);
  const admit = (condition: string): string =>
    `http-request set-var(req.admitted) int(1) if !admitted ${condition}`;
  const is = (name: string): string => `{ var(req.user) -m str -- ${quoted(name)} }`;
  const login = 'http_auth_pass,concat(:,req.user),digest(sha256)';
  const beforeSlowCheck = [
    admit(`{ ${login},in_table(${id}:logins) }`),
    `http-request track-sc2 src,ipmask(32,64) table ${id}:checks if !admitted { var(req.user) -m found }`,
    `http-request deny status 429 hdr retry-after 10 ${page('Too many login attempts.')} if { sc2_http_req_rate gt ${checksIn10s} }`,
  ];
  return [
    'acl admitted var(req.admitted) -m found',
    'http-request set-var(req.user) http_auth_user',
    ...(isSlow(users) ? beforeSlowCheck : []),
    admit(`{ http_auth(${id}:users) }`),
    ...ofKind(users, 'sha1').map(({ name, hash }) =>
      admit(
        `${is(name)} { http_auth_pass,digest(sha1),base64 -m str -- ${quoted(hash.slice('{SHA}'.length))} }`,
      ),
    ),
    ...ofKind(users, 'apr1').map(({ name, hash }) => {
      const [, , salt, sum = ''] = hash.split('$');
      return admit(`${is(name)} { lua.apr1(${salt}) -m str -- ${quoted(sum)} }`);
    }),
    `http-request auth realm ${quoted(routeName(route))} unless admitted`,
    isSlow(users) && `http-request track-sc1 ${login} table ${id}:logins`,
  ];
}

/** Apache's MD5-crypt variant, which is htpasswd's default but is not supported by crypt(3). */
export const apr1Script = `core.register_fetches('apr1', function(txn, salt)
  local key = txn.sf:http_auth_pass()
  if #key > 256 then return '' end
  local function md5(text) return txn.sc:digest(text, 'md5') end
  local text = key .. '$apr1$' .. salt .. md5(key .. salt .. key):rep(16):sub(1, #key)
  local bits = #key
  while bits > 0 do
    text = text .. (bits & 1 == 1 and '\\0' or key:sub(1, 1))
    bits = bits >> 1
  end
  local sum = md5(text)
  for round = 0, 999 do
    local odd = round & 1 == 1
    sum = md5((odd and key or sum) .. (round % 3 > 0 and salt or '') .. (round % 7 > 0 and key or '') .. (odd and sum or key))
  end
  local alphabet, result = './0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz', ''
  for _, group in ipairs({{1, 7, 13}, {2, 8, 14}, {3, 9, 15}, {4, 10, 16}, {5, 11, 6}, {12}}) do
    local value = 0
    for _, at in ipairs(group) do value = value << 8 | sum:byte(at) end
    for _ = 0, #group do
      result = result .. alphabet:sub((value & 63) + 1, (value & 63) + 1)
      value = value >> 6
    end
  end
  return result
end)`;
