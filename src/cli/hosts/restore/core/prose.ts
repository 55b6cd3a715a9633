/** Formats the plan and report of `skep host add --restore`. */

import type { RecoveryView } from '../../../../api/recovery/recovery-routes.ts';
import { formatBytes, plural, shellWord, someOf } from '../../../../base/core/text.ts';
import { spanOf } from '../../../../base/core/words.ts';
import { isBuiltName } from '../../../../model/image-name.ts';
import { skippedKeptDays } from '../../../../model/retention.ts';
import { volumeText } from '../../../../model/volume-use.ts';
import { backupCaveats } from '../../../../wording/volumes/backup-text.ts';
import { type Column, renderTable } from '../../../core/table.ts';
import type { Misfit, RestorePlan, VolumePlan } from './plan.ts';
import type { Saved } from './saved.ts';

const namedMax = 20;

export const momentText = (at: number): string =>
  `${new Date(at).toISOString().slice(0, 19).replace('T', ' ')} UTC`;

export interface Part {
  readonly part: string;
  readonly at: number | undefined;
  readonly bytes: number | undefined;
  readonly hosts: readonly string[];
  /** Set only for a volume that an earlier run already handled. */
  readonly state?: Exclude<VolumePlan['state'], 'waiting'>;
}

function volumePart({ data, home, state, ...id }: VolumePlan): Part[] {
  // A finished volume may have been filled from another source, so omit the backup's details.
  const backup = (state === 'waiting' || state === 'restoring') && 'backup' in data ? data.backup : undefined;
  const hosts = home === undefined ? [] : [home];
  const part = { part: `volume ${volumeText(id)}`, at: backup?.at, bytes: backup?.bytes, hosts };
  if (state !== 'waiting') return [{ ...part, state }];
  return backup === undefined ? [] : [part];
}

function placeOf({ hosts, state }: Part): string {
  const names = hosts.join(', ');
  if (state === undefined) return names || 'the servers';
  if (state === 'restoring') return `${names} (restoring)`;
  return state === 'empty' ? 'started empty, as requested' : `${names || 'a host'} (already restored)`;
}

/** Lists what will be restored. */
export function partsOf(saved: Saved, { volumes, directories, images }: RestorePlan): Part[] {
  return [
    { part: 'cluster state', at: saved.at, bytes: undefined, hosts: [] },
    ...volumes.flatMap(volumePart),
    ...directories.map(({ directory: { path, backup }, host }) => ({
      part: `bind mount ${path}`,
      at: backup.at,
      bytes: backup.bytes,
      hosts: [host.name],
    })),
    ...images.map(({ image: { names, bytes }, hosts }) => ({
      part: `image ${names[0]?.replace(/@.*/, '')}`,
      at: undefined,
      bytes,
      hosts: hosts.map(({ name }) => name),
    })),
  ];
}

/** Lists what will not be restored. */
export function missingOf(saved: Saved, { volumes, move }: RestorePlan): string[] {
  return [
    ...volumes.flatMap(({ data, state, ...id }) =>
      state === 'waiting' && 'lack' in data
        ? `volume ${volumeText(id)}: ${data.lack}. Services that mount it will not start until you resolve this`
        : [],
    ),
    ...saved.lostImages.map((image) => `image ${image}: not in any registry or backup`),
    ...saved.closedSecrets.map((name) => `${name}: cannot be decrypted`),
    ...volumes.flatMap(({ data }) => ('backup' in data ? backupCaveats(data.backup) : [])),
    ...saved.revertedSettings,
    ...saved.uncovered,
    ...(move.drillOf === undefined
      ? []
      : (saved.directories ?? []).map(({ path }) => `bind mount ${path}: drills do not use bind mounts`)),
    "logs, metrics and the old hosts' settings in /etc/skep",
  ];
}

/** The volume backups that are newer than the ones being restored. */
export const skippedOf = ({ volumes }: RestorePlan) =>
  volumes.flatMap(({ data, ...volume }) =>
    'backup' in data && data.skipped !== undefined
      ? { volume: volumeText(volume), backups: data.skipped.map(({ id, at }) => ({ id, at })) }
      : [],
  );

function skippedLines(plan: RestorePlan): string[] {
  const lines = skippedOf(plan).map(({ volume, backups }) => {
    const names = backups.map(({ id, at }) => `${id} (${momentText(at)})`);
    return `  volume ${volume}: ${someOf(names, 3)}`;
  });
  if (lines.length === 0) return [];
  return [
    "Warning: these newer volume backups will not be restored, because they are later than the --at time or inconsistent with the service's other volumes:",
    ...lines,
    ...(plan.move.drillOf === undefined
      ? [
          `These backups are kept for at least ${skippedKeptDays} days. To restore one later: skep volume restore VOLUME ID`,
        ]
      : []),
  ];
}

function misfitText({ work, rule, oldHost }: Misfit, example: string): string {
  const way =
    oldHost === undefined ? '' : ` To replace the old host with a new one, add --map ${oldHost}=${example}`;
  return `Warning: ${work} requires ${rule}, which no new host satisfies. It will remain pending.${way}`;
}

/** @param example the name of a new host */
export function restoreLines(saved: Saved, plan: RestorePlan, example: string, now: number): string[] {
  const columns: Column<Part>[] = [
    { title: 'PART', cell: ({ part }) => part },
    { title: 'AGE', align: 'right', cell: ({ at }) => (at === undefined ? '-' : spanOf(now - at)) },
    { title: 'SIZE', align: 'right', cell: ({ bytes }) => (bytes === undefined ? '-' : formatBytes(bytes)) },
    { title: 'GOES TO', cell: placeOf },
  ];
  const unbound = plan.volumes.filter(
    ({ isOfHost, name, home }) => isOfHost && home && !name.endsWith(`.${home}`),
  );
  const notes = [
    ...Object.entries(plan.move.heirs).map(([old, heir]) =>
      old === heir
        ? `The new host ${heir} replaces the old host of the same name and inherits its labels.`
        : `${heir} replaces ${old} in placement constraints and inherits that host's labels.`,
    ),
    ...plan.misfits.map((misfit) => misfitText(misfit, example)),
    ...unbound.map(
      (one) =>
        `Warning: volume ${volumeText(one)} is pinned to the old host ${one.oldHome}, so no service will mount it. To assign it to a new host, add --map ${one.oldHome}=HOST`,
    ),
  ];
  const which = saved.snapshot === undefined ? 'The backup' : `Backup ${saved.snapshot}`;
  return [
    `${which} of cluster ${saved.clusterId}, created ${momentText(saved.at)}:`,
    ...renderTable(columns, partsOf(saved, plan), { headers: true, wide: false }).map((line) => `  ${line}`),
    'Will not be restored:',
    ...missingOf(saved, plan).map((text) => `  ${text}`),
    ...(saved.damage ?? []).map((text) => `Warning: the restore may fail for ${text}`),
    ...skippedLines(plan),
    ...notes,
  ];
}

const oldNamesOf = ({ hosts }: Saved): string =>
  someOf(
    hosts.map(({ name }) => name),
    namedMax,
  );

/** The consequences shown before confirmation. */
export function consequenceLines(saved: Saved): string[] {
  const lines = [
    `The old hosts must be powered off: ${oldNamesOf(saved)}. Otherwise, they will keep running their services and jobs.`,
    'The restored cluster rejects the old hosts until you add them again. Their data is not affected.',
    saved.users.length > 0 &&
      `These users will regain access${saved.snapshot === undefined ? ', even if it was revoked after the backup' : ''}: ${saved.users.join(', ')}.`,
    saved.snapshot !== undefined &&
      'The new cluster takes ownership of the backup target and stores the credentials you provided for future backups.',
    saved.newer > 0 &&
      `The backup target has ${plural(saved.newer, 'newer backup')}. After the restore, Skep creates a new backup, which becomes the default for future restores. The retention policy may then delete earlier backups.`,
  ];
  return lines.filter((line) => line !== false);
}

export interface Outcome {
  readonly view: RecoveryView;
  /** Failures during the restore, each with a suggested fix. */
  readonly failures: readonly string[];
  /** The addresses of the new servers and edge hosts. */
  readonly servers: readonly string[];
  readonly edge: readonly string[];
}

function volumeTasks({ volume, text }: RecoveryView['volumes'][number], plan: RestorePlan): string[] {
  const { data } = plan.volumes.find((one) => volumeText(one) === volume) ?? {};
  const name = shellWord(volume);
  const hasBackup = data !== undefined && 'backup' in data;
  return [
    `Volume ${volume} has no data: ${data !== undefined && 'lack' in data ? data.lack : text}.`,
    ...(hasBackup
      ? [
          '  to retry, run this command again',
          `  to list its other backups: skep volume backups ${name}`,
          `  to restore one of them: skep volume restore ${name} ID`,
        ]
      : [`  to import an archive: skep volume import ${name} FILE`]),
    `  to start with an empty volume: skep volume cancel ${name}`,
  ];
}

/** Lists the problems that prevent a complete restore. */
export function faultLines(saved: Saved, plan: RestorePlan, { view, failures }: Outcome): string[] {
  return [
    ...failures,
    ...view.volumes.filter(({ state }) => state !== 'ready').flatMap((one) => volumeTasks(one, plan)),
    ...saved.lostImages.map(
      (image) =>
        `Image ${image} is missing. On a machine that has ${isBuiltName(image) ? 'its sources, run: skep up' : `it, run: skep image push ${shellWord(image)}`}`,
    ),
    ...saved.closedSecrets.map(
      (name) => `Set the value of ${name} again. For instructions, run: skep doctor`,
    ),
    ...view.lrps
      .slice(0, namedMax)
      .map(({ guid, text }) => `${guid} is not running: ${text}. See: skep why ${guid}`),
    ...(view.lrps.length > namedMax ? ['Additional services are not running. See: skep status'] : []),
  ];
}

/** Lists the manual steps needed even after a complete restore. */
export function choreLines(saved: Saved, plan: RestorePlan, { servers, edge }: Outcome): string[] {
  const { siteNames, publicAddresses, users, follows, snapshot } = saved;
  const lines = [
    publicAddresses.length > 0 &&
      `Make sure your network routes ${publicAddresses.join(', ')} to the new hosts. To list the floating IPs: skep address ls`,
    siteNames.length > 0 &&
      `${publicAddresses.length > 0 ? 'Otherwise, point' : 'Point'} the DNS records for ${someOf(siteNames, namedMax)} to ${someOf(edge, 5)}.`,
    plan.remapped.length > 0 &&
      `Before the next 'skep up', update the placement constraints for ${someOf(plan.remapped, namedMax)} to use the new hosts.`,
    ...follows.map((name) => `Git deployments for ${name} are paused until you run: skep app resume ${name}`),
    users.length > 0 &&
      `Other users must run: skep ctx set --address ${servers[0]}. If they connect over SSH, they must add --ssh USER@${servers[0]}`,
    users.length > 0 && 'Revoke the credentials that were stored on lost machines: skep user revoke NAME',
    snapshot === undefined && 'Set up full cluster backups: skep backup to TARGET',
    "If someone else may have access to the old hosts' disks, rotate the CAs: skep cert rotate-ca start",
  ];
  return lines.filter((line) => line !== false);
}
