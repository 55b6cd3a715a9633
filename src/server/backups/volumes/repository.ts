/** Accesses a volume's repository through a cell, using credentials from the vault. */

import { type Listing, listingSchema } from '../../../api/volumes/backup-asks.ts';
import { withDeadline } from '../../../base/clock.ts';
import { SkepError } from '../../../base/core/errors.ts';
import { type TargetLogin, volumePath } from '../../../model/backup-manifest.ts';
import { parseTarget } from '../../../model/backup-target.ts';
import type { DesiredLrp } from '../../../model/desired-lrp.ts';
import type { CellId, ProcessGuid } from '../../../model/ids.ts';
import { withSidecarName } from '../../../model/sidecar-use.ts';
import type { Volume } from '../../../model/volume.ts';
import type { VolumeBackup } from '../../../model/volume-backup.ts';
import { type Repository, repositorySchema, type Writer } from '../../../model/volume-backup.ts';
import { type VolumeId, volumeText } from '../../../model/volume-use.ts';
import { backupKeysKey } from '../../../store/core/keys.ts';
import type { ClusterState } from '../../../store/core/state.ts';
import { containersMounting, usersOf, volumeOf } from '../../../store/core/volumes.ts';
import type { ApiContext, Call } from '../../context.ts';
import { openSealed } from '../../records/sealed.ts';
import { askAboutBackups } from '../../volumes/backup-asks.ts';
import { repositoryIn, storedTarget } from '../target.ts';

/**
 * `backup` selects the volume's own repository. `restore` selects another one, stored for the duration of a restore
 * from it.
 */
export async function storedRepository(
  context: ApiContext,
  kind: 'backup' | 'restore',
  volume: VolumeId,
  signal: AbortSignal,
): Promise<Repository> {
  const known = kind === 'backup' ? volumeOf(context.replica.state, volume) : undefined;
  if (known?.backup?.ofCluster !== undefined)
    return repositoryIn(await storedTarget(context, signal), volumePath(known.id));
  const text = await openSealed(context, backupKeysKey(kind, volume), signal);
  if (text !== undefined) return repositorySchema.parse(JSON.parse(text));
  throw new SkepError('Unavailable', `server ${context.server} cannot decrypt the backup password`, {
    hint: `run 'skep doctor' for details, or set the password again: skep volume backup-config ${volumeText(volume)} --to TARGET --password-stdin`,
  });
}

const listDeadlineMs = 60_000;

export function listing(
  context: ApiContext,
  cellId: CellId,
  repository: Repository,
  call: Call,
): Promise<Listing> {
  const late = () =>
    new SkepError('Timeout', `${repository.target} did not respond within ${listDeadlineMs / 1_000} s`);
  return withDeadline(context.clock, listDeadlineMs, call.signal, late, (signal) =>
    askAboutBackups({ context, signal }, cellId, { action: 'listBackups', repository }, listingSchema),
  );
}

export function refuseWrongKeys({
  target,
  keys,
}: {
  readonly target: string;
  readonly keys: TargetLogin;
}): void {
  const kind = parseTarget(target)?.kind;
  const refusal = (field: string, message: string) => new SkepError('InvalidRequest', message, { field });
  if (kind === 's3' && keys.s3 === undefined) throw refusal('s3', 'an S3 target requires an access key');
  if (kind === 'sftp' && keys.ssh === undefined)
    throw refusal('ssh', 'an SFTP target requires an SSH key and a host key');
  if (kind !== 's3' && keys.s3 !== undefined) throw refusal('s3', `${target} does not use an access key`);
  if (kind !== 'sftp' && keys.ssh !== undefined) throw refusal('ssh', `${target} does not use an SSH key`);
}

/**
 * The containers that may write to the volume. A sidecar is named `LRP:SIDECAR`.
 * @param running running definitions, which take precedence over the desired ones
 */
export function writersOf(
  state: ClusterState,
  volume: VolumeId,
  running: readonly DesiredLrp[] = [],
): Writer[] {
  return usersOf(state, volume).flatMap(({ kind, guid, readOnly }) => {
    if (kind !== 'lrp' || readOnly) return [];
    const lrp =
      running.find((service) => service.guid === guid) ?? state.desired.get(guid as ProcessGuid)?.value;
    if (lrp === undefined) return [];

    const own = containersMounting(lrp, volume).filter((container) => !container.readOnly);
    // During an update, only the other definition may write to it.
    return (own.length > 0 ? own : [{ sidecar: undefined, image: lrp.image }]).map(({ sidecar, image }) => ({
      guid: withSidecarName(guid, sidecar),
      definition: lrp.generation,
      image,
    }));
  });
}

export function refuseDriver(volume: Volume | undefined): void {
  if (volume?.driver === undefined) return;
  const message = `volume ${volumeText(volume)} uses a driver, so its data is stored externally`;
  throw new SkepError('InvalidRequest', message, {
    hint: 'back up and restore this volume directly on the storage server',
  });
}

/** Returns the volume's host. Throws if its data cannot currently be read. */
export function homeWithData(state: ClusterState, volume: Volume): CellId {
  refuseDriver(volume);
  const { home } = volume;
  if (home === undefined || volume.isNew === true)
    throw new SkepError('InvalidStateTransition', `volume ${volumeText(volume)} has no data yet`);
  if (state.cells.has(home)) return home;
  throw new SkepError('Unavailable', `volume ${volumeText(volume)} is on ${home}, which is down`);
}

export function settingsOf(volume: Volume): VolumeBackup {
  if (volume.backup !== undefined) return volume.backup;
  const text = volumeText(volume);
  throw new SkepError('ResourceNotFound', `volume ${text} has no backup target`, {
    hint: `set a backup target: skep volume backup-config ${text} --to TARGET`,
  });
}
