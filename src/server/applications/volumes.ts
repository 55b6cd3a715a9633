/** Manages an application's volumes. A deployment creates and configures them, but never removes one. */

import type { ApplicationPlan } from '../../api/applications/application-shapes.ts';
import type { Difference } from '../../api/status/plan-shapes.ts';
import { SkepError } from '../../base/core/errors.ts';
import { randomName } from '../../base/core/rng.ts';
import { withParts } from '../../base/core/with-parts.ts';
import { spanOf } from '../../base/core/words.ts';
import { anonymousMounts, keptAnonymousText } from '../../model/anonymous-volumes.ts';
import type { ApplicationVolume } from '../../model/application.ts';
import { emptyDigest } from '../../model/application.ts';
import type { Application, Revision } from '../../model/application-record.ts';
import type { DesiredLrpSpec } from '../../model/desired-lrp.ts';
import { newVolume, type Volume } from '../../model/volume.ts';
import { volumeMounts, volumeText } from '../../model/volume-use.ts';
import { withFailover } from '../../rules/failover-setting.ts';
import { withStandby } from '../../rules/standby.ts';
import { volumeKey } from '../../store/core/keys.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { volumeOf, volumesIn } from '../../store/core/volumes.ts';
import type { Adoption } from '../../wording/applications/adoption.ts';
import { coverVolumes } from '../backups/cover.ts';
import type { ApiContext, Call } from '../context.ts';
import { refuseDroppingMirror } from '../failover/mirror/eligibility.ts';
import { refuseUnfitCluster } from '../failover/outlook.ts';
import { ensureVolume } from '../mounts/admit.ts';
import { changeVolumes } from '../volumes/change.ts';
import { put, putEvent, write } from '../write.ts';
import type { ServiceChange } from './compare-services.ts';
import { failoverDifferences, refuseFailover, refuseLosingMirror, withVolumeFailover } from './failover.ts';

export type VolumeChange = ApplicationPlan['volumes'][number];

const mountedBy = (lrps: readonly (DesiredLrpSpec | undefined)[]): Set<string> =>
  new Set(lrps.flatMap((lrp) => (lrp === undefined ? [] : volumeMounts(lrp).map(({ volume }) => volume))));

/** Whether a file entry defines one volume per instance. */
export const isForEach = ({ services, volumes }: Revision, name: string): boolean =>
  services.some(({ lrp }) =>
    volumeMounts(lrp).some((mount) => mount.volume === name && (mount.each ?? lrp.everyCell)),
  ) && !volumes.some((one) => one.name === name && one.driver);

/** The volume records for one file entry. */
export function recordsOf(state: ClusterState, target: Revision, name: string): Volume[] {
  if (isForEach(target, name))
    return volumesIn(state, target.name).filter((one) => one.name.startsWith(`${name}.`));
  const volume = volumeOf(state, { domain: target.name, name });
  return volume === undefined ? [] : [volume];
}

interface Compared {
  readonly current: Revision | undefined;
  readonly services: readonly ServiceChange[];
  readonly refill: readonly string[];
  /** A restore must work on a degraded cluster too. Its volumes are then reported as unprotected. */
  readonly isRestore?: boolean;
  readonly adoptions: readonly Adoption[];
  readonly now: number;
}

/** Lists a deployment's volume changes. Throws if an entry cannot be applied. */
export function compareVolumes(
  state: ClusterState,
  application: Application | undefined,
  target: Revision,
  compared: Compared,
): VolumeChange[] {
  const had = mountedBy(compared.services.map(({ before }) => before));
  const wanted = mountedBy(compared.services.map(({ next }) => next));
  const listed = new Map(withVolumeFailover(state, target).volumes.map((volume) => [volume.name, volume]));
  if (compared.isRestore !== true) checkFailover(state, target, listed);

  const changes = [...new Set([...listed.keys(), ...wanted])].flatMap((name) => {
    const entry = listed.get(name) ?? { name };
    const records = recordsOf(state, target, name);
    const adopts = compared.adoptions.filter((one) => one.entry === name);
    refuseVolume(target, entry, records.length > 0 || adopts.length > 0);

    const isNewlyMounted = wanted.has(name) && !had.has(name);
    return chooseChange(application, compared, { entry, records, adopts, isNewlyMounted }) ?? [];
  });

  const earlier = new Set([...had, ...storedSinceDown(state, application, compared.current)]);
  const left = [...earlier].filter((name) => !wanted.has(name));
  return [...changes, ...left.map((name): VolumeChange => ({ name, action: 'leave', differences: [] }))];
}

/** Only enabling failover requires three servers, so that deployments still work after a server is removed. */
function checkFailover(
  state: ClusterState,
  target: Revision,
  entries: ReadonlyMap<string, ApplicationVolume>,
): void {
  const isEnabled = (name: string): boolean =>
    recordsOf(state, target, name).some(({ failover }) => failover);
  const willBeEnabled = (name: string): boolean => Boolean(entries.get(name)?.failover ?? isEnabled(name));

  const after = { volumes: volumesAfter(state, target) };
  for (const entry of entries.values()) {
    if (entry.failover && !isEnabled(entry.name)) refuseUnfitCluster(state);
    for (const volume of recordsOf(state, target, entry.name))
      if (entry.failover !== undefined) refuseDroppingMirror(state, volume, entry.failover);
    refuseFailover(after, target, entry, willBeEnabled);
    refuseLosingMirror(state, target, entry);
  }
}

/** A file entry and its current state in the cluster. */
interface EntryState {
  readonly entry: ApplicationVolume;
  readonly records: readonly Volume[];
  readonly adopts: Adoption[];
  readonly isNewlyMounted: boolean;
}

/** Returns the change for one entry, if any. */
function chooseChange(
  application: Application | undefined,
  { current, refill, now }: Compared,
  { entry, records, adopts, isNewlyMounted }: EntryState,
): VolumeChange | undefined {
  const { name, fill } = entry;
  const [volume] = records;
  const settings = volume === undefined ? settingsOfNew(entry) : changedSettings(entry, records, now);
  const differences = [...settings, ...failoverDifferences(entry, records)];
  if (adopts.length > 0) return { name, action: 'adopt', adopts, differences };

  if (fill !== undefined) {
    const { folder } = fill;
    if (volume === undefined || volume.isNew === true) return { name, action: 'fill', folder, differences };
    if (refill.includes(name)) return { name, action: 'refill', folder, differences };
    // Prompt only once for each change.
    const isDecided = current?.volumes.some((one) => one.name === name && one.fill?.digest === fill.digest);
    if (isOutdated(application, entry) && !isDecided)
      return { name, action: 'outdated', folder, differences };
  }

  if (volume === undefined) return isNewlyMounted ? { name, action: 'create', differences } : undefined;
  return differences.length === 0 ? undefined : { name, action: 'update', differences };
}

const changedSettings = (entry: ApplicationVolume, records: readonly Volume[], now: number): Difference[] => [
  ...records.flatMap((one) => standbyDifferences(entry, one, now)).slice(0, 1),
  ...(records.some((one) => lacksCover(entry, one)) ? [coverDifference(entry)] : []),
];

/** The volumes that the last revision mounted before `skep down`. Nothing runs, but their data is still there. */
function storedSinceDown(
  state: ClusterState,
  application: Application | undefined,
  current: Revision | undefined,
): string[] {
  if (current === undefined || application?.apply.kind !== 'down') return [];
  const mounted = mountedBy(current.services.map(({ lrp }) => lrp));
  return [...mounted].filter((name) => recordsOf(state, current, name).length > 0);
}

/** Whether an entry's directory has changed since the volume was populated from it. */
export const isOutdated = (
  application: Application | undefined,
  { name, fill }: ApplicationVolume,
): boolean =>
  application !== undefined &&
  Object.hasOwn(application.filled, name) &&
  fill !== undefined &&
  fill.digest !== emptyDigest &&
  application.filled[name] !== fill.digest;

/** Warns about each directory that has changed since its volume was populated, unless the plan already shows it. */
export function outdatedWarnings(
  application: Application | undefined,
  { volumes }: Revision,
  changes: readonly VolumeChange[],
): string[] {
  return volumes
    .filter((one) => isOutdated(application, one))
    .filter(({ name }) => !changes.some((one) => one.name === name && one.folder !== undefined))
    .map(
      ({ name, fill }) =>
        `${fill?.folder} has changed since it was copied into volume ${name}, and containers do not see these changes. To replace all data in the volume with the directory's contents: skep up --refill ${name}`,
    );
}

/** Adds the planned driver volumes to the records, because a driver affects validation and placement. */
export function volumesAfter(
  state: ClusterState,
  { name: domain, volumes }: Revision,
): ClusterState['volumes'] {
  const made = volumes.flatMap(({ name, driver, external }) => {
    const existing = volumeOf(state, { domain, name });
    const value =
      external === true ? existing : ensureVolume(existing, { domain, name, driver }, 0, () => 'planned');
    const key = volumeKey({ domain, name });
    return value?.driver === undefined || value === existing
      ? []
      : [[key, { key, revision: 0, value }] as const];
  });
  return made.length === 0
    ? state.volumes
    : withParts(state.volumes, { all: new Map([...state.volumes.all, ...made]) });
}

function refuseVolume(target: Revision, entry: ApplicationVolume, exists: boolean): void {
  const text = volumeText({ domain: target.name, name: entry.name });
  if (!exists && entry.external === true) {
    throw new SkepError(
      'ResourceNotFound',
      `volume ${text} is declared as external, but was not found in Skep or as a Docker volume on any host`,
      {
        hint: `to create the volume: skep volume add ${text}`,
      },
    );
  }
  const isShared = entry.driver !== undefined;
  const problem =
    isShared && (entry.standby || entry.fill)
      ? 'uses a driver, so Skep cannot copy or populate it'
      : isForEach(target, entry.name) && entry.fill !== undefined
        ? 'is per-instance, so it cannot be populated from a directory'
        : undefined;
  if (problem !== undefined) throw new SkepError('InvalidRequest', `volume ${text} ${problem}`);
}

const standbyText = (standby: ApplicationVolume['standby']): string =>
  standby
    ? `every ${spanOf(standby.everyMs)}${standby.cell ? ` on ${standby.cell}` : ''}, pause up to ${spanOf(standby.pauseLimitMs)}`
    : 'none';

const settingsOfNew = ({ driver, standby, backup }: ApplicationVolume): Difference[] => [
  ...(driver ? [{ field: 'driver', after: driver.name }] : []),
  ...(standby ? [{ field: 'standby copy', after: standbyText(standby) }] : []),
  ...(backup === 'off' ? [coverDifference({ backup })] : []),
];

const coverDifference = ({ backup }: Pick<ApplicationVolume, 'backup'>): Difference => ({
  field: 'backup',
  after: backup,
});

/** Whether the file and the record disagree on including the volume in cluster backups. */
const lacksCover = ({ backup }: ApplicationVolume, { noBackup }: Volume): boolean =>
  backup !== undefined && (backup === 'off') !== (noBackup === true);

/**
 * Enables or disables volume backups to match the file.
 * @param since only changes volumes created at or after this time
 */
export async function settleCovers(
  context: ApiContext,
  call: Call,
  target: Revision,
  since = 0,
): Promise<void> {
  for (const entry of target.volumes.filter(({ backup }) => backup !== undefined)) {
    const due = recordsOf(context.replica.state, target, entry.name)
      .filter((one) => lacksCover(entry, one))
      .filter(({ createdAt }) => createdAt >= since);
    if (due.length > 0) await coverVolumes(context, call, due, entry.backup === 'on');
  }
}

/** How the file changes the standby copy. If the file omits the setting, the operator's choice is kept. */
function standbyDifferences({ standby }: ApplicationVolume, volume: Volume, now: number): Difference[] {
  if (standby === undefined || withStandby(volume, standby, now) === volume) return [];
  return [{ field: 'standby copy', before: standbyText(volume.standby), after: standbyText(standby) }];
}

/** Configures volumes before a service mounts them. The brain creates plain volumes automatically. */
export async function settleVolumes(context: ApiContext, call: Call, target: Revision): Promise<void> {
  const { replica, clock } = context;
  await settleCovers(context, call, target);

  for (const { name, driver, standby, failover } of target.volumes) {
    if ((driver ?? standby ?? failover) === undefined) continue;

    const each = isForEach(target, name);
    const isMissing = recordsOf(replica.state, target, name).length === 0;
    const onEveryCell = target.services.some(
      ({ lrp }) => lrp.everyCell && volumeMounts(lrp).some(({ volume }) => volume === name),
    );
    // Later instances inherit the setting of the first one.
    if (isMissing && (driver ?? standby ?? failover) && !onEveryCell)
      await create(context, call, { domain: target.name, name: each ? `${name}.0` : name, driver });
  }

  const entries = new Map(
    target.volumes
      .filter(({ standby, failover }) => (standby ?? failover) !== undefined)
      .flatMap((entry) =>
        recordsOf(replica.state, target, entry.name).map(({ name }) => [name, entry] as const),
      ),
  );
  const change = (volume: Volume): Volume => {
    const { name = volume.name, standby, failover } = entries.get(volume.name) ?? {};
    const copied = standby === undefined ? volume : withStandby(volume, standby, clock.now());
    const next = failover === undefined ? copied : withFailover(copied, failover, clock.now());
    return next !== volume && next.standby && isForEach(target, name)
      ? { ...next, standby: { ...next.standby, isForEach: true } }
      : next;
  };

  // Change them together, or the leader could take a database for the only protected volume and mirror it.
  const ids = [...entries.keys()].map((name) => ({ domain: target.name, name }));
  for (let at = 0; at < ids.length; at += volumesPerWrite)
    await changeVolumes(context, call, ids.slice(at, at + volumesPerWrite), { change });
}

const volumesPerWrite = 32;

async function create(
  context: ApiContext,
  call: Call,
  id: Pick<Volume, 'domain' | 'name' | 'driver'>,
): Promise<void> {
  const key = volumeKey(id);
  await write(context, call, [key], ([record]) => {
    if (record !== undefined) return { result: undefined };
    const volume = newVolume(id, context.clock.now(), () => randomName(context.rng));
    const line = putEvent(context, call, {
      type: 'volume.created',
      subject: volumeText(id),
      message: `created for application ${id.domain}`,
    });
    return { puts: [put(key, volume), line], result: undefined };
  });
}

/** An anonymous volume such as `/app/node_modules` hides the files of a new image, and outlives `skep down`. */
export function keptAnonymousWarnings(
  current: Revision | undefined,
  target: Revision,
  services: readonly ServiceChange[],
): string[] {
  return services.flatMap(({ name, before, next }) => {
    const ran = before ?? current?.services.find((one) => one.name === name)?.lrp;
    if (ran === undefined || next === undefined || before?.image === next.image) return [];

    // Compose also keeps an image's own VOLUME through an update, but not through `down`.
    const hasNewImage = ran.image !== next.image || current?.digests[ran.guid] !== next.imageDigest;
    const isUnlikeCompose = before === undefined && hasNewImage;
    const paths = anonymousMounts(name, next, target.volumes)
      .filter(({ volume }) => mountedBy([ran]).has(volume))
      .filter(({ volume }) => isUnlikeCompose || target.volumes.some((one) => one.name === volume))
      .map(({ path }) => path);
    if (paths.length === 0) return [];
    return `${name} ${keptAnonymousText} at ${paths.join(', ')}, which hides the image's files there. To recreate it: skep up -V --no-deps ${target.name} ${name}`;
  });
}
