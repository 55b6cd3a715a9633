/** Which policies of autoscaling an LRP can have. Changes and their plans ask the same. */
import { SkepError } from '../../base/core/errors.ts';
import { upAbove, withinRange } from '../../model/autoscale.ts';
import type { DesiredLrp } from '../../model/desired-lrp.ts';

/**
 * Throws `InvalidRequest` when the policy cannot work.
 * @param lrp as it would be
 */
export function refuseAutoscale({ guid, autoscale, everyCell, instances, cpuMilli }: DesiredLrp): void {
  if (autoscale === undefined) return;
  const { min, max, requests, cpuPercent } = autoscale;
  const refusal = (message: string, hint: string, field = 'autoscale'): SkepError =>
    new SkepError('InvalidRequest', message, { field, hint });
  if (everyCell === true) {
    throw refusal(
      `${guid} cannot both follow the load and run one instance on every cell`,
      'choose one of them. `skep update` ends the other with --no-autoscale or --no-every-cell',
    );
  }
  if (min > max) throw refusal(`the range ${min}..${max} is empty`, `name the minimum first: ${max}..${min}`);
  if (max > Math.max(1, min) && (requests ?? cpuPercent) === undefined) {
    throw refusal(
      `to choose from ${min}..${max} instances, Skep must know how much load one of them should take`,
      'add --requests 50 (a second) or --cpu-percent 70 (of one core)',
    );
  }
  if (cpuPercent !== undefined && cpuMilli > 0 && cpuPercent * upAbove >= cpuMilli / 10) {
    throw refusal(
      `an instance of ${guid} may use only ${cpuMilli / 10}% of a core, so a target of ${cpuPercent}% would never add one`,
      `use --cpu-percent ${Math.ceil(cpuMilli / 15)}, or raise --cpus`,
    );
  }
  if (instances > 0 && instances !== withinRange(autoscale, instances)) {
    throw refusal(
      `${guid} follows the load with ${min}..${max} instances, so it cannot have ${instances}`,
      `use --autoscale ${Math.min(min, instances)}..${Math.max(max, instances)}, or fix the number: skep update ${guid} --no-autoscale -n ${instances}`,
      'instances',
    );
  }
}
