/** Parses the flags for a backup repository, its credentials and retention. */

import { messageOf, SkepError } from '../../base/core/errors.ts';
import { readText } from '../../base/read-text.ts';
import { backupTargetSchema, parseTarget } from '../../model/backup-target.ts';
import type { BackupKeys, Repository, Retention } from '../../model/volume-backup.ts';
import { parseDurationMs, parseWhole, wrongValue } from '../core/quantity.ts';
import type { Command } from '../parsing/command.ts';
import type { Cli } from '../session/cli.ts';
import { readPassword } from '../session/prompt.ts';

/** Slightly longer than the server's one-minute timeout for the target. */
export const repositoryDeadlineMs = 70_000;

/** The timeout is long because finding a restore point may read every cluster backup. */
export const searchDeadlineMs = 10 * 60_000;

export const targetHelp = `
Targets:
  /var/backups/skep/data   a host directory under a path in cell.backupFolders
  sftp:USER@HOST:/PATH     or sftp://USER@HOST:PORT//PATH. Use --ssh-key and --host-key
  s3:HOST/BUCKET/PATH      or s3:http://HOST:PORT/BUCKET. Set AWS_ACCESS_KEY_ID,
                           AWS_SECRET_ACCESS_KEY and optionally AWS_DEFAULT_REGION`;

export interface KeyFlags {
  readonly sshKey?: string;
  readonly hostKey?: string;
}

export const withKeyFlags = (command: Command): Command =>
  command
    .option('--ssh-key <file>', 'SFTP private key, without a passphrase')
    .option('--host-key <file>', "SFTP server's public keys, in ssh-keyscan format");

export interface RoutineFlags {
  readonly schedule?: string | undefined;
  readonly timeZone?: string | undefined;
  readonly keep?: Retention | 'default' | undefined;
  readonly pauseLimit?: number | 'default' | undefined;
}

/** The request fields for `--keep` and `--pause-limit`. */
export const limitsOf = ({ keep, pauseLimit }: RoutineFlags) => ({
  keep: keep === 'default' ? null : keep,
  pauseLimitMs: pauseLimit === 'default' ? null : pauseLimit,
});

/** Adds the backup schedule, retention and pause limit flags. */
export const withRoutineFlags = (command: Command): Command =>
  command
    .option(
      '--schedule <when>',
      "when to back up: hourly, 'daily 02:30', 'sunday 04:00', 'every 6h', a cron expression or never (default: daily 03:00)",
    )
    .option('--time-zone <zone>', 'time zone for the schedule (default: local)')
    .option(
      '--keep <rule>',
      "exact retention policy, or 'default': last=3,daily=7,weekly=4,monthly=6 and all from the last 48 hours",
      (text) => (text === 'default' ? text : parseKeep(text)),
    )
    .option(
      '--pause-limit <time>',
      "fail if containers would be paused for longer than this, or 'default'",
      (text) => (text === 'default' ? text : parsePauseLimit(text)),
    );

export interface SourceFlags extends KeyFlags {
  readonly from?: string;
  readonly host?: string;
}

export const withSourceFlags = (command: Command): Command =>
  withKeyFlags(
    command.option(
      '--from <target>',
      'use a different backup repository; its password is read from standard input',
    ),
  );

/** The error does not echo the target, since a malformed one often contains a password. */
export function checkedTarget(flag: string, text: string): string {
  const { data, error } = backupTargetSchema.safeParse(text);
  if (data !== undefined) return data;
  throw new SkepError('InvalidRequest', `${flag} ${error.issues[0]?.message}`, { field: flag });
}

/** @param isNeeded false if the cluster already has credentials for this target */
export function keysOf(
  cli: Cli,
  target: string,
  flags: KeyFlags,
  isNeeded: boolean,
): Omit<BackupKeys, 'password'> {
  const kind = parseTarget(target)?.kind;
  if (flags.sshKey !== undefined || flags.hostKey !== undefined || (kind === 'sftp' && isNeeded))
    return { ssh: sshKeys(cli, flags) };
  if (kind !== 's3') return {};

  const { AWS_ACCESS_KEY_ID: keyId, AWS_SECRET_ACCESS_KEY: secret, AWS_DEFAULT_REGION: region } = cli.io.env;
  if (keyId && secret) return { s3: { keyId, secret, ...(region && { region }) } };
  if (!isNeeded) return {};

  throw new SkepError('InvalidRequest', 'an S3 target requires an access key', {
    hint: 'set the environment variables AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY',
  });
}

function sshKeys({ io }: Cli, { sshKey, hostKey }: KeyFlags): NonNullable<BackupKeys['ssh']> {
  const hint =
    "use --ssh-key FILE, and --host-key with a copy of that server's /etc/ssh/ssh_host_ed25519_key.pub";
  const read = (flag: string, path: string | undefined): string => {
    if (path === undefined)
      throw new SkepError('InvalidRequest', `an SFTP target requires ${flag}`, { field: flag, hint });
    try {
      return readText(path, io.readBytes);
    } catch (cause) {
      throw new SkepError('InvalidRequest', `${flag}: ${messageOf(cause)}`, { field: flag, cause });
    }
  };

  // OpenSSH cannot read a pasted key whose lines have surrounding spaces.
  const key = read('--ssh-key', sshKey).replace(/^[ \t]+|[ \t]+$/gm, '');
  const lines = read('--host-key', hostKey).replace(/^\s*[#@].*/gm, '');
  const hostKeys = lines.match(/(?<=^|\s)(ssh|ecdsa)-[\w-]+ AAAA[\w+/=]+/g) ?? [];
  if (hostKeys.length > 0) return { key, hostKeys };

  throw new SkepError('InvalidRequest', `--host-key: no public key found in ${hostKey}`, {
    field: '--host-key',
    hint,
  });
}

export async function sourceOf(
  cli: Cli,
  flags: SourceFlags,
): Promise<{ from?: Repository; cell?: string | undefined }> {
  const { host: cell } = flags;
  if (flags.from === undefined && (flags.sshKey ?? flags.hostKey) !== undefined)
    throw new SkepError('InvalidRequest', '--ssh-key and --host-key require --from');
  if (flags.from === undefined) return { cell };

  const target = checkedTarget('--from', flags.from);
  const keys = keysOf(cli, target, flags, true);
  return {
    cell,
    from: { target, keys: { ...keys, password: await readPassword(cli, 'Repository password') } },
  };
}

const units = ['last', 'hourly', 'daily', 'weekly', 'monthly', 'yearly'];

export function parseKeep(text: string): Retention {
  const pairs = text.split(',').map((part) => {
    const [, unit = '', count = ''] = /^(\w+)=(.*)$/.exec(part) ?? [];
    if (!units.includes(unit))
      throw wrongValue('--keep', text, `a list such as daily=7,weekly=4, using ${units.join(', ')}`);
    return [unit, parseWhole('--keep', count, 0, 10_000)] as const;
  });
  return Object.fromEntries(pairs);
}

export function parsePauseLimit(text: string): number {
  const ms = parseDurationMs('--pause-limit', text);
  if (ms < 1_000 || ms > 3_600_000) throw wrongValue('--pause-limit', text, 'a duration from 1s to 1h');
  return ms;
}
