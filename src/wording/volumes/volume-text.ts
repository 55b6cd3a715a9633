/** Describes volumes for the CLI and the terminal UI. */

import type { VolumeView } from '../../api/volumes/volume-routes.ts';
import { SkepError } from '../../base/core/errors.ts';
import { formatBytes } from '../../base/core/text.ts';
import { spanOf } from '../../base/core/words.ts';
import type { Millis } from '../../model/ids.ts';
import { withSidecarName } from '../../model/sidecar-use.ts';
import { type DataSet, movedToPool, type Volume, wasActive } from '../../model/volume.ts';
import { volumeText } from '../../model/volume-use.ts';
import { backupCell, backupLine } from './backup-text.ts';
import { copyAge, copyDetails, jobDetails, jobText } from './volume-copy-text.ts';

export interface VolumeFact {
  /** The column title in the volume list. */
  readonly title: string;
  /** The field label on a volume's details page. */
  readonly label: string;
  readonly align?: 'right';
  /** The table cell text, or '' if there is nothing to show. */
  cell(volume: VolumeView, now: Millis): string;
  /** The text for the detail page. Defaults to `cell`. */
  long?(volume: VolumeView, now: Millis): string;
}

export function sizeText(bytes: number | undefined): string {
  if (bytes === undefined) return '-';
  // Round up, because disks allocate whole blocks.
  return formatBytes(Math.ceil(bytes / 1_024) * 1_024);
}

function homeText({ home, homeState, driver }: VolumeView): string {
  if (driver !== undefined) return `any host (${driver.options['type'] ?? driver.name})`;
  if (home === undefined) return 'none yet';
  return homeState === 'present' ? home : `${home} (${homeState})`;
}

const usersText = ({ users }: VolumeView): string => users.map(({ guid }) => guid).join(', ');

const mountsText = ({ users }: VolumeView): string =>
  users
    .map(
      ({ kind, guid, isSchedule, sidecar, path, readOnly }) =>
        `${kind === 'lrp' ? '' : isSchedule ? 'schedule ' : 'task '}${withSidecarName(guid, sidecar)} at ${path}${readOnly ? ', read-only' : ''}`,
    )
    .join('; ') || 'nothing';

/** The columns of `skep volumes`, and the lines of `skep volume show`. */
export const volumeFacts: readonly VolumeFact[] = [
  { title: 'HOME', label: 'Home', cell: homeText },
  { title: 'SIZE', label: 'Size', align: 'right', cell: ({ bytes }) => sizeText(bytes) },
  { title: 'FREE', label: 'Free', align: 'right', cell: ({ freeBytes }) => sizeText(freeBytes) },
  { title: 'COPY', label: 'Copy', align: 'right', cell: copyAge, long: copyDetails },
  { title: 'BACKUP', label: 'Backup', align: 'right', cell: backupCell, long: backupLine },
  { title: 'USED BY', label: 'Used by', cell: usersText, long: mountsText },
  { title: 'JOB', label: 'Job', cell: jobText, long: jobDetails },
];

/** The name that `skep volume rm` accepts: `data@2` for the old copy of epoch 2, or else `data@` and the set's ID. */
export function setName(volume: Volume, set: DataSet): string {
  const alike = volume.sets.filter((candidate) => wasActive(candidate) && candidate.epoch === set.epoch);
  return `${volumeText(volume)}@${wasActive(set) && alike.length === 1 ? set.epoch : set.id}`;
}

export function setPlace({ kind, cellId, before, damage }: DataSet): string {
  const snapshot = before ? `snapshot taken before version ${before.to} of ${before.lrp}` : 'snapshot';
  const what = { standby: 'standby copy', snapshot, aside: 'old copy' }[kind];
  return `${what} on ${cellId}${damage ? ` (damaged: ${damage})` : ''}`;
}

export function setText(set: DataSet, now: Millis): string {
  // Omits the size of a damaged copy, because the recorded value is no longer accurate.
  const size = set.bytes === undefined || set.damage ? '' : `, ${sizeText(set.bytes)}`;
  // Skep knows when it failed over, but not when the lost host last wrote.
  const event = set.lostWrites ? 'replaced by a failover' : 'with data as of';
  return `${setPlace(set)}${size}, ${event} ${spanOf(now - set.at)} ago`;
}

/**
 * Returns the error that prevents removing a volume that is in use.
 * @param isAway the volume's data is unreachable
 */
export function volumeInUseError(
  { text, users, mountedBy }: Pick<VolumeView, 'text' | 'users' | 'mountedBy'>,
  isAway: boolean,
): SkepError | undefined {
  const [first] = users;
  if (first === undefined && mountedBy.length === 0) return undefined;
  const names = first === undefined ? mountedBy : users.map(({ guid }) => guid);
  const end =
    first?.kind === 'task'
      ? `skep ${first.isSchedule ? 'schedule rm' : 'task cancel'} ${first.guid}`
      : `skep rm ${first?.guid}, or skep update ${first?.guid} --volume-rm ${first?.path}`;
  const usual = first === undefined ? 'try again when the workload has stopped' : `first run: ${end}`;

  return new SkepError('ResourceConflict', `volume ${text} is in use by ${names.join(', ')}`, {
    hint: isAway
      ? `if the data is permanently lost, start over with an empty volume: skep volume rm --lost ${text}`
      : usual,
  });
}

/**
 * Describes what removing a volume deletes.
 * @param isLost its workloads will start on an empty volume
 */
export function removalLines(volume: VolumeView, isLost: boolean, now: Millis): string[] {
  const { text, home, homeState, sets, bytes, driver, users } = volume;
  const isAway = homeState === 'away';
  const data = bytes === undefined ? 'its data' : `${sizeText(bytes)} of data`;
  const copy = sets.findLast(({ kind }) => kind === 'standby');
  const older = sets.filter(({ kind }) => kind !== 'standby').length;
  const { adopted } = volume;
  const sentences = [
    `This removes volume ${text}${home === undefined || adopted?.set === volume.data ? '' : ` and deletes ${data} on ${home}`}${isAway ? ' if that host reconnects' : ''}.`,
    dockerVolumeText(volume),
    driver && "Files in the volume driver's storage are not deleted.",
    copy && `This also deletes the copy on ${copy.cellId}, last synced ${spanOf(now - copy.at)} ago.`,
    copy && isLost && `To fail over to that copy instead: skep volume takeover ${text}`,
    volume.backup &&
      (volume.backup.ofCluster === undefined
        ? `The volume's backups remain in ${volume.backup.target}, but Skep deletes its copy of the repository password.`
        : `The volume's backups remain in ${volume.backup.target}. While a cluster backup includes the volume, you can restore it: skep volume restore ${text}`),
    volume.backup?.last && isLost && `To restore a backup instead: skep volume restore ${text} --host HOST`,
    older > 0 && `This also deletes ${older} old ${older === 1 ? 'copy' : 'copies'} of the volume.`,
    isLost &&
      users.length > 0 &&
      `${users.map(({ guid }) => guid).join(', ')} will then start with an EMPTY volume.`,
  ];
  return sentences.filter((sentence) => typeof sentence === 'string');
}

function dockerVolumeText({ adopted, isHandedBack }: VolumeView): string | undefined {
  if (adopted === undefined) return undefined;

  const kept = `Docker volume ${adopted.name} on ${adopted.cellId} is not deleted`;
  if (isHandedBack) return `${kept}, because it was handed back to Docker Compose.`;

  const content =
    adopted.set === movedToPool
      ? 'but it no longer holds the data, which moved into the storage pool'
      : "and 'skep up' would reuse it";
  return `${kept}, ${content}. To delete it, log in to that host and run: docker volume rm ${adopted.name}`;
}
