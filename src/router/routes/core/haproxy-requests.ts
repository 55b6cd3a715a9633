/** Finds in-flight requests in the output of HAProxy's `show sess`. */
import type { OpenRequests } from '../../../api/networking/connection-shapes.ts';
import { durationMs } from '../../../model/units.ts';
import { streamSilenceMs } from './haproxy-limits.ts';
import { loginBackend } from './haproxy-login.ts';
import type { Target } from './haproxy-targets.ts';

/** `scb=[8,` means an established backend connection. A request that is still waiting for one has another state. */
const stream = /^0x\w+: .* be=(\S+) .* age=(\S+) .* scb=\[8,.* exp=(\S*)/gm;

/** Parses a duration such as `59m57s`. Anything else, such as `<NEVER>`, counts as 0. */
const msOf = (text: string): number => durationMs(text) ?? 0;

/** Excludes TCP routes, WebSockets and EventSources, which are open-ended and should not be waited for. */
export function openRequestsIn(text: string, targets: readonly Target[]): OpenRequests {
  const byBackend = new Map<string, Pick<Target, 'route' | 'guid'>>();
  for (const { backend, route, guid } of targets) {
    byBackend.set(backend, { route, guid });
    if (route.forwardAuth) byBackend.set(loginBackend(route), { route, guid: route.forwardAuth.guid });
  }
  const open = new Map<string, OpenRequests['open'][number]>();
  for (const [, backend = '', age = '', expires = ''] of text.matchAll(stream)) {
    const { route, guid = '' } = byBackend.get(backend) ?? {};
    if (route?.protocol !== 'http') continue;
    const isEndless = msOf(expires) > Math.max(streamSilenceMs, route.timeoutMs ?? 0) + 60_000;
    if (isEndless) continue;
    const key = `${guid} ${age}`;
    open.set(key, { guid, ageMs: msOf(age), count: (open.get(key)?.count ?? 0) + 1 });
  }
  return { open: [...open.values()] };
}
