/** Describes backups and restores for the CLI, the terminal UI and `skep why`. */

import { atText, sinceText } from '../../api/moments.ts';
import type { VolumeProblem } from '../../api/volumes/volume-routes.ts';
import { advice } from '../../base/core/advice.ts';
import { SkepError } from '../../base/core/errors.ts';
import { roughSpan } from '../../base/core/words.ts';
import { isDefaultKeep, type KeepSetting } from '../../model/backup-limits.ts';
import { parseTarget } from '../../model/backup-target.ts';
import { recentKeptHours } from '../../model/retention.ts';
import type { Volume } from '../../model/volume.ts';
import type { Backup, BackupSettings, Retention, Writer } from '../../model/volume-backup.ts';
import { type VolumeId, volumeText } from '../../model/volume-use.ts';
import { rebuildWarnings } from '../mirror/text.ts';

const failureOf = ({ backup, ended }: Volume): string | undefined =>
  backup !== undefined && ended?.['backup']?.outcome === 'failed' ? ended['backup'].text : undefined;

export const hasFailedBackup = (volume: Volume): boolean => failureOf(volume) !== undefined;

/** For a column: the age of the last backup. */
export function backupCell(volume: Volume, now: number): string {
  const { backup } = volume;
  if (backup === undefined) return volume.noBackup === true ? 'off' : '';
  const age = backup.last === undefined ? 'none' : roughSpan(now - backup.last.at);
  return hasFailedBackup(volume) ? `${age}, failed` : age;
}

export const restorableWarning = (id: VolumeId): string =>
  `volume ${volumeText(id)} is new, but a deleted volume with that name has a backup. To use that data instead, first run: skep volume restore ${volumeText(id)}`;

export const keepText = (keep: Retention): string =>
  Object.entries(keep)
    .flatMap(([unit, count]) => (count ? [`${unit}=${count}`] : []))
    .join(',');

/** The value of `--keep` that leaves the policy as it is. */
export const keepFlag = (policy: KeepSetting): string =>
  isDefaultKeep(policy) ? 'default' : keepText(policy.keep);

export const retentionText = (policy: KeepSetting): string =>
  `${keepText(policy.keep)}${isDefaultKeep(policy) ? `, and all from the last ${recentKeptHours} hours` : ''}`;

/** Summarises the backup settings without the dump command, which viewers may not read. */
export const settingsSummary = ({ keep, before }: BackupSettings): string =>
  `retention ${keepText(keep)}, ${before ? 'with a' : 'no'} dump command`;

/** What a restore loses if there is no cluster backup target to remember later settings. */
export const revertedSettings = (volumes: readonly Volume[]): string[] =>
  volumes.flatMap((volume) =>
    volume.backup === undefined
      ? []
      : `volume ${volumeText(volume)}: any changes to its backup settings since its last backup. Saved settings: ${settingsSummary(volume.backup)}`,
  );

export function backupLine({ backup, noBackup, drill, lastDrill }: Volume, now: number): string {
  if (backup === undefined) return noBackup === true ? 'off' : '';
  const { last, verifiedAt, target, schedule, timeZone, keep, before, after, ofCluster } = backup;
  return [
    last === undefined
      ? `none since backups to ${target} were enabled`
      : `${last.id}, ${roughSpan(now - last.at)} old, in ${target}`,
    ...(verifiedAt === undefined ? [] : [`verified ${roughSpan(now - verifiedAt)} ago`]),
    ...(ofCluster === undefined ? [] : ['included in cluster backups']),
    ...(ofCluster !== undefined && schedule === 'never'
      ? []
      : [schedule === 'never' ? 'no schedule' : `${schedule} (${timeZone})`, `retention ${keepText(keep)}`]),
    ...(before ? [`before: ${before}`] : []),
    ...(after ? [`after: ${after}`] : []),
    ...(backup.exclude ? [`excludes ${backup.exclude.join(', ')}`] : []),
    ...(backup.warnings ?? []).map((text) => `warning: ${text}`),
    ...(drill ? [`restore drills ${drill.schedule} (${drill.timeZone})`] : []),
    ...(lastDrill
      ? [`last drill ${lastDrill.hasPassed ? 'passed' : 'failed'} ${roughSpan(now - lastDrill.at)} ago`]
      : []),
  ].join('; ');
}

/** @param homeAddress the home cell's address, if it is online */
export function targetWarning(volume: Volume, homeAddress: string | undefined): string | undefined {
  const { backup, home } = volume;
  const target = backup && parseTarget(backup.target);
  // Volumes in the cluster's target are covered by a single cluster-wide problem.
  if (backup === undefined || backup.ofCluster !== undefined || target === undefined || home === undefined)
    return undefined;
  if (backup.localTo === home || (target.kind !== 'folder' && target.host === homeAddress))
    return `its backups are on the same host as the volume (${home}) and would be lost if that host is lost`;
  if (target.kind === 'folder' && backup.localTo !== undefined)
    return `its backups are in a directory on ${backup.localTo}, which its new host ${home} cannot access`;
  return undefined;
}

export function backupProblems(volume: Volume, homeAddress: string | undefined): VolumeProblem[] {
  const command = `skep volume backup-config ${volumeText(volume)}`;
  const [failure, warning] = [failureOf(volume), targetWarning(volume, homeAddress)];
  const problems: VolumeProblem[] = [];
  if (failure !== undefined)
    problems.push({
      severity: 'error',
      text: `its last backup failed: ${failure}`,
      ...advice({ text: 'fix the cause, then run', command: ['volume', 'backup', volumeText(volume)] }),
    });
  if (warning !== undefined)
    problems.push({
      severity: 'warning',
      text: warning,
      hint: `choose a backup target on another host: ${command} --to TARGET`,
    });
  return problems;
}

/**
 * Returns the backup with `id`. Defaults to this volume's newest backup, or else the newest in the repository.
 * @param all the backups, newest first
 */
export function chosenBackup(all: readonly Backup[], volume: string, id: string | undefined): Backup {
  const found =
    id === undefined
      ? (all.find((backup) => backup.volume === volume) ?? all[0])
      : all.find((backup) => id.startsWith(backup.id));
  if (found !== undefined) return found;
  const message =
    id === undefined ? 'the repository has no backups' : `backup ${JSON.stringify(id)} not found`;
  throw new SkepError('ResourceNotFound', message, {
    field: 'backup',
    hint: `to list the backups: skep volume backups ${volume}`,
  });
}

/** The LRPs whose image has changed since the backup. They may have different names in another cluster. */
function otherImages(then: readonly Writer[], now: readonly Writer[]) {
  return now.flatMap((writer) => {
    const old = then.find(({ guid }) => guid === writer.guid) ?? (now.length === 1 ? then[0] : undefined);
    return old === undefined || old.image === writer.image
      ? []
      : [{ guid: writer.guid, old, image: writer.image }];
  });
}

const imagesText = ({ guid, old, image }: ReturnType<typeof otherImages>[number]): string =>
  `The data in this backup was written by ${old.image} (version ${old.definition} of ${old.guid}), but ${guid} is running ${image}.`;

/** Lists what a restore of this backup would omit. */
export const backupCaveats = ({ id, volume, exclude, isPartial }: Backup): string[] => [
  ...(exclude ? [`backup ${id} of ${volume} excludes these paths: ${exclude.join(', ')}`] : []),
  ...(isPartial
    ? [`backup ${id} of ${volume} is partial: it has the volume's files, but its dump command failed`]
    : []),
];

export const emptiedText = ({ id, volume }: Backup, fuller: Backup): string =>
  `backup ${id} has less than half the data of an earlier one. If ${volume} was emptied by mistake, use 'skep volume restore ${volume} ${fuller.id}'`;

export const imageWarnings = (backup: Backup, now: readonly Writer[]): string[] =>
  otherImages(backup.writers, now).map(
    (other) => `${imagesText(other)} Databases often cannot read data from a different version.`,
  );

/**
 * Describes the data that a restore or import turns into an old copy. Format its timestamps with `withTimes`.
 * @param volume undefined if the volume does not exist
 */
export function oldCopyText(
  volume: (Volume & { homeState?: string | undefined }) | undefined,
  backup?: Pick<Backup, 'at'>,
): string {
  if (volume?.home === undefined || volume.isNew === true) return 'The volume has no data yet.';
  const what = backup === undefined ? 'The current data is' : `All writes ${sinceText(backup.at)} are`;
  const retained = `${what} retained as a separate copy on ${volume.home} until you delete it`;
  const kept = `${[retained, ...rebuildWarnings(volume, 'This')].join('. ')}.`;
  return volume.homeState === 'away'
    ? `${kept} ${volume.home} is unreachable and may still be writing to the volume.`
    : `${kept} Containers that mount the volume will stop briefly.`;
}

/**
 * Explains how a volume restore may be causing an LRP's crashes, and suggests fixes. Returns undefined if the restore
 * is an unlikely cause.
 */
export function crashAfterRestoreAdvice(
  volume: Volume,
  lrp: string,
  writers: readonly Writer[],
  now: number,
) {
  const { restored } = volume;
  if (restored?.epoch !== volume.epoch) return undefined;
  const { backup, aside, at } = restored;
  const other = otherImages(backup?.writers ?? [], writers).find(({ guid }) => guid.split(':')[0] === lrp);
  if (other === undefined && now - at > 86_400_000) return undefined;

  const text = volumeText(volume);
  const what =
    backup === undefined ? 'was imported from an archive' : `was restored from backup ${backup.id}`;
  const ways = [
    ...(other
      ? [`use the image that matches the backup: skep update ${other.guid} --image ${other.old.image}`]
      : []),
    ...(volume.sets.some(({ id }) => id === aside)
      ? [`switch back to the previous data: skep volume use ${text} ${aside}`]
      : []),
  ];
  return { text: `Its volume ${text} ${what} ${atText(at)}.${other ? ` ${imagesText(other)}` : ''}`, ways };
}

export const proposalCommand = (
  volume: string,
  { before, after }: { before: string; after?: string | undefined },
): string =>
  `skep volume backup-config ${volume} --before '${before}'${after === undefined ? '' : ` --after '${after}'`}`;

export const groupWarnings = (volume: string, leftOut: readonly string[]): string[] =>
  leftOut.length === 0
    ? []
    : [
        `${volume} is mounted together with ${leftOut.join(', ')}, so restoring it alone may leave them inconsistent. To restore them together: skep volume restore ${volume} --group`,
      ];
