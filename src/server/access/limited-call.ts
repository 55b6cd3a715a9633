/** Calls a handler, enforcing the route's `limit` from paths.ts. */
import { closedTo } from '../../api/access.ts';
import type { RouteName, RouteOutput } from '../../api/endpoints.ts';
import { type Limit, limitOf, paths } from '../../api/paths.ts';
import { type ApiContext, type Call, currentState, type Handler, type HandlerInput } from '../context.ts';
import { errorWithoutOthers, withoutOthers } from './core/unnamed.ts';
import { narrowed } from './narrow.ts';

/** The application that the path names, if it names one. */
function applicationIn(name: RouteName, input: unknown): string | undefined {
  // The CLI uses this route to resolve names, so let the narrowed state report other applications as not found.
  if (name === 'getApplication') return undefined;
  const [, param] = /^\/v1\/(?:applications|volumes)\/:(\w+)/.exec(paths[name].path) ?? [];
  return param && (input as { params: Record<string, string> }).params[param];
}

export async function limitedCall<N extends RouteName>(
  name: N,
  handler: Handler<N>,
  context: ApiContext,
  input: HandlerInput<N>,
  call: Call,
): Promise<RouteOutput<N>> {
  const { caller } = call;
  const limit: Limit | undefined = limitOf(name);
  if (caller?.application === undefined || limit === 'caller') return await handler(context, input, call);
  const { application } = caller;
  if (limit === undefined || (applicationIn(name, input) ?? application) !== application)
    throw closedTo(caller);
  const state = await currentState(context, call.signal);
  try {
    const answer = await handler(
      limit === 'narrowed' ? narrowed(context, application) : context,
      input,
      call,
    );
    return withoutOthers(state, application, answer);
  } catch (error) {
    throw errorWithoutOthers(state, application, error);
  }
}
