/**
 * A mirror keeps every commit, while periodic copies go back in time. So that an application recovers to one instant,
 * its database gets a mirror by default only if there is no other data for it to disagree with.
 */

import { fileListSchema } from '../../../api/volumes/restore-points.ts';
import { withDeadline } from '../../../base/clock.ts';
import { SkepError } from '../../../base/core/errors.ts';
import { someOf } from '../../../base/core/text.ts';
import { exactSpan } from '../../../base/core/words.ts';
import { emptyDigest } from '../../../model/application.ts';
import type { DesiredLrpSpec } from '../../../model/desired-lrp.ts';
import type { Volume } from '../../../model/volume.ts';
import { type FailoverSetting, isLossless } from '../../../model/volume-failover.ts';
import { type VolumeId, volumeMounts } from '../../../model/volume-use.ts';
import type { ClusterState } from '../../../store/core/state.ts';
import { isUpgraded } from '../../../store/core/version-gate.ts';
import { lrpsMounting, volumeOf } from '../../../store/core/volumes.ts';
import { otherDataText } from '../../../wording/mirror/text.ts';
import type { ApiContext } from '../../context.ts';
import { askAboutBackups } from '../../volumes/backup-asks.ts';

const scanDeadlineMs = 10_000;
/** Hosts round change times towards "changed". No container starts this soon after an upload. */
const uploadMarginMs = 100;

/** A volume with failover. */
export interface ProtectedVolume {
  readonly name: string;
  readonly users: readonly DesiredLrpSpec[];
  readonly isNew?: boolean | undefined;
  /** Whether the current deployment populates it from a project directory. */
  readonly isFreshUpload: boolean;
}

const cacheImage = /(^|\/)(redis|valkey|keydb|dragonfly|memcached|varnish)(:|@|$)/;
const cacheName = /(^|[/._-])caches?($|[/._-])/;
const isDurable = ({ action }: DesiredLrpSpec): boolean => /appendonly[= ]yes/.test(action.args.join(' '));

/** An uploaded directory at such a path is only the starting point for the application's data. */
const dataPath = /\/(data|uploads?|media|storage|var\/lib)(\/|$)/;

function holdsData({ name, users, isNew, isFreshUpload }: ProtectedVolume): boolean {
  if (cacheName.test(name)) return false;
  // A new volume's service may be waiting for the database, so nothing is known about it yet.
  if (users.length === 0) return isNew === true || isFreshUpload;

  return users
    .filter((lrp) => !cacheImage.test(lrp.image) || isDurable(lrp))
    .flatMap(volumeMounts)
    .filter(({ volume, each }) => volume === name || (each && name.startsWith(`${volume}.`)))
    .some(
      ({ readOnly, path }) => !readOnly && !cacheName.test(path) && (!isFreshUpload || dataPath.test(path)),
    );
}

/**
 * Whether the host finds no file that changed after the upload. A failed scan counts as a change, and so does a move,
 * which resets change times.
 */
async function isUnchangedUpload(context: ApiContext, id: VolumeId, signal: AbortSignal): Promise<boolean> {
  const { state } = context.replica;
  const volume = volumeOf(state, id);
  const upload = volume?.ended?.['import'];
  const home = volume?.home;
  if (!volume || !home || upload?.outcome !== 'done' || !isUploaded(state, id)) return false;

  const source = { volumeId: volume.id, setId: volume.data };
  const late = () => new SkepError('Timeout', `host ${home} did not list the changed files in time`);
  return await withDeadline(context.clock, scanDeadlineMs, signal, late, async (within) => {
    const ask = { action: 'listFiles', source, path: '/', changedSince: upload.at + uploadMarginMs } as const;
    return (await askAboutBackups({ context, signal: within }, home, ask, fileListSchema)).rows.length === 0;
  }).catch(() => false);
}

const isUploaded = ({ applications }: ClusterState, { domain, name }: VolumeId): boolean =>
  (applications.get(domain)?.value.filled[name] || emptyDigest) !== emptyDigest;

/** Why a database without a mirror should not get one. A leader of the previous release would mirror it regardless. */
export async function whyOneInstant(
  context: ApiContext,
  { domain }: VolumeId,
  setting: FailoverSetting,
  others: readonly ProtectedVolume[],
  signal: AbortSignal,
): Promise<string | undefined> {
  const { state } = context.replica;
  if (setting.mirror === true || isLossless(setting) || !isUpgraded(state)) return undefined;

  const names: string[] = [];
  for (const other of others.filter(holdsData)) {
    const { name } = other;
    const isOnlyIfChanged = !holdsData({ ...other, isFreshUpload: true });
    if (!isOnlyIfChanged || !(await isUnchangedUpload(context, { domain, name }, signal))) names.push(name);
  }
  if (names.length === 0) return undefined;
  const line = `failover: {maxLoss: ${exactSpan(setting.maxLossMs)}, mirror: true}`;
  return `${otherDataText} ${someOf(names.toSorted(), 3)}. To keep every commit with a mirror, even if the other data goes back in time, set "${line}" in x-skep`;
}

/** The other protected volumes of a deployed application. */
export function otherVolumesOf(state: ClusterState, { domain, id }: Volume): ProtectedVolume[] {
  const application = state.applications.get(domain)?.value;
  if (application === undefined) return [];

  const previousDeployAt = application.history[1]?.at ?? 0;
  return [...state.volumes.all.values()].flatMap(({ value: other }) => {
    if (other.domain !== domain || other.id === id || other.failover === undefined) return [];
    const isFreshUpload = isUploaded(state, other) && other.createdAt > previousDeployAt;
    return { name: other.name, users: lrpsMounting(state, [other]), isNew: other.isNew, isFreshUpload };
  });
}
