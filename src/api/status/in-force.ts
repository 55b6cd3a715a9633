/** Whether a stored change of routes or certificates is in force on the edge hosts, and if not, why. */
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
  /** `true`: nothing has failed, and the host is only slow. */
  isUnderWay: z.boolean(),
  /** What the operator must do, when Skep does not mend it by trying again. */
  remedy: z.string().optional(),
});
export type Lack = Readonly<z.infer<typeof lackSchema>>;

export interface EdgeChange {
  /** Those that must answer. */
  readonly routes?: readonly Served[];
  /** The names of certificates that clients must see. */
  readonly certificates?: readonly string[];
  /** `true`: something was taken back. An edge host whose agent is away may keep serving it. */
  readonly revokes?: boolean;
}

type Served = Pick<RouteSpec, 'protocol' | 'host' | 'path' | 'listen' | 'https' | 'endsTls'>;

/** Whether the guard of a new route takes requests from another route, which a host without the change lets pass. */
export const guardsOthers = (route: RouteView, all: readonly RouteView[]): boolean =>
  isGuarded(route) &&
  servingRoute(
    all.filter(({ name }) => name !== route.name),
    route,
  ) !== undefined;

/** Whether the gap keeps clients from the route. */
export function closes({ route: name, port }: EdgeGap, route: Served): boolean {
  const isAt = (own: number): boolean => port === own || (isWebPort(own) && port === frontPorts[own]);
  return name === routeName(route) || edgePortsOf(route).some(isAt);
}

export function edgeLacks({ hosts, problem }: EdgeView, change: EdgeChange): Lack[] {
  const { routes = [], certificates = [], revokes = false } = change;
  if (problem !== undefined && routes.length > 0) return [{ text: problem, isUnderWay: false }];
  return hosts.flatMap(({ cellId, address, state, gaps = [], problem: why }) => {
    const lack = (text: string | undefined, isUnderWay = false): Lack[] => [
      { text: `edge host ${cellId}: ${text}`, isUnderWay },
    ];
    // A server of release 0.1.0 does not tell a slow host from a broken one.
    if (state === undefined) return address !== undefined && why !== undefined ? lack(why, true) : [];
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
