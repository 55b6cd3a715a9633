/** `skep backup passphrase`. */

import { passphraseMinChars } from '../../api/backups/cluster-backup-routes.ts';
import { SkepError } from '../../base/core/errors.ts';
import { lockOf } from '../../base/node/sealing.ts';
import { backUpNow } from '../backups/commands.ts';
import { Command, Option } from '../parsing/command.ts';
import { withGlobals } from '../parsing/flags.ts';
import { type Cli, runCli } from '../session/cli.ts';
import { whileServerResponds } from '../session/feeds.ts';
import { type PassphraseFlags, readPassphrase } from '../session/passphrase.ts';
import { confirm } from '../session/prompt.ts';
import type { CliProcess } from '../terminal/io.ts';
import { backupTexts } from './backup-texts.ts';

const keyDeadlineMs = 5 * 60_000;

export function passphraseCommand(host: CliProcess): Command {
  const command = new Command('passphrase')
    .summary('set the passphrase for secrets in new backups')
    .description("Sets a passphrase that lets you decrypt a backup's secrets on any host.")
    .option('--passphrase-file <file>', 'read the passphrase from this file instead of prompting')
    .addOption(new Option('--rm', 'stop using a passphrase for new backups').conflicts('passphraseFile'))
    .details(backupTexts.passphrase)
    .action((flags: PassphraseFlags & { rm?: boolean }) =>
      runCli(host, command, (cli) => (flags.rm === true ? remove(cli) : set(cli, flags))),
    );
  return withGlobals(command);
}

async function set(cli: Cli, flags: PassphraseFlags): Promise<number | undefined> {
  const { client } = cli;
  const passphrase = await newPassphrase(cli, flags);
  const target = await targetIfAny(cli);
  // Only restic on a server needs the passphrase itself.
  const body = { lock: lockOf(passphrase), ...(target !== undefined && { passphrase }) };
  await whileServerResponds(cli, 'Setting the passphrase', ({ signal }) =>
    client.call('setBackupPassphrase', { body }, { signal, deadlineMs: keyDeadlineMs }),
  );
  cli.note('The passphrase is set. Skep does not store it, so keep it outside the cluster.');
  if (target === undefined) {
    cli.note('The passphrase applies only to new backups. To create one now: skep backup save FILE');
    return undefined;
  }
  cli.note(
    `The new passphrase now decrypts the backup repository at ${target}. Keep the old passphrase too: you need it to decrypt the secrets in earlier backups.`,
  );
  return await backUpNow(cli, {});
}

async function targetIfAny({ client, signal }: Cli): Promise<string | undefined> {
  return (await client.call('getClusterBackup', {}, { signal })).backup?.target;
}

/** Reads an existing passphrase from a file or a prompt. */
export async function knownPassphrase(
  cli: Cli,
  flags: PassphraseFlags,
  question = 'Backup passphrase',
): Promise<string> {
  const passphrase = await readPassphrase(cli, flags, question);
  if (passphrase !== undefined) return passphrase;
  throw new SkepError('InvalidRequest', 'cannot prompt for the passphrase without a terminal', {
    hint: 'add --passphrase-file FILE',
  });
}

export async function newPassphrase(cli: Cli, flags: PassphraseFlags): Promise<string> {
  const passphrase = await knownPassphrase(cli, flags, 'New passphrase');
  if (passphrase.length < passphraseMinChars) {
    throw new SkepError(
      'InvalidRequest',
      `the passphrase must be at least ${passphraseMinChars} characters long`,
      {
        hint: 'use five or more random words',
      },
    );
  }
  if (
    flags.passphraseFile === undefined &&
    passphrase !== (await readPassphrase(cli, flags, 'Confirm passphrase'))
  )
    throw new SkepError('InvalidRequest', 'the passphrases do not match: nothing was changed');
  return passphrase;
}

async function remove(cli: Cli): Promise<undefined> {
  await confirm(
    cli,
    "Remove the passphrase? Only this cluster's servers will be able to decrypt the secrets in new backups.",
  );
  await cli.client.call('setBackupPassphrase', { body: { lock: null } }, { signal: cli.signal });
  cli.note('Removed the passphrase. Existing backups keep the passphrase they were created with.');
}
