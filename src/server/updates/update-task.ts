/** The command that runs once before an update, such as the migration of a database. */

import { optionsOf } from '../../model/container-options.ts';
import type { DesiredLrp } from '../../model/desired-lrp.ts';
import type { Millis, TaskGuid } from '../../model/ids.ts';
import { imageToRun } from '../../model/image-name.ts';
import type { Mount } from '../../model/mount.ts';
import { desireTask, type Task, taskSpecSchema } from '../../model/task.ts';
import { networkRulesOf } from '../../model/task-like.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { refuseOlderTask } from '../workloads/missed-starts.ts';
import { refuseBypass, sidecarsLeftOut } from '../workloads/without-sidecars.ts';

const guidMaxChars = 100;

/** Returns a name such as `web-before-3`, with a suffix if an earlier attempt used it. */
export function taskName({ tasks }: ClusterState, guid: string, definition: number): TaskGuid {
  const name = `${guid.slice(0, guidMaxChars)}-before-${definition}`;
  for (let number = 2, free = name; ; free = `${name}-${number++}`) {
    if (!tasks.has(free as TaskGuid)) return free as TaskGuid;
  }
}

const isOfOneInstance = (mount: Mount): boolean => mount.kind === 'volume' && mount.each === true;

/** Notes on what the command does not inherit from the service. */
export const leftOutBefore = (next: DesiredLrp): string[] => [
  ...(next.mounts ?? [])
    .filter(isOfOneInstance)
    .map(
      ({ path }) =>
        `the pre-update command runs without the volume at ${path}, because that volume is per-instance`,
    ),
  ...sidecarsLeftOut('the pre-update command', next),
];

/**
 * The task gets the new image, environment, mounts, options and network rules. It gets no ports, checks or devices,
 * since the old instances still hold the devices.
 */
export function taskBefore(
  state: ClusterState,
  next: DesiredLrp,
  guid: TaskGuid,
  args: readonly string[],
  now: Millis,
): Task {
  refuseBypass('the pre-update command', next, {
    hint: `remove --before. Use --setup to run a command in each new instance, or 'skep exec ${next.guid}' to run it in an existing instance`,
  });
  refuseOlderTask(state, next, now);
  const service = networkRulesOf(next);
  const { domain, action, env, memoryMb, diskMb, cpuWeight, cpuMilli, maxPids, privileged, placement } = next;
  const [program = '', ...rest] = args;
  const { sticky: _sticky, maxPerCell: _max, sameCellAs: _same, spreadBy: _spread, ...rules } = placement;
  const limits = { memoryMb, diskMb, cpuWeight, cpuMilli, maxPids, privileged, ...optionsOf(next) };
  const image = imageToRun(next);
  const mounts = (next.mounts ?? []).filter((mount) => !isOfOneInstance(mount));
  const run = {
    entrypoint: [program],
    action: { ...action, args: rest },
    setup: next.setup,
    env,
    secrets: next.secrets,
    files: next.files,
    mounts: mounts.length === 0 ? undefined : mounts,
    pull: next.pull,
    placement: rules,
    ...(service && { service }),
  };
  return desireTask(taskSpecSchema.parse({ guid, domain, image, ...run, ...limits }), now);
}
