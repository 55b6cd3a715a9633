/** `skep backup`, and its commands for state files. */

import { existsSync } from 'node:fs';
import { dirname, resolve } from 'node:path';
import { backupPath } from '../../api/paths.ts';
import type { BackupView } from '../../api/status/doctor-shapes.ts';
import { messageOf, SkepError } from '../../base/core/errors.ts';
import { formatBytes, plural } from '../../base/core/text.ts';
import {
  type BackupSecrets,
  secretsIn,
  secretsNeedingServerKey,
  unlock,
} from '../../daemon/backup-secrets.ts';
import { namesText } from '../../daemon/core/sealed-values.ts';
import { verifyBackup, writeBackupFile } from '../../store/backup-file.ts';
import { nowCommand, offCommand, showCommand } from '../backups/commands.ts';
import { restoreDirectoryCommand } from '../backups/restore-directory.ts';
import { printTimeline } from '../backups/timeline.ts';
import { formatAge } from '../core/format.ts';
import { type Column } from '../core/table.ts';
import { findDataOwner, ownerArgument } from '../names/data-owner.ts';
import { Command, Option } from '../parsing/command.ts';
import { withGlobals } from '../parsing/flags.ts';
import { type Cli, printData, printListing, runCli } from '../session/cli.ts';
import { whileServerResponds } from '../session/feeds.ts';
import { type PassphraseFlags, readPassphrase } from '../session/passphrase.ts';
import { confirm } from '../session/prompt.ts';
import type { CliProcess } from '../terminal/io.ts';
import { passphraseCommand } from './backup-passphrase.ts';
import { backupTexts } from './backup-texts.ts';
import { toCommand } from './backup-to.ts';
import { printRestoration } from './print-restoration.ts';
import { stepCommand } from './restore/step-command.ts';

/** Long enough to back up 250,000 instances on a busy machine. */
const saveDeadlineMs = 10 * 60_000;
const saving = 'Creating the backup';
const noPassphrase =
  "skep: only this cluster's servers can decrypt the secrets in this backup. If you lose all servers, you lose the secrets too. To prevent this, run: skep backup passphrase";

const clusterBackups = 'Commands for cluster backups (state, volumes and images):';
const stateFiles = 'Commands for state files (no volumes or images):';

export function backupCommand(host: CliProcess): Command {
  return new Command('backup')
    .description('Backs up the cluster, an application or a volume, and manages backups and state files.')
    .usage('[NAME | COMMAND] [OPTIONS]')
    .addCommand(toCommand(host).helpGroup(clusterBackups))
    .addCommand(nowCommand(host).helpGroup(clusterBackups), { isDefault: true })
    .addCommand(listCommand(host).helpGroup(clusterBackups))
    .addCommand(showCommand(host).helpGroup(clusterBackups))
    .addCommand(restoreDirectoryCommand(host).helpGroup(clusterBackups))
    .addCommand(offCommand(host).helpGroup(clusterBackups))
    .addCommand(saveCommand(host).helpGroup(stateFiles))
    .addCommand(verifyCommand(host).helpGroup(stateFiles))
    .addCommand(restoreCommand(host).helpGroup(stateFiles))
    .addCommand(removeCommand(host).helpGroup(stateFiles))
    .addCommand(passphraseCommand(host).helpGroup(clusterBackups))
    .addCommand(stepCommand(host).hide())
    .details(backupTexts.manual);
}

function saveCommand(host: CliProcess): Command {
  const command = new Command('save')
    .summary('save the cluster state to a file')
    .description('Saves the cluster state to a file. The file is read back to verify it.')
    .argument('[file]', "output file (default: store it with the server's own backups)")
    .details(backupTexts.save)
    .action((file: string | undefined) =>
      runCli(host, command, (cli) => (file === undefined ? saveThere(cli) : saveHere(cli, file))),
    );
  return withGlobals(command);
}

async function saveThere(cli: Cli): Promise<number> {
  const saved = await whileServerResponds(cli, saving, ({ signal }) =>
    cli.client.call('saveBackup', {}, { signal, deadlineMs: saveDeadlineMs }),
  );
  if (cli.format === 'table') {
    cli.print(`${plural(saved.records ?? 0, 'record')}, ${formatBytes(saved.bytes)}: ${saved.path}`);
  } else await printData(cli, saved);
  if (saved.needsServerKey === true) cli.warn(noPassphrase);
  return 0;
}

async function saveHere(cli: Cli, file: string): Promise<number> {
  const path = resolve(file);
  if (existsSync(path)) {
    throw new SkepError('InvalidRequest', `${path}: file already exists`, {
      field: 'file',
      hint: 'specify a different file name',
    });
  }
  await whileServerResponds(cli, saving, ({ signal }) =>
    writeBackupFile(path, cli.client.download(backupPath, { signal }), signal),
  ).catch((error: unknown) => {
    if (error instanceof SkepError) throw error;
    const isLost = (error as NodeJS.ErrnoException).code === 'ENOENT';
    const said = isLost ? `directory ${dirname(path)} does not exist` : messageOf(error);
    throw new SkepError('InvalidRequest', `${path}: ${said}`, { field: 'file', cause: error });
  });
  const backup = await verifyBackup(path, cli.signal);
  const { trailer, bytes, corrupt, header } = backup;
  if (cli.format !== 'table') await printData(cli, { path, bytes, header, trailer, corrupt });
  else cli.print(`${plural(trailer.records, 'record')}, ${formatBytes(bytes)}, verified: ${path}`);
  warnOfSecrets(cli, await secretsIn(backup));
  if (corrupt.length > 0) {
    cli.warn(
      `skep: ${plural(corrupt.length, 'record')} cannot be read; for details, run 'skep backup verify ${file}'`,
    );
  }
  return 0;
}

function warnOfSecrets(cli: Cli, secrets: BackupSecrets | undefined): void {
  const closed = secrets === undefined ? [] : secretsNeedingServerKey(secrets);
  if (closed.length === 0) return;
  if (secrets?.ring.passphrase === undefined) cli.warn(noPassphrase);
  else cli.warn(`skep: the passphrase cannot decrypt ${namesText(closed)}. To see why: skep doctor`);
}

function listCommand(host: CliProcess): Command {
  const command = new Command('ls')
    .alias('list')
    .summary('list backups and restore points')
    .description('Lists backups and restore points in one timeline, newest first.')
    .argument('[name]', `${ownerArgument} (default: the whole cluster)`)
    .option('--state-files', 'list the state files on the server you are connected to instead')
    .details(backupTexts.list)
    .watchable()
    .action((name: string | undefined, { stateFiles: wantsFiles }: { stateFiles?: boolean }) =>
      runCli(host, command, async (cli) => {
        if (wantsFiles) return await listStateFiles(cli, name);
        const owner = name === undefined ? undefined : await findDataOwner(cli, 'backup ls', name);
        const { code } = await printTimeline(cli, owner);
        if (owner === undefined && (cli.format === 'table' || cli.format === 'wide'))
          cli.note("For an application's timeline, add its name. For state files, add --state-files.");
        return code;
      }),
    );
  return withGlobals(command);
}

async function listStateFiles(cli: Cli, name: string | undefined): Promise<number> {
  if (name !== undefined)
    throw new SkepError(
      'InvalidRequest',
      '--state-files takes no name, because a state file covers the whole cluster',
    );

  const { server, rows } = await cli.client.call('listBackups', {}, { signal: cli.signal });
  await printListing(cli, {
    columns: columns(cli.io.clock.now()),
    rows,
    nameOf: (row) => row.name,
    none: `server ${server} has no state files yet. The first is created within a few minutes. To create one now: skep backup save`,
  });
  return 0;
}

function columns(now: number): Column<BackupView>[] {
  return [
    { title: 'NAME', cell: ({ name }) => name },
    { title: 'AGE', align: 'right', cell: ({ at }) => (at === undefined ? '' : formatAge(at, now)) },
    { title: 'RECORDS', align: 'right', cell: ({ records }) => String(records ?? '') },
    { title: 'REVISION', align: 'right', cell: ({ revision }) => String(revision ?? '') },
    { title: 'SIZE', align: 'right', cell: ({ bytes }) => formatBytes(bytes) },
    { title: 'PATH', wideOnly: true, cell: ({ path }) => path },
    { title: 'STATE', cell: ({ problem }) => problem || 'ok' },
  ];
}

function verifyCommand(host: CliProcess): Command {
  const command = new Command('verify')
    .summary('verify a state file and show its contents')
    .description('Verifies a state file and shows its contents.')
    .argument('<file>', 'local backup file')
    .option('--passphrase-file <file>', 'check that the passphrase in this file decrypts the secrets')
    .details(backupTexts.verify)
    .action((file: string, flags: PassphraseFlags) =>
      runCli(host, command, (cli) => verify(cli, file, flags)),
    );
  return withGlobals(command);
}

async function verify(cli: Cli, file: string, flags: PassphraseFlags): Promise<number> {
  const backup = await verifyBackup(file, cli.signal);
  const { header, trailer, corrupt, bytes, path } = backup;
  if (cli.format !== 'table') await printData(cli, { path, bytes, header, trailer, corrupt });
  else {
    const now = cli.io.clock.now();
    cli.print(`complete: ${formatBytes(bytes)}, ${plural(trailer.records, 'record')}`);
    cli.print(`cluster   ${header.clusterId}, written by ${header.server}, skep ${header.version}`);
    cli.print(
      `created   ${new Date(header.at).toISOString()}, ${formatAge(header.at, now)} ago, revision ${header.revision}`,
    );
    for (const [kind, count] of Object.entries(trailer.counts))
      cli.print(`${String(count).padStart(9)} ${kind}`);
  }
  for (const { key, reason } of corrupt) cli.warn(`skep: cannot read ${key}: ${reason}`);
  await verifySecrets(cli, await secretsIn(backup), flags);
  return corrupt.length === 0 ? 0 : 1;
}

async function verifySecrets(
  cli: Cli,
  secrets: BackupSecrets | undefined,
  flags: PassphraseFlags,
): Promise<void> {
  warnOfSecrets(cli, secrets);
  const passphrase = flags.passphraseFile === undefined ? undefined : await readPassphrase(cli, flags);
  if (passphrase === undefined) {
    if (secrets?.ring.passphrase)
      cli.note(
        'The secrets in this backup are protected by a passphrase. To test your passphrase, add --passphrase-file FILE',
      );
  } else if (secrets === undefined)
    cli.note('The backup contains no secrets, so the passphrase was not tested.');
  else {
    unlock(secrets, passphrase);
    cli.note('The passphrase is correct.');
  }
}

interface RestoreFlags extends PassphraseFlags {
  readonly withoutSecrets?: boolean;
  readonly config?: string;
  readonly dataDir?: string;
  readonly anyway?: boolean;
  readonly skipCorrupt?: boolean;
}

function restoreCommand(host: CliProcess): Command {
  const command = new Command('restore')
    .summary('restore the cluster state from a file')
    .description('Restores the cluster state on this host. Stop the agent first.')
    .argument('<file>', 'local backup file')
    .option('--config <file>', 'agent configuration file (default: /etc/skep/agent.yaml if it exists)')
    .option('--data-dir <dir>', "override the agent's data directory")
    .option('--passphrase-file <file>', 'read the backup passphrase from this file instead of prompting')
    .option('--without-secrets', 'restore even if this host cannot decrypt the secrets')
    .option('--skip-corrupt', 'skip unreadable records')
    .addOption(new Option('--anyway', 'restore even if this host was in another cluster').alias('--force'))
    .details(backupTexts.restore)
    .action((file: string, flags: RestoreFlags) =>
      runCli(host, command, (cli) => runRestore(cli, file, flags)),
    );
  return withGlobals(command);
}

const restoreSteps =
  'copy the file to a server, log in to that server and run: systemctl stop skep; skep backup restore FILE. If all hosts are lost: skep host add --restore FILE USER@HOST';

async function runRestore(cli: Cli, file: string, flags: RestoreFlags): Promise<number> {
  const { anyway: force = false, skipCorrupt = false, withoutSecrets = false } = flags;
  const { loadHostConfig } = await import('../../daemon/agent-config-file.ts');
  const config = loadHostConfig(flags, restoreSteps);
  const { restore } = await import('../../daemon/restore.ts');
  const done = await restore({
    config,
    file,
    force,
    skipCorrupt,
    withoutSecrets,
    passphrase: async () =>
      withoutSecrets && flags.passphraseFile === undefined ? undefined : await readPassphrase(cli, flags),
    signal: cli.signal,
    confirm: async ({ header }, hasOldStore) => {
      if (!hasOldStore) return;
      const made = new Date(header.at).toISOString();
      await confirm(
        cli,
        `Replace the cluster state on ${config.name} with the backup from ${made}? A copy of the current state is kept.`,
      );
    },
    say: cli.note,
  });
  await printRestoration(cli, config, done);
  return 0;
}

function removeCommand(host: CliProcess): Command {
  const command = new Command('rm')
    .aliases(['remove', 'delete'])
    .summary('remove a state file stored on a server')
    .description('Removes a state file from the server you are connected to.')
    .argument('<name>', "file name, as shown by 'skep backup ls --state-files'")
    .plannable()
    .example('NAME')
    .action((name: string) =>
      runCli(host, command, async (cli) => {
        await confirm(cli, `Remove state file ${name}?`);
        await cli.client.call('removeBackup', { params: { name } }, { signal: cli.signal });
        cli.note(`Removed ${name}.`);
        return 0;
      }),
    );
  return withGlobals(command);
}
