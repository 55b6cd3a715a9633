/** How serious a route's error rate is. */
import type { RouteView } from '../../../api/routes/edge-routes.ts';

type Traffic = Pick<NonNullable<RouteView['traffic']>, 'rate' | 'errorRate'>;

export const failingPercent = ({ rate, errorRate }: Traffic): number =>
  Math.max(1, Math.round((100 * errorRate) / Math.max(rate, errorRate)));

/** Red from 10%, the share at which the server reports a busy route as a problem. */
export function trafficSeverity(traffic: Traffic | undefined): 'warn' | 'bad' | undefined {
  if (!traffic?.errorRate) return undefined;
  return failingPercent(traffic) >= 10 ? 'bad' : 'warn';
}
