/** What an application's plan says about the cost and the limits of failover. */

import { failoverText } from '../../api/failover/setting.ts';
import type { PrimaryStatus } from '../../api/mirror/protocol.ts';
import { mirrorRemovalText } from '../../api/mirror/text.ts';
import { allowsMirror } from '../../model/volume-failover.ts';
import { volumeMounts, volumeText } from '../../model/volume-use.ts';
import type { ApiContext, Call } from '../context.ts';
import { bindMountWarnings, costText, fencingWarning } from '../failover/outlook.ts';
import { mirrorCostText, mirrorWarnings, planMirror } from '../mirror/eligibility.ts';
import { failoverDifferences, servicesMounting, whyIneligible, withVolumeFailover } from './failover.ts';
import type { Prepared } from './prepare.ts';
import { recordsOf, type VolumeChange } from './volumes.ts';

/** By volume name. */
type Databases = ReadonlyMap<string, PrimaryStatus>;

/** Finds the volumes that the deployment would start to mirror. Throws for a database that cannot be mirrored. */
export async function planMirrors(
  context: ApiContext,
  call: Call,
  { state, target, adoptions }: Prepared,
): Promise<Databases> {
  const databases = new Map<string, PrimaryStatus>();
  for (const entry of withVolumeFailover(state, target).volumes) {
    const { name, failover: setting } = entry;
    const records = recordsOf(state, target, name);
    if (!setting || failoverDifferences(entry, records).length === 0) continue;

    const wanted = { id: { domain: target.name, name }, setting, users: servicesMounting(target, name) };
    const isAdopted = adoptions.some((one) => one.entry === name);
    const status = await planMirror(context, call, wanted, isAdopted ? undefined : records[0]);
    if (status !== undefined) databases.set(name, status);
  }
  return databases;
}

export function withFailoverCosts(
  { state, target }: Prepared,
  changes: readonly VolumeChange[],
  databases: Databases,
): VolumeChange[] {
  const { volumes } = withVolumeFailover(state, target);
  return changes.map((change) => {
    const entry = volumes.find(({ name }) => name === change.name);
    const records = recordsOf(state, target, change.name);
    if (!entry?.failover || failoverDifferences(entry, records).length === 0) return change;
    if (databases.has(change.name)) {
      const after = failoverText(entry.failover, true);
      const differences = change.differences.map((one) =>
        one.field === 'failover' ? { ...one, after } : one,
      );
      return { ...change, differences, failover: mirrorCostText };
    }

    return { ...change, failover: costText(entry.failover, entry.standby ?? records[0]?.standby, records) };
  });
}

export function failoverWarnings({ state, target, current }: Prepared, databases: Databases): string[] {
  const { volumes } = withVolumeFailover(state, target);
  const enabled = volumes.filter(({ failover }) => failover);
  const isChanged = enabled.some(
    (one) =>
      !databases.has(one.name) && failoverDifferences(one, recordsOf(state, target, one.name)).length > 0,
  );

  const lrps = target.services.map(({ lrp }) => lrp);
  const covered = lrps.filter(
    (lrp) =>
      target.failover || volumeMounts(lrp).some(({ volume }) => enabled.some(({ name }) => name === volume)),
  );

  const mounted = new Set(covered.flatMap(volumeMounts).map(({ volume }) => volume));
  const uncovered = [...mounted].flatMap((name) => {
    const reason = whyIneligible(state, target, volumes.find((one) => one.name === name) ?? { name });
    return reason === undefined ? [] : `failover does not cover volume ${name}, because ${reason}`;
  });

  const omitted = (current === undefined ? [] : withVolumeFailover(state, current).volumes)
    .filter(
      ({ name, failover }) => failover && volumes.find((one) => one.name === name)?.failover === undefined,
    )
    .filter(({ name }) => recordsOf(state, target, name).some(({ failover }) => failover))
    .map(
      ({ name }) => `failover stays enabled for volume ${name}. To disable it, set "failover: off" in x-skep`,
    );

  return [
    ...(isChanged ? [fencingWarning] : []),
    ...[...databases].flatMap(([name, status]) => mirrorWarnings({ domain: target.name, name }, status)),
    ...discardedMirrorWarnings({ state, target }, databases),
    ...bindMountWarnings(covered),
    ...uncovered,
    ...omitted,
  ];
}

/** The mirrors that the deployment disables, or that its schedules would discard on every run. */
function discardedMirrorWarnings(
  { state, target }: Pick<Prepared, 'state' | 'target'>,
  databases: Databases,
): string[] {
  return withVolumeFailover(state, target).volumes.flatMap(({ name, failover }) => {
    const text = volumeText({ domain: target.name, name });
    const isMirrored = recordsOf(state, target, name).some(({ mirror }) => mirror?.followers.length);
    if (!isMirrored && !databases.has(name)) return [];
    if (failover !== undefined && !allowsMirror(failover || undefined)) return mirrorRemovalText(text);

    return target.services
      .filter(({ lrp }) => volumeMounts(lrp).some(({ volume, readOnly }) => volume === name && !readOnly))
      .flatMap(({ schedules = [] }) => schedules.filter((one) => one.in !== true))
      .map(
        (one) =>
          `each run of schedule ${one.name} discards the mirror of volume ${text}. To keep it, set "in: true"`,
      );
  });
}
