/** Checks the PostgreSQL versions of a deployment, and follows the upgrades that it starts. */

import type { Revision, Step } from '../../model/application-record.ts';
import type { DesiredLrp } from '../../model/desired-lrp.ts';
import { imageToRun } from '../../model/image-name.ts';
import type { ClusterState } from '../../store/core/state.ts';
import type { ApiContext } from '../context.ts';
import { checkPostgresVersion, type PlannedUpgrade } from '../mounts/postgres-version.ts';
import { refuseDuringUpgrade, upgradableVolumes } from '../updates/begin-upgrade.ts';
import { type ServiceChange, startsAnew } from './compare-services.ts';
import type { PlanRequest } from './resolve-request.ts';

/** How long a failed step waits for the old version, so that it can say whether that is running again. */
const restartMs = 60_000;

/** Throws if an image cannot run on its data. Returns the upgrades by service GUID. */
export async function planUpgrades(
  context: ApiContext,
  { target, services }: { readonly target: Revision; readonly services: readonly ServiceChange[] },
  request: PlanRequest,
  signal: AbortSignal,
): Promise<Map<string, PlannedUpgrade>> {
  const upgrades = new Map<string, PlannedUpgrade>();
  // A restore or a migration brings its own data.
  if (request.restored || request.isMigration) return upgrades;

  for (const change of services.filter(startsAnew)) {
    const { name, guid, before, next } = change;
    if (before !== undefined) refuseDuringUpgrade(context.replica.state, before);
    if (next === undefined || request.dataRollbacks?.includes(guid)) continue;
    if (request.pendingImages?.includes(imageToRun(next))) continue;

    const { imageUpgradesData } = target.services.find((service) => service.name === name)?.update ?? {};
    const options = { imageUpgradesData, upgradePostgres: request.upgradePostgres, command: 'skep up' };
    const upgrade = await checkPostgresVersion(context, { before, next, ...options }, signal);
    if (upgrade !== undefined) upgrades.set(guid, upgrade);
  }
  return upgrades;
}

/** When the service's last upgrade ended, or 0. */
export const upgradeEndedAt = (state: ClusterState, desired: DesiredLrp): number =>
  Math.max(0, ...upgradableVolumes(state, desired).map(({ ended }) => ended?.['upgrade']?.at ?? 0));

/** The state of an update step whose upgrade is in progress or has failed. Undefined for any other step. */
export function judgeUpgrade(
  {
    state,
    desired,
    now,
  }: { readonly state: ClusterState; readonly desired: DesiredLrp; readonly now: number },
  { action, since = 0, definition }: Step,
): Pick<Step, 'state' | 'text'> | undefined {
  if (action !== 'update') return undefined;
  const volumes = upgradableVolumes(state, desired);
  if (volumes.some(({ job }) => job?.kind === 'upgrade' && job.lrp === desired.guid))
    return { state: 'going' };

  const end = volumes.flatMap(({ ended }) => ended?.['upgrade'] ?? []).find(({ at }) => at >= since);
  if (end === undefined || end.outcome === 'done') return undefined;
  if (desired.generation === definition) return { state: 'failed', text: end.text };

  const isRunning = state.actual.get(desired.guid)?.get(0)?.ordinary?.value.routable === true;
  if (!isRunning && desired.instances > 0 && now - end.at < restartMs) return { state: 'going' };
  const outcome = isRunning ? 'the old version is running on its data' : 'the old data is unchanged';
  return { state: 'failed', text: `its PostgreSQL upgrade failed, and ${outcome}: ${end.text}` };
}
