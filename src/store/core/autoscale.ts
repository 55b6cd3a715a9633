/** Validates autoscaling policies, for both changes and plans. */
import { SkepError } from '../../base/core/errors.ts';
import { upAbove, withinRange } from '../../model/autoscale.ts';
import type { DesiredLrp } from '../../model/desired-lrp.ts';

/**
 * Throws `InvalidRequest` if the policy is invalid.
 * @param lrp the LRP after the change
 */
export function refuseAutoscale({ guid, autoscale, everyCell, instances, cpuMilli }: DesiredLrp): void {
  if (autoscale === undefined) return;
  const { min, max, requests, cpuPercent } = autoscale;
  const refusal = (message: string, hint: string, field = 'autoscale'): SkepError =>
    new SkepError('InvalidRequest', message, { field, hint });
  if (everyCell === true) {
    throw refusal(
      `${guid} cannot both autoscale and run one instance on every host`,
      "disable one of these modes by running 'skep update' with --no-autoscale or --no-every-cell",
    );
  }
  if (min > max)
    throw refusal(
      `invalid range ${min}..${max}: the minimum exceeds the maximum`,
      `put the minimum first: ${max}..${min}`,
    );
  if (max > Math.max(1, min) && (requests ?? cpuPercent) === undefined) {
    throw refusal(
      `autoscaling to ${min}..${max} instances requires a target load per instance`,
      'add --requests 50 (per second) or --cpu-percent 70 (of one core)',
    );
  }
  if (cpuPercent !== undefined && cpuMilli > 0 && cpuPercent * upAbove >= cpuMilli / 10) {
    throw refusal(
      `each instance of ${guid} is limited to ${cpuMilli / 10}% of a CPU core, so a CPU target of ${cpuPercent}% would never trigger a scale-up`,
      `use --cpu-percent ${Math.ceil(cpuMilli / 15)}, or raise --cpus`,
    );
  }
  if (instances > 0 && instances !== withinRange(autoscale, instances)) {
    throw refusal(
      `${guid} autoscales between ${min} and ${max} instances, so it cannot be scaled to ${instances}`,
      `use '--autoscale ${Math.min(min, instances)}..${Math.max(max, instances)}', or set a fixed instance count: skep update ${guid} --no-autoscale -n ${instances}`,
      'instances',
    );
  }
}
