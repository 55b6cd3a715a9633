/** Gives each request its id, and logs it. */
import { randomBytes } from 'node:crypto';
import type { IncomingMessage } from 'node:http';
import type { FastifyInstance } from 'fastify';
import { requestIdHeader } from '../../api/paths.ts';
import { checkedRequestId } from '../../api/request-id.ts';
import type { ApiOptions } from './options.ts';

const ids = new WeakMap<IncomingMessage, string>();

const newId = (): string => randomBytes(8).toString('hex');

/** Takes the id of the client, or makes one. Throws `InvalidRequest` for one that may not go into a log. */
export function assignRequestId(request: IncomingMessage): string {
  const given = request.headers[requestIdHeader];
  const id = given === undefined ? newId() : checkedRequestId(String(given), `the header ${requestIdHeader}`);
  ids.set(request, id);
  return id;
}

/** Returns an id for every refusal. The server refuses a broken path or a wrong id before it assigns one. */
export function idForRefusal(request: IncomingMessage): string {
  try {
    return ids.get(request) ?? assignRequestId(request);
  } catch {
    return newId();
  }
}

/** Undefined when it was refused before it had one. */
export const requestIdOf = (request: IncomingMessage): string | undefined => ids.get(request);

/** The log of refusals has these, and limits their number. */
const refusals = [400, 401, 403, 413, 429];
/** Clients repeat these every few seconds. */
const routine = /^\/v1\/(domains|auth\/challenge|mesh\/sync)/;

/** Changes are logged at level `info`. Reads are many, so they need `debug`. */
export function logRequests(app: FastifyInstance, { log, identify }: ApiOptions): void {
  app.addHook('onResponse', async ({ raw, method, url, routeOptions }, reply) => {
    const { statusCode: status, elapsedTime } = reply;
    const isChange = method !== 'GET' && routeOptions.url !== undefined && !routine.test(url);
    log[isChange && !refusals.includes(status) ? 'info' : 'debug']('api.request', {
      requestId: requestIdOf(raw),
      method,
      // The query may hold what somebody searches for.
      path: url.split('?')[0]?.slice(0, 200),
      status,
      durationMs: Math.round(elapsedTime),
      actor: identify(raw).actor,
    });
  });
}
