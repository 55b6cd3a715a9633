/** Builds restic's configuration and parses its output. */

import { z } from 'zod';
import { damageError, describesDamage, fullTargetError } from '../../../api/backups/damage.ts';
import { SkepError } from '../../../base/core/errors.ts';
import { readJson } from '../../../base/core/read-json.ts';
import type { Tagged } from '../../../model/backup-manifest.ts';
import { orderOf } from '../../../model/backup-manifest.ts';
import type { BackupTarget } from '../../../model/backup-target.ts';
import { recordedHostnameSchema } from '../../../model/hostname.ts';
import type { Backup, BackupKeys, Writer } from '../../../model/volume-backup.ts';
import { newerResticHint } from '../../core/restic-version.ts';
import { readOnlyPlaces } from '../../core/volume-doctor.ts';

/**
 * Every pass is tagged as unfinished, and becomes a backup only once the cell knows there were no concurrent writes. A
 * live pass or an orphaned restic process therefore cannot produce something that looks like a backup.
 */
export const backupTag = 'skep-backup';
export const unfinishedTag = 'skep-unfinished';
const partialTag = 'skep-partial';

/** The metadata that Skep stores in a snapshot's tags. */
export interface Notes extends Pick<Backup, 'group' | 'exclude' | 'isPartial'> {
  /** See `orderOf`. */
  readonly order: number;
  readonly volume: string;
  /** The volume's backup settings, encrypted by the server. */
  readonly settings?: string | undefined;
  readonly writers: readonly Writer[];
  readonly hostnames?: Backup['hostnames'];
  /**
   * Identifies the volume copy and how it was read. File times are comparable only between passes with the same source.
   */
  readonly source: string;
  /** When all writes were last flushed to the disk before the pass. */
  readonly syncedAt: number;
  /** The newest mtime of its files. Only set for a pass over a copy, and not by older releases. */
  readonly newestMtime?: number | undefined;
}

export interface Snapshot extends Backup, Omit<Notes, keyof Backup> {
  readonly isBackup: boolean;
}

// Strips commas, because they separate tags.
const tag = (name: string, value: string | number): string => `${name}=${`${value}`.replaceAll(',', '')}`;

const volumeTag = (volume: string): string => tag('volume', volume);
export const bytesTag = (bytes: number): string => tag('bytes', bytes);

export const tagsOf = ({
  volume,
  writers,
  hostnames = [],
  source,
  syncedAt,
  newestMtime,
  order,
  group,
  exclude = [],
  isPartial,
  settings,
}: Notes): string[] => [
  unfinishedTag,
  tag('order', order),
  ...(group === undefined ? [] : [tag('group', group)]),
  ...exclude.map((path) => tag('exclude', encodeURIComponent(path))),
  ...(isPartial ? [partialTag] : []),
  ...(settings === undefined ? [] : [tag('settings', encodeURIComponent(settings))]),
  volumeTag(volume),
  tag('source', source),
  tag('synced', syncedAt),
  ...(newestMtime === undefined ? [] : [tag('mtime', newestMtime)]),
  ...writers.map(({ guid, definition, image }) => tag('lrp', `${guid}#${definition}#${image}`)),
  ...hostnames.map(({ service, index, name }) => tag('hostname', `${service}#${index}#${name}`)),
];

const listSchema = z.array(
  z.object({ id: z.string(), time: z.string(), tags: z.array(z.string()).nullish() }),
);

export const taggedIn = (json: string): Tagged[] =>
  listSchema
    .parse(JSON.parse(json) ?? [])
    .map(({ id, time, tags }) => ({ id: id.slice(0, 8), at: Date.parse(time), tags: tags ?? [] }));

/** Returns the snapshots created by Skep, newest first. */
export function snapshotsIn(json: string): Snapshot[] {
  const all = taggedIn(json).flatMap(({ id, at, tags }): Snapshot[] => {
    if (!tags.includes(backupTag) && !tags.includes(unfinishedTag)) return [];
    const values = (name: string): string[] =>
      tags.flatMap((tag) => (tag.startsWith(`${name}=`) ? [tag.slice(name.length + 1)] : []));
    const writers = values('lrp').map((text) => {
      const [guid = '', definition, image = ''] = text.split('#');
      return { guid, definition: Number(definition) || 0, image };
    });
    const hostnames = values('hostname').flatMap((text) => {
      const [service, index, name] = text.split('#');
      return recordedHostnameSchema.safeParse({ service, index: Number(index), name }).data ?? [];
    });

    return [
      {
        id,
        at,
        isBackup: tags.includes(backupTag),
        order: orderOf({ id, at, tags }),
        ...(values('group').length > 0 && { group: values('group')[0] }),
        ...(values('exclude').length > 0 && { exclude: values('exclude').map(decodeURIComponent) }),
        ...(tags.includes(partialTag) && { isPartial: true }),
        settings: values('settings').map(decodeURIComponent)[0],
        volume: values('volume')[0] ?? '',
        source: values('source')[0] ?? '',
        syncedAt: Number(values('synced')[0]) || 0,
        newestMtime: values('mtime').map(Number)[0],
        bytes: Number(values('bytes')[0]) || 0,
        writers,
        ...(hostnames.length > 0 && { hostnames }),
      },
    ];
  });
  return all.sort((a, b) => b.order - a.order);
}

export const backupsAmong = (snapshots: readonly Snapshot[]): Backup[] =>
  snapshots.flatMap(
    ({
      isBackup,
      order: _order,
      source: _source,
      syncedAt: _synced,
      newestMtime: _mtime,
      settings: _settings,
      ...backup
    }) => (isBackup ? [backup] : []),
  );

export const latestSettings = (snapshots: readonly Snapshot[]): string | undefined =>
  snapshots.find(({ isBackup }) => isBackup)?.settings;

const passLineSchema = z.object({
  percent_done: z.number().optional(),
  snapshot_id: z.string().optional(),
  data_added: z.number().default(0),
  total_bytes_processed: z.number().default(0),
});

/** A line of `restic backup --json`. Undefined for any other text. */
export function passLine(line: string): z.infer<typeof passLineSchema> | undefined {
  return readJson(passLineSchema, line);
}

/** The name that `sshConfig` gives to the server. */
export const sshAlias = 'skep-backup';

/**
 * Passes the target and credentials as environment variables, so they cannot be parsed as options or seen by other
 * users of the host.
 */
export function resticVariables(target: BackupTarget, { password, s3 }: BackupKeys): Record<string, string> {
  const common = { RESTIC_PASSWORD: password };
  if (target.kind === 'folder') return { ...common, RESTIC_REPOSITORY: `local:${target.path}` };
  if (target.kind === 'sftp') return { ...common, RESTIC_REPOSITORY: `sftp:${sshAlias}:${target.path}` };
  // Without credentials, restic would request the host's from the cloud metadata service.
  if (s3 === undefined) throw new SkepError('InvalidRequest', 'an S3 target requires an access key');

  return {
    ...common,
    RESTIC_REPOSITORY: `s3:${target.url}`,
    AWS_ACCESS_KEY_ID: s3.keyId,
    AWS_SECRET_ACCESS_KEY: s3.secret,
    ...(s3.region !== undefined && { AWS_DEFAULT_REGION: s3.region }),
  };
}

/** An ssh configuration that ignores the host's own settings and keys. */
export const sshConfig = (
  { host, port, user }: Extract<BackupTarget, { kind: 'sftp' }>,
  files: { readonly key: string; readonly knownHosts: string },
): string => `HostName ${host}
Port ${port}
User ${user}
IdentityFile "${files.key}"
IdentitiesOnly yes
IdentityAgent none
PreferredAuthentications publickey
BatchMode yes
HostKeyAlias ${sshAlias}
UserKnownHostsFile "${files.knownHosts}"
GlobalKnownHostsFile /dev/null
StrictHostKeyChecking yes
UpdateHostKeys no
CheckHostIP no
ConnectTimeout 20
ServerAliveInterval 30
`;

const diskFull = /no space left|quota exceeded/i;
/** How S3 and REST servers refuse an upload for lack of space. */
const serverFull =
  /bucket quota exceeded|minimum free (disk|drive) threshold|storage cap exceeded|507 Insufficient Storage/i;
/** SFTP has no status for a full disk, so an older restic reports only that a write failed. */
const sftpFull = /sftp: no space left|Write: sftp: "Failure"/;

/** restic also writes temporary files and a cache on the host, so a full disk counts only with the target's path. */
const showsFullTarget = (target: string, line: string): boolean =>
  serverFull.test(line) || sftpFull.test(line) || (diskFull.test(line) && line.includes(`${target}/`));

const failures = [
  [/wrong password or no key found/, 'ResourceExists', 'rejected the password'],
  [
    /Host key verification failed/,
    'InvalidRequest',
    'presented a host key that does not match the configured one',
  ],
  [/Permission denied \(/, 'InvalidRequest', 'rejected the SSH key'],
  [/Access Denied|signature we calculated|Access Key Id/i, 'InvalidRequest', 'rejected the access key'],
  [
    /repository is already locked/,
    'Busy',
    'is locked by another restic process. Skep removes stale locks after 30 minutes',
  ],
  [
    /unable to open config file: .*(no such file|does not exist)/,
    'ResourceNotFound',
    'does not contain a repository. Is the disk mounted?',
  ],
  [diskFull, 'InsufficientResources', "has no space left, or the host's disk is full"],
  [/read-only file system/, 'InvalidRequest', `is read-only. ${readOnlyPlaces}`],
] as const;

const errorLineSchema = z.union([
  z.object({ message: z.string() }).transform(({ message }) => message),
  z.object({ error: z.object({ message: z.string() }) }).transform(({ error }) => `error: ${error.message}`),
]);

/** Extracts the error text. With `--json`, newer restic versions also write errors as JSON. */
function plain(line: string): string {
  return readJson(errorLineSchema, line) ?? line;
}

/**
 * restic retries a request for up to 15 minutes, logging the reason each time. Returns an error if the line shows that
 * waiting will not help: the very first request failed, or the cause is permanent.
 */
export function lastingFailure(target: string, line: string, sshSaid: () => string): SkepError | undefined {
  // Fail now, before hundreds of missing-file errors bury this one.
  const [, file] = /ignoring error for (.*): ciphertext verification failed/.exec(line) ?? [];
  if (file !== undefined)
    return damageError(`the repository at ${target} is damaged: cannot decrypt ${file.slice(0, 300)}`);
  const [, request, reason = ''] = /^(.*) returned error, retrying after \S+: (.*)/.exec(line) ?? [];
  if (request?.startsWith('Stat(<config'))
    return resticFailure(target, `unable to open config file: ${reason}`, sshSaid());
  const lasts = /signature we calculated|Access Key Id|read-only file system|no space left/i.test(reason);
  return lasts || serverFull.test(reason) ? resticFailure(target, reason) : undefined;
}

/** Builds an error from the end of restic's stderr and the ssh log. */
export function resticFailure(target: string, raw: string, sshSaid = ''): SkepError {
  const output = raw.split('\n').map(plain).join('\n');
  if (output.split('\n').some((line) => showsFullTarget(target, line)))
    return fullTargetError(`${target} has no space left`);
  const [, code, text] = failures.find(([pattern]) => pattern.test(sshSaid + output)) ?? [];
  if (code !== undefined) return new SkepError(code, `${target} ${text}`);
  if (output.includes('unsupported repository version'))
    return new SkepError('InvalidConfig', `restic is too old to open ${target}`, { hint: newerResticHint });

  // Some errors end with a stack trace.
  const lines = output.split('\n').filter((line) => !/^(\t.*|\S+\.\S+|)$/.test(line));
  const last = lines.find((line) => line.startsWith('Fatal:')) ?? lines.at(-1);
  // An error about a specific file is more useful than the generic last line.
  const reasons = new Set([lines.find((line) => /error/i.test(line)) ?? last, last]);
  const reason = sshSaid.trim().split('\n').at(-1) || [...reasons].join('; ').replace('Fatal: ', '');
  const message = `restic failed for ${target}: ${reason.slice(0, 500) || 'the process was killed'}`;
  return describesDamage(reason) ? damageError(message) : new SkepError('Unavailable', message);
}

const networkDisks = /^(nfs|cifs|smb|ceph|glusterfs|lustre|fuse\.(sshfs|rclone|s3fs|glusterfs|ceph))/;

/** @param path with symlinks resolved */
export function isOnNetworkDisk(mountinfo: string, path: string): boolean {
  let found = { place: '', type: '' };
  for (const line of mountinfo.split('\n')) {
    const [own = '', disk = ''] = line.split(' - ');
    const place = `${(own.split(' ')[4] ?? '-').replaceAll('\\040', ' ').replace(/\/$/, '')}/`;
    if (`${path}/`.startsWith(place) && place.length >= found.place.length) found = { place, type: disk };
  }
  return networkDisks.test(found.type);
}
