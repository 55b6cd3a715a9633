/**
 * The HTTP server of the API: all routes and WebSockets. It is created without a port, so tests can call it directly.
 * `listenApi` opens the ports.
 */

import type { IncomingMessage } from 'node:http';
import type { Duplex } from 'node:stream';
import { type FastifyInstance, type FastifyRequest, fastify } from 'fastify';
import { authorize, authorizeLimited, seesValues } from '../../api/access.ts';
import { type RouteName, routes } from '../../api/endpoints.ts';
import { withoutValues } from '../../api/lrps/hidden-values.ts';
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
import type { Handler } from '../context.ts';
import { CellImageLookup } from '../images/images.ts';
import { limitedCall } from '../limits/limited-call.ts';
import { outerServers } from '../mesh/outer-addresses.ts';
import { refuseInDrill } from '../recovery/core/drill-routes.ts';
import { ViewHub } from '../views/hub.ts';
import { serveBackup } from './backup.ts';
import { errorAnswers, parseBodies, translate } from './errors.ts';
import { refuseBrowsers } from './identify.ts';
import { serveOpenApi } from './openapi.ts';
import { operations } from './operations.ts';
import { type ApiOptions, starting } from './options.ts';
import { type RefusalLog, refusalLog } from './refusal-log.ts';
import { assignRequestId, logRequests, requestIdOf } from './request-id.ts';
import { serveUpgrades } from './upgrade.ts';

export interface Api {
  readonly app: FastifyInstance;
  /** The log of refused requests. The listeners use it too. */
  readonly refusals: RefusalLog;
  /** Takes over the connection of a request for a WebSocket. */
  upgrade(request: IncomingMessage, socket: Duplex, head: Buffer): void;
  /** Ends all WebSockets and refuses new ones. Connections of cells end with the dispatcher. */
  close(): Promise<void>;
}

const bodyMaxBytes = 1024 * 1024;
/** An application comes with its files. */
const largeBodies: readonly RouteName[] = ['planApplication', 'applyApplication'];
const largeBodyMaxBytes = 8 * bodyMaxBytes;
/** Long enough that the rule of the name itself refuses it, which gives a reason. */
const paramMaxChars = 4_096;

/** Creates the application without opening a port. Call `close` at the end. */
export function createApi(composed: ApiOptions): Api {
  const views = new ViewHub(composed);
  const options: ApiOptions = { ...composed, views, images: new CellImageLookup(composed) };
  const refusals = refusalLog(options.log, options.clock);
  const answers = errorAnswers(options, refusals);
  const app = fastify({
    bodyLimit: bodyMaxBytes,
    routerOptions: { maxParamLength: paramMaxChars },
    logger: false,
    frameworkErrors: (error, request, reply) => void answers.refuse(request, reply, translate(error)),
    // By now the listeners take no new connections.
    forceCloseConnections: true,
    return503OnClosing: false,
  });
  // The caller is checked before the body is read.
  app.addHook('onRequest', async (request, reply) => {
    reply.header(requestIdHeader, assignRequestId(request.raw));
    refuseBrowsers(request.raw);
    const { right = 'read', limit } = request.routeOptions.config as { right?: Right; limit?: Limit };
    (limit === undefined ? authorize : authorizeLimited)(options.identify(request.raw), right);
  });
  logRequests(app, options);
  parseBodies(app);
  answers.install(app);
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

/** Routes that need no state of the cluster. */
const alwaysAnswered: readonly RouteName[] = ['version', 'challenge', 'whoAmI'];

/** The parts of a route that can have input. */
interface RouteShape {
  readonly params?: Parameters<typeof validate>[0];
  readonly query?: Parameters<typeof validate>[0];
  readonly body?: Parameters<typeof validate>[0];
}

function addRoute(app: FastifyInstance, options: ApiOptions, name: RouteName): void {
  const route = routes[name] as RouteShape;
  // The compiler cannot see that each name has its own handler here.
  const handler = operations[name] as Handler<RouteName>;
  app.route({
    method: routes[name].method,
    url: routes[name].path,
    config: { right: routes[name].right, limit: limitOf(name) },
    bodyLimit: largeBodies.includes(name) ? largeBodyMaxBytes : bodyMaxBytes,
    handler: async (request, reply) => {
      if (!alwaysAnswered.includes(name)) {
        const notReady = options.ready();
        if (notReady !== undefined) throw starting(options.server, notReady);
        await options.replica.untilCurrent();
      }
      refuseInDrill(options.clusterId, name);
      const input = inputOf(route, request) as Parameters<typeof handler>[1];
      const gone = new AbortController();
      reply.raw.once('close', () => gone.abort(new SkepError('Cancelled', 'the client went away')));
      const caller = options.identify(request.raw);
      const call = { actor: caller.actor, caller, requestId: requestIdOf(request.raw), signal: gone.signal };
      const answer = await limitedCall(name, handler, options, input, call);
      // `status` says itself that its answer may be old.
      const stale = name === 'status' ? undefined : options.replica.staleReason;
      const trust = options.replica.state.trust?.value.epoch;
      if (trust !== undefined) reply.header(trustHeader, String(trust));
      if (stale) reply.header(staleHeader, encodeURIComponent(stale));
      const isUser = caller.how === 'certificate' && !hasHostRole(caller.roles);
      // A server that is cut off may name servers that are gone.
      if (isUser && options.replica.staleReason === '')
        reply.header(serversHeader, outerServers(options.replica.state).join());
      return seesValues(caller) ? answer : withoutValues(answer);
    },
  });
}

function inputOf(route: RouteShape, request: FastifyRequest): Record<string, unknown> {
  const input: Record<string, unknown> = {};
  if (route.params !== undefined) input['params'] = validate(route.params, request.params, 'path');
  if (route.query !== undefined)
    input['query'] = validate(route.query, { ...(request.query as object) }, 'query');
  if (route.body !== undefined) input['body'] = validate(route.body, request.body, 'body');
  return input;
}
