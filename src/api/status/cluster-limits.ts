/** Cluster-wide resource limits. They block only additions; existing resources stay and can be changed. */
import { SkepError } from '../../base/core/errors.ts';

export const clusterLimits = {
  secret: { max: 10_000, list: 'skep secret ls', remove: 'skep secret rm NAME' },
  file: { max: 10_000, list: 'skep file ls', remove: 'skep file rm NAME' },
  volume: { max: 10_000, list: 'skep volumes', remove: 'skep volume rm NAME' },
  certificate: { max: 10_000, list: 'skep https ls', remove: 'skep https rm NAME' },
} as const;

/** Concurrent requests are checked independently, so they may slightly exceed a limit. */
export function refusePastLimit(kind: keyof typeof clusterLimits, stored: number, added: number): void {
  const { max, list, remove } = clusterLimits[kind];
  if (added === 0 || stored + added <= max) return;
  throw new SkepError(
    'InvalidRequest',
    `the cluster has ${stored} ${kind}s, and adding ${added} would exceed the limit of ${max}`,
    { hint: `run '${list}', and remove any entries you no longer need: ${remove}` },
  );
}
