/** Checks whether a stored route or certificate change has taken effect on the edge hosts, and if not, why. */
import { z } from 'zod';
import {
  edgePortsOf,
  frontPorts,
  isGuarded,
  isWebPort,
  type RouteSpec,
  routeName,
  servingRoute,
} from '../../model/route.ts';
import type { EdgeView, RouteView } from '../routes/edge-routes.ts';
import type { EdgeGap } from '../routes/edge-shapes.ts';

export const lackSchema = z.object({
  /** A sentence that names the host and the cause. */
  text: z.string(),
  /** True if the host is still applying the change and nothing has failed. */
  isUnderWay: z.boolean(),
  /** What the operator must do if Skep's retries cannot fix the problem. */
  remedy: z.string().optional(),
});
export type Lack = Readonly<z.infer<typeof lackSchema>>;

export interface EdgeChange {
  /** The routes that must be served. */
  readonly routes?: readonly Served[];
  /** The names of certificates that clients must see. */
  readonly certificates?: readonly string[];
  /** True if the change revokes something, which an edge host with an offline agent may keep serving. */
  readonly revokes?: boolean;
}

type Served = Pick<RouteSpec, 'protocol' | 'host' | 'path' | 'listen' | 'https' | 'endsTls'>;

/**
 * Whether a new protected route overlaps another route, through which an outdated host would still allow its requests.
 */
export const guardsOthers = (route: RouteView, all: readonly RouteView[]): boolean =>
  isGuarded(route) &&
  servingRoute(
    all.filter(({ name }) => name !== route.name),
    route,
  ) !== undefined;

/** Whether the gap makes the route unreachable. */
export function closes({ route: name, port }: EdgeGap, route: Served): boolean {
  const isAt = (own: number): boolean => port === own || (isWebPort(own) && port === frontPorts[own]);
  return name === routeName(route) || edgePortsOf(route).some(isAt);
}

export function edgeLacks({ hosts, problem }: EdgeView, change: EdgeChange): Lack[] {
  const { routes = [], certificates = [], revokes = false } = change;
  if (problem !== undefined && routes.length > 0) return [{ text: problem, isUnderWay: false }];
  return hosts.flatMap(({ cellId, state, gaps = [], problem: why }) => {
    const lack = (text: string | undefined, isUnderWay = false): Lack[] => [
      { text: `edge host ${cellId}: ${text}`, isUnderWay },
    ];
    if (state === 'behind' || state === 'failed') return lack(why, state === 'behind');
    if (state === 'unable') return routes.length > 0 ? lack(why) : [];
    if (state === 'away') {
      if (revokes)
        return lack('its agent is down, and HAProxy may still be serving the previous configuration');
      return routes.length > 0 && hosts.every((one) => one.state === 'away') ? lack(why) : [];
    }
    return gaps.flatMap((gap) => {
      if (gap.certificate === undefined)
        return routes.some((one) => closes(gap, one)) ? lack(gap.reason) : [];
      return certificates.includes(gap.certificate) ? lack(gap.reason, gap.isUnderWay) : [];
    });
  });
}
