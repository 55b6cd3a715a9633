/**
 * Prevents clients from sending a read twice, without the cost of the relay.
 * If an instance closes without responding, HAProxy returns no error on a reused client connection; see
 * haproxy-relay.ts. The `tcp-response` rules see the close first, and only then call Lua to send the error.
 */
import { type Line, quoted } from './haproxy-text.ts';

/** @param texts the bodies of the route's error pages. HAProxy needs Lua for this, and Debian's has it */
export const unansweredRules = (texts: { readonly 502: string; readonly 504: string }): Line[] => [
  '.if feature(LUA)',
  // The route's own timeout applies instead.
  'tcp-response inspect-delay 24d',
  'tcp-response content accept if { http_first_req }',
  'tcp-response content set-var(res.sent) date(0,ms) unless { var(res.sent) -m found }',
  // This condition waits until the response headers arrive or the connection closes.
  'tcp-response content accept if { status gt 0 }',
  `tcp-response content lua.unanswered ${quoted(texts[502])} ${quoted(texts[504])}`,
  '.endif',
];

/**
 * A timeout also closes the connection, so elapsed time decides between 504 and 502. A client disconnect is not an
 * error.
 */
export const unansweredScript = `core.register_action('unanswered', { 'tcp-res' }, function(txn, failed, slow)
  if not txn.req:may_recv() then return end
  local isSlow = txn.f:date(0, 'ms') - txn:get_var('res.sent') > txn.f:cur_server_timeout() - 20
  txn:done(txn:reply({
    status = isSlow and 504 or 502,
    headers = { ['content-type'] = { 'text/plain' }, ['cache-control'] = { 'no-store' } },
    body = (isSlow and slow or failed) .. '\\n',
  }))
end, 2)`;
