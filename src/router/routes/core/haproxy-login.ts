/**
 * Forward auth for routes. For each request, a Lua action sends an auth request through HAProxy itself, which validates
 * the response and limits its time and size. The script therefore only reads well-formed HTTP.
 */
import { type RouteSpec, routeName } from '../../../model/route.ts';
import { shortlyShared } from './haproxy-pool.ts';
import { refuseDotSegments } from './haproxy-rewrite.ts';
import { routeId, type Target } from './haproxy-targets.ts';
import { type Line, page, quoted, section } from './haproxy-text.ts';

/** Space reserved in a request for headers from the login service. */
export const loginHeaderBytes = 8_192;
export const answerMaxBytes = 60_000;
export const loginMaxMs = 10_000;
const backendHeader = 'x-skep-login';

/** Applies separately to connecting, the response headers and the response body. */
const limitMs = ({ timeoutMs = Number.POSITIVE_INFINITY }: RouteSpec): number =>
  Math.min(timeoutMs, loginMaxMs);
export const loginBackend = (route: RouteSpec): string => `${routeId(route)}:login`;
const socketIn = (folder: string): string => `unix@${folder}/login.sock`;

export const loginFrontend = (folder: string): string =>
  section('frontend login', [
    `bind ${quoted(socketIn(folder))} user haproxy mode 600`,
    `use_backend %[req.hdr(${backendHeader})]`,
  ]);

export function loginSection(target: Target | undefined): Line {
  if (target?.loginAt === undefined) return false;
  const { route, loginAt } = target;
  const says = (what: string): string =>
    page(
      `${routeName(route)} is unavailable: its authentication service ${route.forwardAuth?.guid} ${what}.`,
    );
  return section(`backend ${loginBackend(route)}`, [
    `retries ${Math.ceil(limitMs(route) / 1_000)}`,
    `timeout server ${limitMs(route)}`,
    `http-request del-header ${backendHeader}`,
    `http-response wait-for-body time ${limitMs(route)}`,
    'http-response set-var(res.head) res.hdrs,length',
    `http-response deny status 502 ${says(`returned a response larger than ${answerMaxBytes} bytes`)} if { res.body_len,add(res.head) gt ${answerMaxBytes} }`,
    `http-error status 502 ${says('returned an invalid response')}`,
    `http-error status 503 ${says('is not responding')}`,
    `http-error status 504 ${says('did not respond in time')}`,
    // The `-` in the server name includes its address in the config's mark, so a new address triggers a reload.
    `server login-service ${loginAt} ${shortlyShared}`,
  ]);
}

/** Removes both the `-` and `_` spellings of a header, since some frameworks treat them as the same. */
const removal = (name: string): string =>
  `http-request del-header ${quoted(`(?i)^${name.replace(/[-_]/g, '[-_]')}$`)} -m reg`;

export function loginRules(route: RouteSpec): Line[] {
  if (route.forwardAuth === undefined) return [];
  const { path, headers = [] } = route.forwardAuth;
  const names = [...new Map(headers.map((name) => [name.toLowerCase(), name])).values()];
  const words = [loginBackend(route), path, `,${names.join(',')}`, String(3 * limitMs(route))];
  return [
    // The login service decides by host and path, so it must read them as the edge and the instance do.
    `http-request deny status 400 ${page('The hostname is ambiguous.')} unless { req.fhdr(host) -m reg '^([\\w.-]+|\\[[\\da-fA-F:]+\\])(:\\d+)?$' }`,
    refuseDotSegments,
    `http-request lua.login ${words.map(quoted).join(' ')}`,
    // After an error in the script HAProxy continues to the next rule.
    `http-request deny status 502 ${page(`${routeName(route)} is unavailable: its authentication service returned an invalid response.`)} unless { var(req.logged_in) -m found }`,
    ...names.flatMap((name, at) => [
      removal(name),
      `http-request add-header ${name} %[var(req.login${at + 1})] if { var(req.login${at + 1}) -m found }`,
    ]),
  ];
}

/**
 * Strips auth headers on an LRP's other routes too, since it trusts them everywhere. Clients can still send
 * Authorization and Cookie.
 */
export function loginHeaderRemovals({ route, guid }: Target, routes: readonly RouteSpec[]): Line[] {
  const named = (one: RouteSpec): string[] =>
    one.forwardAuth?.headers?.map((name) => name.toLowerCase()) ?? [];
  const believed = routes.filter(({ targets }) => targets.some((one) => one.guid === guid)).flatMap(named);
  const kept = ['authorization', 'cookie', ...named(route)];
  return [...new Set(believed)].filter((name) => !kept.includes(name)).map(removal);
}

/** Drops `X-Original-URL`, which Authelia would prefer over `X-Forwarded-Uri`. */
export const loginScript = (folder: string): string => `local function set(words)
  local all = {}
  for word in words:gmatch('%S+') do all[word] = true end
  return all
end
local framing = 'connection keep-alive te trailer transfer-encoding content-length upgrade '
local unsent = set(framing .. 'expect host x-forwarded-host x-original-url x-original-uri x-original-method ${backendHeader}')
local unreturned = set(framing)

local function question(txn, backend, path)
  local host = txn.sf:req_fhdr('host'):lower():gsub('%.(:%d+)$', '%1'):gsub('%.$', '')
  local lines = {
    'GET ' .. path .. ' HTTP/1.1', 'host: ' .. host, 'connection: close', '${backendHeader}: ' .. backend,
    'x-forwarded-method: ' .. txn.sf:method(), 'x-forwarded-host: ' .. host, 'x-forwarded-uri: ' .. txn.sf:pathq(),
  }
  for line in txn.sf:req_hdrs():gmatch('[^\\r\\n]+') do
    if not unsent[line:match('^[^:]*'):lower():gsub('_', '-')] then lines[#lines + 1] = line end
  end
  return table.concat(lines, '\\r\\n') .. '\\r\\n\\r\\n'
end

local function read(socket)
  local status, headers, left = 100, nil, ${answerMaxBytes + 4_096}
  local function line()
    local text = socket:receive('*l')
    left = left - #(text or '') - 2
    return left > 0 and text or nil
  end
  local function bytes(count)
    if count == 0 then return '' end
    left = left - count
    local text = left > 0 and socket:receive(count)
    return text and #text == count and text or nil
  end
  for _ = 1, 4 do
    status, headers = tonumber((line() or ''):match('^HTTP/1%.%d (%d%d%d)')), {}
    if not status or status == 101 or status > 599 then return end
    while true do
      local text = line()
      if text == '' then break end
      local name, value = (text or ''):match('^([^:]+): ?(.*)')
      if not name then return end
      name = name:lower()
      headers[name] = headers[name] or {}
      table.insert(headers[name], value)
    end
    if status >= 200 then break end
  end
  if status < 200 then return end
  if status == 204 or status == 304 then return status, headers, '' end
  if headers['content-length'] then return status, headers, bytes(tonumber(headers['content-length'][1])) end
  if not headers['transfer-encoding'] then
    local body = socket:receive(left) or ''
    return status, headers, #body < left and body or nil
  end
  local parts = {}
  while true do
    local size = tonumber((line() or ''):match('^%x+') or '', 16)
    if size == 0 then return status, headers, table.concat(parts) end
    local part = size and bytes(size)
    if not part or not line() then return end
    parts[#parts + 1] = part
  end
end

core.register_action('login', { 'http-req' }, function(txn, backend, path, names, ms)
  local socket = core.tcp()
  socket:settimeout(ms / 1000 + 2)
  local status, headers, body
  if socket:connect([==[${socketIn(folder)}]==]) and socket:send(question(txn, backend, path)) then
    status, headers, body = read(socket)
  end
  socket:close()
  if not body then return end
  if status >= 300 then
    for name in pairs(unreturned) do headers[name] = nil end
    return txn:done(txn:reply({ status = status, headers = headers, body = body }))
  end
  local at = 0
  for name in names:gmatch('[^,]+') do
    at = at + 1
    local values = headers[name:lower()]
    if values then txn:set_var('req.login' .. at, table.concat(values, ', ')) end
  end
  txn:set_var('req.logged_in', true)
end, 4)`;
