/** Plan warnings for one-shot services after the cluster state or their data has been restored. */

import { someOf } from '../../base/core/text.ts';
import { type DesiredLrp, wantedIndexes } from '../../model/desired-lrp.ts';
import type { CellId, Millis } from '../../model/ids.ts';
import type { Volume } from '../../model/volume.ts';
import { volumesOf, volumeText } from '../../model/volume-use.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { volumeOf } from '../../store/core/volumes.ts';
import {
  completedRun,
  isDayOfRestore,
  isForgotten,
  runsOf,
  volumesOfApplication,
  wentBackBefore,
} from '../workloads/earlier-runs.ts';
import type { ServiceChange } from './compare-services.ts';
import type { Prepared } from './prepare.ts';

interface MigrationNote {
  readonly warning: string;
  /** The deployment may repeat an earlier run, so it needs confirmation. */
  readonly mayRepeat?: true;
}

/** Returns 0 if the store has no completed run. */
const completedAt = (state: ClusterState, { guid }: DesiredLrp): Millis =>
  [...(state.actual.get(guid)?.values() ?? [])].reduce(
    (latest, { ordinary }) => Math.max(latest, ordinary?.value.completed?.at ?? 0),
    0,
  );

export function migrationNote(
  prepared: Prepared,
  service: ServiceChange,
  now: Millis,
): MigrationNote | undefined {
  const { name, action, next, update } = service;
  if (next?.completes === undefined) return undefined;
  const starts = action === 'create' || action === 'repeat' || update !== undefined;
  return starts ? afterStoreRestore(prepared, name, next, now) : afterDataRestore(prepared, name, next);
}

/** An undefined entry is a volume that the deployment will create. */
const writtenVolumes = (state: ClusterState, services: readonly ServiceChange[]): (Volume | undefined)[] =>
  services
    .flatMap(({ next }) => (next ? volumesOf(next, { index: 0, cellId: next.cells?.[0] ?? undefined }) : []))
    .filter(({ mount }) => mount.readOnly !== true)
    .map((use) => volumeOf(state, use));

function afterStoreRestore(
  { state, services }: Prepared,
  name: string,
  lrp: DesiredLrp,
  now: Millis,
): MigrationNote | undefined {
  const indexes = [...wantedIndexes(lrp)];
  if (state.restored === undefined || indexes.length === 0) return undefined;
  const hasAllData = !writtenVolumes(state, services).includes(undefined);
  if (hasAllData && indexes.every((index) => completedRun(state, lrp, index, now))) {
    const warning = `${name} completed before the cluster state was restored, and will not run again. To run it afterwards: skep restart ${lrp.guid}`;
    return { warning };
  }
  const repeats = (why: string): MigrationNote => ({
    warning: `${name} may RUN AGAIN: ${why}. If it must not run twice, remove it from the Compose file`,
    mayRepeat: true,
  });
  const [last] = runsOf(state, lrp.guid);
  const knownAt = completedAt(state, lrp);
  const isUnknown = last !== undefined && last.at > knownAt;
  if (isUnknown && (isForgotten(state, last, now) || isDayOfRestore(state, lrp, now)))
    return repeats(
      last.hasCompleted
        ? 'it completed, but Skep cannot confirm that the run is still valid after the cluster state was restored'
        : 'the cluster state was restored, and no host has a record of its last run completing',
    );
  const unheard = Object.entries(state.roster?.value.cells ?? {}).flatMap(([cellId, { awaitedSince }]) =>
    awaitedSince !== undefined && !state.cells.has(cellId as CellId) ? cellId : [],
  );
  if (lrp.completes !== 'must' || unheard.length === 0 || knownAt > state.restored.value.at) return undefined;
  return repeats(
    `the cluster state was restored, and Skep cannot tell what has run on ${someOf(unheard, 3)}`,
  );
}

function afterDataRestore(prepared: Prepared, name: string, lrp: DesiredLrp): MigrationNote | undefined {
  const at = completedAt(prepared.state, lrp);
  const older = at === 0 ? undefined : volumesBehind(prepared, name).find((one) => wentBackBefore(one, at));
  if (older === undefined) return undefined;
  const warning = `${name} has already completed, but volume ${volumeText(older)} was reverted to data that may predate that run. To run it again: skep restart ${lrp.guid}`;
  return { warning };
}

/**
 * The volumes of the service and its dependencies. If there are none, assumes it may use any of the application's
 * volumes.
 */
function volumesBehind({ state, target, services }: Prepared, name: string): Volume[] {
  const names = new Set([name]);
  for (const one of target.services.toReversed())
    if (names.has(one.name)) for (const { service } of one.dependsOn) names.add(service);
  const needed = services.filter((one) => names.has(one.name));
  const volumes = writtenVolumes(state, needed).flatMap((volume) => volume ?? []);
  return volumes.length > 0 ? volumes : volumesOfApplication(state, target.name);
}
