/**
 * The API server, with all HTTP routes and WebSockets. It does not listen on a port, so tests can call it directly.
 * `listenApi` opens the ports.
 */

import type { IncomingMessage } from 'node:http';
import type { Duplex } from 'node:stream';
import { type FastifyInstance, type FastifyRequest, fastify } from 'fastify';
import { authorize, authorizeLimited, seesValues } from '../../api/access.ts';
import { type RouteName, routes } from '../../api/endpoints.ts';
import {
  type Limit,
  limitOf,
  requestIdHeader,
  serversHeader,
  staleHeader,
  trustHeader,
} from '../../api/paths.ts';
import { validate } from '../../api/validation.ts';
import { SkepError } from '../../base/core/errors.ts';
import { hasHostRole, type Right } from '../../model/identity.ts';
import { withoutValues } from '../../rules/hidden-values.ts';
import { limitedCall } from '../access/limited-call.ts';
import type { Handler } from '../context.ts';
import { outerServers } from '../mesh/outer-addresses.ts';
import { refuseInDrill } from '../recovery/core/drill-routes.ts';
import { serveBackup } from './backup.ts';
import { errorAnswers, parseBodies, translate } from './errors.ts';
import { refuseBrowsers, refuseUnsupported, releaseOf } from './identify.ts';
import { serveOpenApi } from './openapi.ts';
import { operations } from './operations.ts';
import { type ApiOptions, starting } from './options.ts';
import { type RefusalLog, refusalLog } from './refusal-log.ts';
import { assignRequestId, logRequests, requestIdOf } from './request-id.ts';
import { serveUpgrades } from './upgrade.ts';

export interface Api {
  readonly app: FastifyInstance;
  /** Logs rejected requests. Shared with the listeners. */
  readonly refusals: RefusalLog;
  /** Handles a WebSocket upgrade request. */
  upgrade(request: IncomingMessage, socket: Duplex, head: Buffer): void;
  /** Closes client WebSockets and rejects new ones. The dispatcher closes the connections from cells. */
  close(): Promise<void>;
}

const bodyMaxBytes = 1024 * 1024;
/** These requests include the application's files. */
const largeBodyRoutes: readonly RouteName[] = ['planApplication', 'applyApplication'];
const largeBodyMaxBytes = 8 * bodyMaxBytes;
/** Generous, so that an overlong name reaches validation and gets a useful error. */
const paramMaxChars = 4_096;

/** Creates the application without opening a port. The caller must call `close`. */
export function createApi(options: ApiOptions): Api {
  const { views } = options;
  const refusals = refusalLog(options.log, options.clock);
  const errors = errorAnswers(options, refusals);

  const app = fastify({
    bodyLimit: bodyMaxBytes,
    routerOptions: { maxParamLength: paramMaxChars },
    logger: false,
    frameworkErrors: (error, request, reply) => void errors.refuse(request, reply, translate(error)),
    // The listeners have already stopped accepting connections when the app closes.
    forceCloseConnections: true,
    return503OnClosing: false,
  });

  // Authorize the caller before reading the body.
  app.addHook('onRequest', async (request, reply) => {
    reply.header(requestIdHeader, assignRequestId(request.raw));
    refuseBrowsers(request.raw);
    refuseUnsupported('this client', releaseOf(request.raw));
    const { right = 'read', limit } = request.routeOptions.config as { right?: Right; limit?: Limit };
    (limit === undefined ? authorize : authorizeLimited)(options.identify(request.raw), right);
  });
  logRequests(app, options);
  parseBodies(app);
  errors.install(app);

  for (const name of Object.keys(routes) as RouteName[]) addRoute(app, options, name);
  serveBackup(app, options);
  serveOpenApi(app);
  const upgrades = serveUpgrades(options, views, refusals);

  return {
    app,
    refusals,
    upgrade: upgrades.handle,
    async close() {
      await upgrades.close();
      views.close();
      await app.close();
    },
  };
}

/** Routes that work before the cluster state is loaded. */
const statelessRoutes: readonly RouteName[] = ['version', 'challenge', 'whoAmI'];

/** A route's input schemas. */
interface RouteSchemas {
  readonly params?: Parameters<typeof validate>[0];
  readonly query?: Parameters<typeof validate>[0];
  readonly body?: Parameters<typeof validate>[0];
}

function addRoute(app: FastifyInstance, options: ApiOptions, name: RouteName): void {
  const route = routes[name] as RouteSchemas;
  // TypeScript cannot correlate the route name with its handler type.
  const handler = operations[name] as Handler<RouteName>;
  const readsState = !statelessRoutes.includes(name);

  app.route({
    method: routes[name].method,
    url: routes[name].path,
    config: { right: routes[name].right, limit: limitOf(name) },
    bodyLimit: largeBodyRoutes.includes(name) ? largeBodyMaxBytes : bodyMaxBytes,
    handler: async (request, reply) => {
      if (readsState) {
        const notReady = options.ready();
        if (notReady !== undefined) throw starting(options.server, notReady);
        await options.replica.untilCurrent();
      }
      refuseInDrill(options.clusterId, name);

      const input = parseInput(route, request) as Parameters<typeof handler>[1];
      const disconnected = new AbortController();
      reply.raw.once('close', () =>
        disconnected.abort(new SkepError('Cancelled', 'the client disconnected')),
      );
      const caller = options.identify(request.raw);
      const call = {
        actor: caller.actor,
        caller,
        hasUnknownRelease: releaseOf(request.raw) === undefined,
        requestId: requestIdOf(request.raw),
        signal: disconnected.signal,
      };
      const response = await limitedCall(name, handler, options, input, call);

      // `status` reports staleness in its response body.
      const stale = readsState && name !== 'status' ? await checkStaleness(options.replica) : undefined;
      const trust = options.replica.state.trust?.value.epoch;
      if (trust !== undefined) reply.header(trustHeader, String(trust));
      if (stale) reply.header(staleHeader, encodeURIComponent(stale));
      const isUser = caller.how === 'certificate' && !hasHostRole(caller.roles);
      // A partitioned server may have an outdated server list, so only advertise a current one.
      if (isUser && options.replica.staleReason === '')
        reply.header(serversHeader, outerServers(options.replica.state).join());

      return seesValues(caller) ? response : withoutValues(response);
    },
  });
}

/** The freshness check stops while nobody reads the state, which includes the time spent in a slow handler. */
async function checkStaleness(replica: ApiOptions['replica']): Promise<string | undefined> {
  await replica.untilCurrent();
  return replica.staleReason;
}

function parseInput(route: RouteSchemas, request: FastifyRequest): Record<string, unknown> {
  const input: Record<string, unknown> = {};
  if (route.params !== undefined) input['params'] = validate(route.params, request.params, 'path');
  if (route.query !== undefined)
    input['query'] = validate(route.query, { ...(request.query as object) }, 'query');
  if (route.body !== undefined) input['body'] = validate(route.body, request.body, 'body');
  return input;
}
