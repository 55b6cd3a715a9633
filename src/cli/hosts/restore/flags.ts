/** The flags of `skep host add` that belong to `--restore`. */

import { SkepError } from '../../../base/core/errors.ts';
import { backupIdSchema } from '../../../model/volume-backup.ts';
import { parseTime } from '../../core/period.ts';
import { type Command, Option } from '../../parsing/command.ts';
import type { Cli } from '../../session/cli.ts';
import { type PassphraseFlags, readPassphrase, readPassphraseFile } from '../../session/passphrase.ts';
import { checkedTarget, type KeyFlags, keysOf, withKeyFlags } from '../../volumes/backup-flags.ts';
import type { AddOptions } from '../survey.ts';
import type { Moment, Source } from './core/saved.ts';
import type { RestoreOptions } from './prepare.ts';

export interface RestoreFlags extends KeyFlags, PassphraseFlags {
  readonly restore?: string;
  readonly drill?: boolean;
  readonly at?: string;
  readonly map?: readonly string[];
  readonly oldPassphraseFile?: string;
  readonly withoutSecrets?: boolean;
  readonly oldHostsGone?: boolean;
}

export const withRestoreFlags = (command: Command): Command =>
  withKeyFlags(
    command
      .optionsGroup('Disaster recovery:')
      .addOption(
        new Option(
          '--restore <target>',
          'restore a cluster from a backup target (SFTP, S3 or a directory) or a .skep-backup file',
        ).conflicts('via'),
      )
      .option('--drill', 'test the restore on spare hosts without affecting the live cluster')
      .option('--at <backup>', 'restore an earlier backup, selected by ID or time')
      .option(
        '--map <old=new>',
        'choose which new host replaces an old one (repeatable)',
        (text, before: readonly string[] | undefined) => [...(before ?? []), text],
      )
      .option('--passphrase-file <file>', 'read the backup passphrase from this file instead of prompting')
      .option(
        '--old-passphrase-file <file>',
        'read a previous passphrase from this file, to decrypt secrets in older backups',
      )
      .option('--old-hosts-gone', "restore even if an old server's address responds to SSH or HTTPS")
      .option('--without-secrets', 'restore even if the secrets cannot be decrypted'),
  );

export function refuseWithoutRestore({
  drill,
  at,
  map,
  passphraseFile,
  oldPassphraseFile,
  oldHostsGone,
  withoutSecrets,
  sshKey,
  hostKey,
}: RestoreFlags): void {
  if (
    (drill ??
      at ??
      map ??
      passphraseFile ??
      oldPassphraseFile ??
      oldHostsGone ??
      withoutSecrets ??
      sshKey ??
      hostKey) === undefined
  )
    return;
  throw new SkepError(
    'InvalidRequest',
    '--drill, --at, --map, --passphrase-file, --old-passphrase-file, --old-hosts-gone, --without-secrets, --ssh-key and --host-key require --restore',
  );
}

function sourceOf(cli: Cli, typed: string, flags: KeyFlags): Source {
  if (typed.endsWith('.skep-backup') || (cli.io.exists(typed) && !cli.io.exists(`${typed}/`)))
    return { file: typed };
  const target = checkedTarget('--restore', typed);
  return { target, login: keysOf(cli, target, flags, true) };
}

function momentOf({ io }: Cli, text: string): Moment {
  // Nine to eleven digits are a Unix timestamp, not a backup ID.
  if (backupIdSchema.safeParse(text).success && !/^\d{9,11}$/.test(text)) return { id: text.slice(0, 8) };
  return { until: parseTime('--at', text, { now: io.clock.now(), offsetMinutes: io.offsetMinutes }) };
}

function mapOf(text: string): [string, string] {
  const [, old, heir] = /^([^=]+)=(.+)$/.exec(text) ?? [];
  if (old !== undefined && heir !== undefined) return [old, heir];
  throw new SkepError('InvalidRequest', `invalid --map value ${JSON.stringify(text)}: expected OLD=NEW`, {
    field: '--map',
  });
}

export function restoreOptionsOf(
  cli: Cli,
  options: AddOptions,
  typed: string,
  flags: RestoreFlags,
): RestoreOptions {
  const source = sourceOf(cli, typed, flags);
  const withoutSecrets = flags.withoutSecrets === true;
  const isSkipped = withoutSecrets && 'file' in source && flags.passphraseFile === undefined;
  let asked: Promise<string | undefined> | undefined;
  return {
    ...options,
    source,
    isDrill: flags.drill === true,
    moment: flags.at === undefined ? undefined : momentOf(cli, flags.at),
    maps: (flags.map ?? []).map(mapOf),
    oldHostsGone: flags.oldHostsGone,
    withoutSecrets,
    oldPassphrase:
      flags.oldPassphraseFile && readPassphraseFile(cli, '--old-passphrase-file', flags.oldPassphraseFile),
    passphrase() {
      asked ??= isSkipped ? Promise.resolve(undefined) : readPassphrase(cli, flags);
      return asked;
    },
  };
}
