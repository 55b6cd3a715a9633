/**
 * Keeps clients from sending a read twice, without the cost of the relay.
 *
 * HAProxy gives a later request of a connection no answer when its instance closes without one: see haproxy-relay.ts. But
 * the rules of `tcp-response` see that end first. They call Lua only then, and Lua answers in place of HAProxy.
 */
import { type Line, quoted } from './haproxy-text.ts';

/** @param texts the bodies of the route's error pages. HAProxy needs Lua for this, and Debian's has it */
export const unansweredRules = (texts: { readonly 502: string; readonly 504: string }): Line[] => [
  '.if feature(LUA)',
  // The route has the limit that counts.
  'tcp-response inspect-delay 24d',
  'tcp-response content accept if { http_first_req }',
  'tcp-response content set-var(res.sent) date(0,ms) unless { var(res.sent) -m found }',
  // This condition waits until the head of the answer is there, or the connection has ended.
  'tcp-response content accept if { status gt 0 }',
  `tcp-response content lua.unanswered ${quoted(texts[502])} ${quoted(texts[504])}`,
  '.endif',
];

/** A time-out ends the connection too, and only the clock shows the difference. A visitor who has left is no error. */
export const unansweredScript = `core.register_action('unanswered', { 'tcp-res' }, function(txn, failed, slow)
  if not txn.req:may_recv() then return end
  local isSlow = txn.f:date(0, 'ms') - txn:get_var('res.sent') > txn.f:cur_server_timeout() - 20
  txn:done(txn:reply({
    status = isSlow and 504 or 502,
    headers = { ['content-type'] = { 'text/plain' }, ['cache-control'] = { 'no-store' } },
    body = (isSlow and slow or failed) .. '\\n',
  }))
end, 2)`;
