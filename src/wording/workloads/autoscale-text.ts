/** Autoscaling text for lists, plans and `skep why`. */

import type { Difference } from '../../api/status/plan-shapes.ts';
import type { Autoscale } from '../../model/autoscale.ts';
import type { DesiredLrp } from '../../model/desired-lrp.ts';

/**
 * Whether the autoscaler has scaled the LRP to zero. An LRP stopped by an operator is not asleep, and requests do not
 * start it.
 */
export const isAsleep = ({ instances, autoscaled, removedAt }: DesiredLrp): boolean =>
  instances === 0 && autoscaled !== undefined && removedAt === undefined;

export const asleepWords = 'scaled to zero until the next request';

export const noRouteNote = ({ guid, autoscale }: DesiredLrp): string =>
  `Skep cannot count requests to ${guid}${autoscale?.min === 0 ? ' or scale it to zero' : ''} until it has a route: skep route add HOST ${guid}`;

/** Not rounded, because this is a value that the operator entered. */
export function waitText(ms: number): string {
  if (ms % 3_600_000 === 0) return `${ms / 3_600_000} h`;
  return ms % 60_000 === 0 ? `${ms / 60_000} min` : `${ms / 1_000} s`;
}

/** Describes a policy, such as `2..10, 50 requests/s each, scales down after 5 min`. */
export function autoscaleText(policy: Autoscale | undefined): string {
  if (policy === undefined) return 'off';
  const { min, max, requests, cpuPercent, downAfterMs, sleepAfterMs } = policy;
  return [
    `${min}..${max}`,
    ...(requests === undefined ? [] : [`${requests} requests/s each`]),
    ...(cpuPercent === undefined ? [] : [`${cpuPercent}% CPU each`]),
    ...(max > Math.max(1, min) ? [`scales down after ${waitText(downAfterMs)}`] : []),
    ...(min === 0 ? [`sleeps after ${waitText(sleepAfterMs)}`] : []),
  ].join(', ');
}

export function autoscaleDifferences(before: DesiredLrp, next: DesiredLrp): Difference[] {
  const [old, fresh] = [autoscaleText(before.autoscale), autoscaleText(next.autoscale)];
  const isStopped = isAsleep(before) && next.instances === 0 && !isAsleep(next);
  return [
    ...(old === fresh ? [] : [{ field: 'autoscale', before: old, after: fresh }]),
    ...(isStopped ? [{ field: 'state', before: 'asleep', after: 'stopped' }] : []),
  ];
}

/** Formats autoscaling changes for the event log. */
export const autoscaleChanges = (before: DesiredLrp, next: DesiredLrp): string[] =>
  autoscaleDifferences(before, next).map(({ field, after }) => `${field} ${after}`);
