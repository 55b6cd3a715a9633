/** Gives each request its id, and logs it. */
import { randomBytes } from 'node:crypto';
import type { IncomingMessage } from 'node:http';
import type { FastifyInstance } from 'fastify';
import { requestIdHeader } from '../../api/paths.ts';
import { checkedRequestId } from '../../api/request-id.ts';
import type { ApiOptions } from './options.ts';

const ids = new WeakMap<IncomingMessage, string>();

const newId = (): string => randomBytes(8).toString('hex');

/** Uses the client's ID or generates one. Throws `InvalidRequest` if the ID is unsafe to log. */
export function assignRequestId(request: IncomingMessage): string {
  const given = request.headers[requestIdHeader];
  const id = given === undefined ? newId() : checkedRequestId(String(given), `the header ${requestIdHeader}`);
  ids.set(request, id);
  return id;
}

/** Always returns an ID, even when a malformed path or ID is rejected before one is assigned. */
export function idForRefusal(request: IncomingMessage): string {
  try {
    return ids.get(request) ?? assignRequestId(request);
  } catch {
    return newId();
  }
}

/** Returns undefined if the request was rejected before an ID was assigned. */
export const requestIdOf = (request: IncomingMessage): string | undefined => ids.get(request);

/** Statuses already covered by the rate-limited refusal log. */
const refusals = [400, 401, 403, 413, 429];
/** Routine requests that clients repeat every few seconds. */
const routine = /^\/v1\/(domains|auth\/challenge|mesh\/sync)/;

/** Logs changes at `info`, and the far more frequent reads at `debug`. */
export function logRequests(app: FastifyInstance, { log, identify }: ApiOptions): void {
  app.addHook('onResponse', async ({ raw, method, url, routeOptions }, reply) => {
    const { statusCode: status, elapsedTime } = reply;
    const isChange = method !== 'GET' && routeOptions.url !== undefined && !routine.test(url);
    log[isChange && !refusals.includes(status) ? 'info' : 'debug']('api.request', {
      requestId: requestIdOf(raw),
      method,
      // Omit the query string, which may contain search terms.
      path: url.split('?')[0]?.slice(0, 200),
      status,
      durationMs: Math.round(elapsedTime),
      actor: identify(raw).actor,
    });
  });
}
