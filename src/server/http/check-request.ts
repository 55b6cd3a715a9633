/** Runs a request's own handler up to its first change, so that a plan cannot disagree with the real command. */
import { z } from 'zod';

import { authorize, authorizeLimited } from '../../api/access.ts';
import type { CheckableRoute } from '../../api/checkable-routes.ts';
import { routes } from '../../api/endpoints.ts';
import { limitOf, paths, socketPaths } from '../../api/paths.ts';
import { validate } from '../../api/validation.ts';
import { SkepError } from '../../base/core/errors.ts';
import { limitedCall } from '../access/limited-call.ts';
import { limitedSocket } from '../access/sockets.ts';
import { prepareImport } from '../backups/volumes/archives.ts';
import type { ApiContext, Call, Handler } from '../context.ts';
import { DryRunPassed } from '../write.ts';

type Schemas = Partial<Record<'params' | 'query' | 'body', z.ZodType>>;

/** `prepareImport` only validates. The import would start when its result is served. */
async function checkImport(context: ApiContext, sent: unknown, { caller, signal }: Call) {
  if (caller === undefined) throw new SkepError('Unauthenticated', 'an import requires a user');
  const asked = validate(z.record(z.string(), z.string()), sent, 'query');
  const { query } = await limitedSocket(context, socketPaths.volumeImport, asked, caller, signal);
  await prepareImport(context, query, caller, signal);
  return {};
}

export const requestChecker =
  (handlerOf: (name: CheckableRoute) => unknown): Handler<'checkRequest'> =>
  async (context, { body: { route, ...sent } }, call) => {
    if (route === 'volumeImport') return await checkImport(context, sent.query, call);
    if (call.caller)
      (limitOf(route) === undefined ? authorize : authorizeLimited)(call.caller, paths[route].right);

    const schemas = routes[route] as Schemas;
    const parse = (part: keyof Schemas) => schemas[part] && validate(schemas[part], sent[part] ?? {}, part);
    const input = { params: parse('params'), query: parse('query'), body: parse('body') };

    const handler = handlerOf(route) as Handler<CheckableRoute>;
    await limitedCall(route, handler, context, input as never, { ...call, isDryRun: true }).catch(
      (error: unknown) => {
        if (!(error instanceof DryRunPassed)) throw error;
      },
    );
    return {};
  };
