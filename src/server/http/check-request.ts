/** Runs a request's own handler up to its first change, so that a plan cannot disagree with the real command. */
import type { z } from 'zod';

import { authorize } from '../../api/access.ts';
import type { CheckableRoute } from '../../api/checkable-routes.ts';
import { routes } from '../../api/endpoints.ts';
import { paths } from '../../api/paths.ts';
import { validate } from '../../api/validation.ts';
import type { Handler } from '../context.ts';
import { DryRunPassed } from '../write.ts';

type Schemas = Partial<Record<'params' | 'query' | 'body', z.ZodType>>;

export const requestChecker =
  (handlerOf: (name: CheckableRoute) => unknown): Handler<'checkRequest'> =>
  async (context, { body: { route, ...sent } }, call) => {
    if (call.caller) authorize(call.caller, paths[route].right);

    const schemas = routes[route] as Schemas;
    const parse = (part: keyof Schemas) => schemas[part] && validate(schemas[part], sent[part] ?? {}, part);
    const input = { params: parse('params'), query: parse('query'), body: parse('body') };

    const handler = handlerOf(route) as Handler<'version'>;
    await handler(context, input, { ...call, isDryRun: true }).catch((error: unknown) => {
      if (!(error instanceof DryRunPassed)) throw error;
    });
    return {};
  };
