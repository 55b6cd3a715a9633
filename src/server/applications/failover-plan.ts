/** Describes the cost and limits of failover in an application's plan. */

import { type ApplicationVolume } from '../../model/application.ts';
import { convertibleBinds } from '../../model/convertible-binds.ts';
import { allowsMirror, type FailoverSetting } from '../../model/volume-failover.ts';
import { volumeMounts, volumeText } from '../../model/volume-use.ts';
import { failoverText } from '../../rules/failover-setting.ts';
import { allowsFallback } from '../../rules/mirror-fallback.ts';
import { mirrorRemovalText } from '../../wording/mirror/text.ts';
import { askCells, toEach } from '../ask-cell.ts';
import type { ApiContext, Call } from '../context.ts';
import { bindAdvice } from '../failover/bind-advice.ts';
import {
  type DatabasePlan,
  fallbackWarning,
  mirrorCostText,
  mirrorWarnings,
  planDatabase,
  replicasWarning,
  whyNoMirror,
} from '../failover/mirror/eligibility.ts';
import { bindMountWarnings, costText, fencingWarning } from '../failover/outlook.ts';
import {
  failoverDifferences,
  otherProtectedVolumes,
  servicesMounting,
  whyIneligible,
  withVolumeFailover,
} from './failover.ts';
import type { Prepared } from './prepare.ts';
import { recordsOf, type VolumeChange } from './volumes.ts';

/** Can be short, because the deployment that converts a bind mount queries again and waits for every host. */
const askDeadlineMs = 3_000;

/** Database plans, keyed by volume name. */
export type Databases = ReadonlyMap<string, DatabasePlan & { readonly setting: FailoverSetting }>;

/** The databases whose protection the deployment sets or changes. Throws if one needs a mirror but cannot have it. */
export async function planDatabases(
  context: ApiContext,
  call: Call,
  { state, target, adoptions, switches }: Prepared,
): Promise<Databases> {
  const databases = new Map(switches);
  for (const entry of withVolumeFailover(state, target).volumes) {
    const { name, failover: setting } = entry;
    const records = recordsOf(state, target, name);
    if (!setting || switches.has(name) || failoverDifferences(entry, records).length === 0) continue;
    if (records[0]?.fallback && allowsFallback(setting)) continue;

    const wanted = {
      id: { domain: target.name, name },
      setting,
      users: servicesMounting(target, name),
      others: otherProtectedVolumes(state, target, name),
    };
    const isAdopted = adoptions.some((one) => one.entry === name);
    const plan = await planDatabase(context, call, wanted, isAdopted ? undefined : records[0]);
    if (plan !== undefined) databases.set(name, { ...plan, setting });
  }
  return databases;
}

/** The volumes that the deployment starts to mirror. */
export const plannedMirrors = (databases: Databases): Databases =>
  new Map([...databases].filter(([, { kind }]) => kind === 'mirror'));

export function withFailoverCosts(
  { state, target }: Prepared,
  changes: readonly VolumeChange[],
  databases: Databases,
): VolumeChange[] {
  const { volumes } = withVolumeFailover(state, target);
  return changes.map((change) => {
    const entry = volumes.find(({ name }) => name === change.name);
    const records = recordsOf(state, target, change.name);
    const database = databases.get(change.name);
    const setting =
      database?.setting ?? (entry && failoverDifferences(entry, records).length > 0 && entry.failover);
    if (!setting) return change;

    if (database?.kind === 'mirror') {
      const after = failoverText(setting, true);
      const differences = change.differences.map((one) =>
        one.field === 'failover' ? { ...one, after } : one,
      );
      return { ...change, differences, failover: mirrorCostText };
    }

    return { ...change, failover: costText(setting, entry?.standby ?? records[0]?.standby, records) };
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
    ...volumes.flatMap((entry) => databaseWarnings({ state, target }, entry, databases)),
    ...discardedMirrorWarnings({ state, target }, databases),
    ...bindMountWarnings(covered),
    ...uncovered,
    ...omitted,
  ];
}

function databaseWarnings(
  { state, target }: Pick<Prepared, 'state' | 'target'>,
  { name, failover }: ApplicationVolume,
  databases: Databases,
): string[] {
  const id = { domain: target.name, name };
  const plan = databases.get(name);
  if (plan?.kind === 'mirror') return mirrorWarnings(id, plan.status, plan.setting);
  if (plan !== undefined) return [fallbackWarning(id, plan.reason), fencingWarning, replicasWarning];

  const [volume] = recordsOf(state, target, name);
  if (!volume || !allowsFallback((failover ?? volume.failover) || undefined)) return [];
  if (volume.fallback !== undefined)
    return [fallbackWarning(id, whyNoMirror(id, servicesMounting(target, name)) ?? volume.fallback.reason)];

  // The deployment lets a database from 0.4.0 fall back, even if it cannot be inspected now.
  if (!volume.mirror || volume.mirror.mayFallBack || volume.mirror.followers.length > 0) return [];
  const text = `if volume ${volumeText(id)} cannot be mirrored, it will use periodic copies, which pause its container for each sync`;
  return [text, fencingWarning, replicasWarning];
}

/** The exact line and commands for the bind mounts that failover would not copy. */
export async function bindWarnings(
  context: ApiContext,
  { signal }: Call,
  { state, target }: Prepared,
): Promise<string[]> {
  const lrps = target.services.map(({ lrp }) => lrp);
  const paths = convertibleBinds(lrps);
  if (paths.length === 0 || ![target, ...target.volumes].some(({ failover }) => failover)) return [];

  const { answers } = await askCells(
    context,
    'usedPaths',
    toEach(state.cells.keys(), { paths }),
    signal,
    askDeadlineMs,
  );
  const advice = bindAdvice(state, lrps, {
    listed: target.volumes.flatMap(({ hostPath }) => hostPath ?? []),
    hostsWith: (path) => answers.flatMap(({ cellId, answer }) => (answer.includes(path) ? cellId : [])),
  });
  return advice === undefined ? [] : [advice];
}

/** The mirrors that the deployment disables, or that its schedules would discard on every run. */
function discardedMirrorWarnings(
  { state, target }: Pick<Prepared, 'state' | 'target'>,
  databases: Databases,
): string[] {
  return withVolumeFailover(state, target).volumes.flatMap(({ name, failover }) => {
    const text = volumeText({ domain: target.name, name });
    const isMirrored = recordsOf(state, target, name).some(({ mirror }) => mirror?.followers.length);
    const planned = databases.get(name)?.kind;
    if (planned === 'copies' || (!isMirrored && planned === undefined)) return [];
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
