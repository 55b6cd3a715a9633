/** Runs the route steps. Steps that are due together are written together, so HAProxy reloads once. */

import { SkepError } from '../../base/core/errors.ts';
import { lrpNameOf } from '../../model/application-names.ts';
import type { Step } from '../../model/application-record.ts';
import { isGuarded, type RouteSpec, routeName, routeSpecSchema, servingRoute } from '../../model/route.ts';
import { targetsText } from '../../wording/routes/route-text.ts';
import type { ApiContext, Call } from '../context.ts';
import { type Applying, isOwnRoute } from '../records/applications.ts';
import { admissionOf, admitRoute } from '../routes/handlers.ts';
import { sortedRoutes } from '../routes/list.ts';
import { type RouteRequest, saveRoutes } from '../routes/save.ts';
import { checkedRoute } from './compare-routes.ts';
import { withImagePorts } from './image-ports.ts';

/** Returns the errors of the failed steps. Safe to repeat, because it checks the current state first. */
export async function changeRoutes(
  context: ApiContext,
  { state, application, revision }: Applying,
  steps: readonly Step[],
  call: Call,
): Promise<Map<Step, unknown>> {
  // A service that was removed first has left the record, but a route may still lead to it.
  const removed = application.apply.steps.filter(
    ({ kind, action }) => kind === 'service' && action === 'remove',
  );
  const guids = new Set<string>([
    ...application.services.map(({ guid }) => guid),
    ...removed.map(({ name }) => lrpNameOf(application.name, name)),
  ]);
  const inFile = new Map(
    application.apply.kind === 'down' ? [] : revision.routes.map((one) => [routeName(one), one]),
  );
  const admissions = new Map<string, Promise<unknown>>();
  const requestOf = async ({ name }: Step): Promise<RouteRequest | undefined> => {
    const route = inFile.get(name);
    if (route === undefined) {
      const stored = state.edge.routes.get(name)?.value;
      if (stored === undefined || !isOwnRoute(stored, true, guids)) return undefined;
      return { place: stored, specOf: () => undefined };
    }
    const wanted = withImagePorts(state, route);
    const admission = admissions.get(admissionOf(route)) ?? admitRoute(context, route, call.signal);
    admissions.set(admissionOf(route), admission);
    await admission;
    return {
      place: route,
      specOf(before, portsOf) {
        if (before === undefined || isOwnRoute(before, true, guids)) return checkedRoute(wanted, portsOf);
        const message = `the route was changed outside this deployment while it was in progress, and now points to ${targetsText(before)}`;
        throw new SkepError('InvalidStateTransition', message);
      },
    };
  };
  const refused = new Map<Step, unknown>();
  const requests = new Map<Step, RouteRequest>();
  for (const step of steps) {
    const request = await requestOf(step).catch((error: unknown) => void refused.set(step, error));
    if (request !== undefined) requests.set(step, request);
  }
  try {
    const outcomes =
      requests.size === 0 ? [] : (await saveRoutes(context, call, [...requests.values()])).result;
    for (const [at, step] of [...requests.keys()].entries())
      if (outcomes[at] instanceof SkepError) refused.set(step, outcomes[at]);
  } catch (error) {
    for (const step of requests.keys()) refused.set(step, error);
  }
  call.signal.throwIfAborted();
  return refused;
}

const guardsOf = ({ users, allowFrom, forwardAuth, trustedProxies }: RouteSpec) => ({
  users,
  allowFrom,
  forwardAuth,
  trustedProxies,
});

/**
 * A route waits for its new targets to be healthy. Until then, another route or its own old record would expose the new
 * instances without its access rules. So apply the rules first, with the targets that currently serve these requests.
 */
export async function guardEarly(
  context: ApiContext,
  { state, application, revision }: Applying,
  waiting: readonly Step[],
  call: Call,
): Promise<void> {
  const guids = new Set<string>(application.services.map(({ guid }) => guid));
  const names = new Set(
    waiting.flatMap(({ kind, name, action }) => (kind === 'route' && action !== 'remove' ? name : [])),
  );
  const guarded = revision.routes.filter((route) => isGuarded(route) && names.has(routeName(route)));
  const all = guarded.length === 0 ? [] : sortedRoutes(state);
  const requests = guarded.flatMap((route): RouteRequest[] => {
    const live = servingRoute(all, route);
    if (live === undefined || !isOwnRoute(live, true, guids)) return [];
    const isSame = routeName(live) === routeName(route);
    if (!isSame && !live.targets.some((one) => route.targets.some(({ guid }) => guid === one.guid)))
      return [];
    if (isSame && JSON.stringify(guardsOf(live)) === JSON.stringify(guardsOf(route))) return [];
    const early = isSame
      ? { ...routeSpecSchema.parse(live), ...guardsOf(route) }
      : { ...route, targets: live.targets };
    return [{ place: route, specOf: () => early }];
  });
  if (requests.length === 0) return;
  // Ignore permanent errors, because the step itself will hit them and report them.
  for (const outcome of (await saveRoutes(context, call, requests)).result)
    if (outcome instanceof SkepError && outcome.retryable) throw outcome;
}
