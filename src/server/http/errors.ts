/**
 * API error responses, always `{error: …}`. Translates errors from the HTTP library. Unexpected errors are logged and
 * returned as `Internal`.
 */

import { isUtf8 } from 'node:buffer';
import type { FastifyInstance, FastifyReply, FastifyRequest } from 'fastify';
import { routes } from '../../api/endpoints.ts';
import { requestIdHeader, socketPaths } from '../../api/paths.ts';
import { messageOf, SkepError, stackOf } from '../../base/core/errors.ts';
import type { ApiOptions } from './options.ts';
import type { RefusalLog } from './refusal-log.ts';
import { idForRefusal, requestIdOf } from './request-id.ts';

/** Parses every body as UTF-8 JSON, regardless of content type. */
export function parseBodies(app: FastifyInstance): void {
  app.removeAllContentTypeParsers();
  app.addContentTypeParser('*', { parseAs: 'buffer' }, (_request, bytes, done) => {
    if (bytes.length === 0) return done(null, undefined);
    try {
      done(null, parseJson(bytes as Buffer));
    } catch (error) {
      done(error as SkepError);
    }
  });
}

/** Throws `InvalidRequest`. Rejects invalid UTF-8, because guessing the encoding could alter names. */
function parseJson(bytes: Buffer): unknown {
  if (!isUtf8(bytes)) {
    throw new SkepError('InvalidRequest', 'the request body is not valid UTF-8', {
      field: 'body',
      hint: 'send a single uncompressed JSON object in UTF-8',
    });
  }
  try {
    return JSON.parse(bytes.toString('utf8')) as unknown;
  } catch (error) {
    throw new SkepError('InvalidRequest', `the request body is not valid JSON: ${messageOf(error)}`, {
      field: 'body',
      hint: 'send a single JSON object',
      cause: error,
    });
  }
}

export interface ErrorAnswers {
  /** Sends an error response and logs it. */
  refuse(request: FastifyRequest, reply: FastifyReply, error: SkepError, status?: number): FastifyReply;
  /** Installs the error and not-found handlers. */
  install(app: FastifyInstance): void;
}

export function errorAnswers(
  { log, identify }: Pick<ApiOptions, 'log' | 'identify'>,
  refusals: RefusalLog,
): ErrorAnswers {
  const refuse: ErrorAnswers['refuse'] = ({ raw }, reply, error, status = error.status) => {
    const { actor, address } = identify(raw);
    const what = `${raw.method} ${raw.url}`;
    const requestId = idForRefusal(raw);
    refusals.note({ code: error.code, from: address, actor, what, reason: error.message, requestId });
    return reply.code(status).header(requestIdHeader, requestId).send({ error: error.toBody() });
  };
  return {
    refuse,
    install(app) {
      app.setErrorHandler((thrown, request, reply) => {
        const error = translate(thrown);
        if (error.code === 'Internal') {
          log.error('api.failed', {
            requestId: requestIdOf(request.raw),
            method: request.method,
            url: request.url,
            reason: error.message,
            stack: stackOf(thrown),
          });
        }
        return refuse(request, reply, error);
      });
      app.setNotFoundHandler((request, reply) => notFound(request, reply, refuse));
    },
  };
}

function notFound(
  request: FastifyRequest,
  reply: FastifyReply,
  refuse: ErrorAnswers['refuse'],
): FastifyReply {
  const [path = ''] = request.url.split('?');
  const methods = methodsOf(path);
  if ((Object.values(socketPaths) as string[]).includes(path)) {
    const message = `${path} only accepts WebSocket connections`;
    const hint = 'send a WebSocket upgrade request';
    return refuse(request, reply, new SkepError('InvalidRequest', message, { hint }));
  }
  if (methods.length === 0) {
    const message = `there is nothing at ${request.method} ${path}`;
    const hint = 'API paths start with /v1/';
    return refuse(request, reply, new SkepError('ResourceNotFound', message, { hint }));
  }
  const message = `method ${request.method} is not allowed on ${path} (allowed: ${methods.join(' and ')})`;
  const allowing = reply.header('allow', methods.join(', '));
  return refuse(request, allowing, new SkepError('InvalidRequest', message), 405);
}

/** Returns the HTTP methods allowed for a path. */
function methodsOf(path: string): string[] {
  const parts = path.split('/');
  const fits = (pattern: string): boolean => {
    const wanted = pattern.split('/');
    return (
      wanted.length === parts.length && wanted.every((part, i) => part.startsWith(':') || part === parts[i])
    );
  };
  const methods = Object.values(routes)
    .filter((route) => fits(route.path))
    .map((route) => route.method);
  return [...new Set<string>(methods)].sort();
}

/** Translates errors that a client can cause. */
export function translate(thrown: unknown): SkepError {
  if (thrown instanceof SkepError) return thrown;
  const { code, statusCode } = (thrown ?? {}) as { code?: unknown; statusCode?: unknown };
  if (code === 'FST_ERR_CTP_BODY_TOO_LARGE') {
    return new SkepError('TooLarge', 'the request body is larger than 1 MiB', {
      field: 'body',
      hint: 'move large values into files in the image',
    });
  }
  if (typeof statusCode === 'number' && statusCode >= 400 && statusCode < 500) {
    return new SkepError('InvalidRequest', messageOf(thrown), { cause: thrown });
  }
  return new SkepError('Internal', `an unexpected error occurred: ${messageOf(thrown)}`, {
    hint: 'check the agent log: journalctl -u skep',
    cause: thrown,
  });
}
