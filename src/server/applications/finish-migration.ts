/** Decides whether the leftovers of a migration may be removed. */

import type { MigrationLeftovers } from '../../api/applications/migration-routes.ts';
import { isFailure } from '../../model/backup-manifest.ts';
import { currentFaults } from '../../model/cluster-backup.ts';
import { isHandedBack, type Migration } from '../../model/migration.ts';
import type { Volume } from '../../model/volume.ts';
import { volumeText } from '../../model/volume-use.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { hostDirectoriesOf } from '../../store/core/volumes.ts';
import { isComposeOwned } from '../volumes/ownership.ts';
import { isOver } from './after-steps.ts';

function findObstacle(
  state: ClusterState,
  migration: Migration,
  volumes: readonly Volume[],
): MigrationLeftovers['obstacle'] {
  const { name, deployed } = migration;
  const application = state.applications.get(name)?.value;
  if (!deployed || isHandedBack(migration) || volumes.some((one) => one.owner || isComposeOwned(state, one)))
    return { text: 'Docker Compose has its current data', hint: 'migrate it first: skep up --take-over' };
  if (
    !application?.services.length ||
    application.apply.steps.some((step) => !isOver(step) || step.state === 'failed')
  )
    return {
      text: 'it is down, or its last deployment has not succeeded',
      hint: `for details: skep apps ${name}`,
    };

  const backup = state.clusterBackup?.value;
  if (backup === undefined)
    return { text: 'it has no backup', hint: 'set one up first: skep backup to TARGET' };

  const hint = 'make one first: skep backup now';
  const { last } = backup;
  if (!last || last.at < deployed.at || last.gaps.some(isFailure) || currentFaults(backup).length > 0)
    return { text: 'there is no complete backup from after the migration', hint };
  const missing = volumes.find(
    (one) => !(one.noBackup || one.driver || one.isNew) && (one.backup?.last?.at ?? 0) < deployed.at,
  );
  return missing && { text: `volume ${volumeText(missing)} has no backup from after the migration`, hint };
}

/** @param volumes the volumes that took over data from the original containers */
export function leftoversOf(
  state: ClusterState,
  migration: Migration,
  volumes: readonly Volume[],
): MigrationLeftovers {
  // A volume that started empty has no import, and a later import says nothing about the original directory.
  const copies = volumes.flatMap(({ name, ended, noBackup }) => {
    const { at = Infinity, outcome } = ended?.['import'] ?? {};
    return outcome === 'done' && !noBackup && at <= (migration.deployed?.at ?? 0) ? { volume: name, at } : [];
  });

  const schedules = [...state.schedules.values()].flatMap(({ value: { job } }) =>
    job.kind === 'image' ? job.task : [],
  );
  const mounted = [...[...state.desired.values()].map(({ value }) => value), ...schedules].flatMap((work) =>
    hostDirectoriesOf(state, work).map(({ source }) => source),
  );
  return { obstacle: findObstacle(state, migration, volumes), copies, mounted: [...new Set(mounted)] };
}
