/** Detects LRP and task options that the first release would drop or reject. */
import { hasOptionsOrDevices } from './container-options.ts';
import type { Defined } from './definition.ts';

type Work = Parameters<typeof hasOptionsOrDevices>[0] &
  Pick<Defined, 'labels' | 'placement' | 'healthcheck'> &
  Partial<Pick<Defined, 'fixedPorts' | 'completes' | 'restart'>>;

/** Describes the first such option that the workload uses, if any. */
export function laterOptionOf(work: Work): string | undefined {
  const { fixedPorts = [], labels } = work;
  if (hasOptionsOrDevices(work)) return 'container options and devices';
  if (work.completes !== undefined) return 'one-shot services';
  if (work.restart !== undefined) return 'restart policies';
  if (work.healthcheck !== undefined) return "Docker's health checks";
  if (work.placement.constraints !== undefined) return 'placement constraints';
  if (fixedPorts.length > 64) return 'more than 64 host ports';
  if (fixedPorts.some(({ protocol }) => protocol === 'udp')) return 'UDP host ports';
  const isLong = Object.entries(labels).some(([name, value]) => name.length > 128 || value.length > 1_024);
  return isLong ? 'long labels' : undefined;
}
