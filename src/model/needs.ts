/** What a workload requires of a cell, besides capacity and placement rules. */

import { type ContainerRight, rightsOf, rightText } from './container-rights.ts';
import type { DesiredLrp } from './desired-lrp.ts';
import { type DeviceCounts, devicesOf, deviceText } from './devices.ts';
import { hasSteps } from './step-tree.ts';
import type { Task } from './task.ts';

export interface Needs {
  readonly rights: readonly ContainerRight[];
  readonly limitsEgress: boolean;
  readonly hasSidecars?: boolean;
  readonly runsSteps?: boolean;
  readonly devices: DeviceCounts;
  /** A description of all requirements. Equal strings mean equal requirements. */
  readonly text: string;
}

const known = new WeakMap<DesiredLrp | Task, Needs>();

/** Returns undefined for most workloads. The result is cached and shared by an LRP's instances. */
export function needsOf(work: DesiredLrp | Task): Needs | undefined {
  const limitsEgress = 'service' in work && work.service?.egress !== undefined;
  const runsSteps =
    hasSteps(work) || ('completionCallbackUrl' in work && work.completionCallbackUrl !== undefined);
  const hasSidecars = 'sidecars' in work && work.sidecars !== undefined;
  const asked = work.capAdd ?? work.sysctls ?? work.ulimits ?? work.gpus ?? work.devices;
  const option = work.securityOpt ?? work.networkMode ?? work.pidMode ?? work.logging;
  if ((asked ?? option) === undefined && !work.privileged && !limitsEgress && !hasSidecars && !runsSteps)
    return undefined;
  if (known.has(work)) return known.get(work);

  const [rights, devices] = [rightsOf(work), devicesOf(work)];
  const words = [
    ...rights.map((right) => `${rightText(right)}${right.isDockers ? " (Docker's default)" : ''}`),
    ...(limitsEgress ? ['egress rules'] : []),
    ...(runsSteps ? ['a static busybox'] : []),
    ...(hasSidecars ? ['sidecars'] : []),
    ...[...devices].map(deviceText),
  ];
  if (words.length > 0)
    known.set(work, {
      rights,
      limitsEgress,
      ...(hasSidecars && { hasSidecars }),
      ...(runsSteps && { runsSteps }),
      devices,
      text: words.join(', '),
    });
  return known.get(work);
}
