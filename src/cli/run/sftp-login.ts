/** Generates the SSH key for an SFTP target and prompts the operator to verify the server's host key. */
import { hash } from 'node:crypto';
import { join } from 'node:path';
import { SkepError } from '../../base/core/errors.ts';
import { shellWord } from '../../base/core/text.ts';
import { readText } from '../../base/read-text.ts';
import { runProgram } from '../../base/run-program.ts';
import type { BackupTarget } from '../../model/backup-target.ts';
import type { Cli } from '../session/cli.ts';
import { askFor, mayAsk } from '../session/prompt.ts';
import type { KeyFlags } from '../volumes/backup-flags.ts';

type Sftp = Extract<BackupTarget, { kind: 'sftp' }>;

/** Returns the files for `--ssh-key` and `--host-key`. Files not given are created in `folder` and reused later. */
export async function sftpFiles(
  cli: Cli,
  target: Sftp,
  flags: KeyFlags,
  folder: string,
): Promise<Required<KeyFlags>> {
  const { sshKey = join(folder, 'skep-backup-key') } = flags;
  const hostKey = flags.hostKey ?? (await confirmedHostKey(cli, target, folder));
  if (flags.sshKey === undefined) await offerKey(cli, target, sshKey);
  return { sshKey, hostKey };
}

async function openSsh({ io, signal }: Cli, program: string, args: readonly string[]): Promise<string> {
  let output = '';
  const onOutput = (chunk: Buffer): void => {
    output += chunk.toString();
  };
  const { status, stderr } = await runProgram(program, args, { clock: io.clock, signal, onOutput });
  if (status === 0) return output;
  const reason = stderr.trim().split('\n').at(-1) || 'the server is not responding';
  throw new SkepError('Unavailable', `${program} failed: ${reason}`, {
    hint: 'or specify the key files: --ssh-key FILE --host-key FILE',
  });
}

/** Formats a key's fingerprint as `ssh-keygen -l` does. */
function fingerprintOf(line: string): string {
  const [, type = '', key = ''] = line.split(' ');
  return `SHA256:${hash('sha256', Buffer.from(key, 'base64'), 'base64').replace(/=+$/, '')} (${type})`;
}

/** `--yes` does not skip this prompt, since the user must actually compare the fingerprints. */
async function confirmedHostKey(cli: Cli, { host, port }: Sftp, folder: string): Promise<string> {
  const file = join(folder, `skep-backup-${host}-${port}.pub`);
  if (cli.io.exists(file)) return file;
  if (!mayAsk(cli))
    throw new SkepError('InvalidRequest', `cannot confirm the host key for ${host} without a terminal`, {
      field: '--host-key',
      hint: "add --host-key with a copy of that server's /etc/ssh/ssh_host_ed25519_key.pub",
    });
  const scanned = await openSsh(cli, 'ssh-keyscan', ['-T', '15', '-p', String(port), host]);
  const lines = scanned.split('\n').filter((line) => /^[^#\s]\S* (ssh|ecdsa)-/.test(line));
  if (lines.length === 0)
    throw new SkepError('Unavailable', `${host} did not present a host key on port ${port}`);
  cli.warn(`${host} presented these host keys:`);
  for (const line of lines) cli.warn(`  ${fingerprintOf(line)}`);
  cli.warn(
    'To verify them, log in to that server and run: for f in /etc/ssh/*.pub; do ssh-keygen -lf $f; done',
  );
  if (!/^y(es)?$/i.test(await askFor(cli, 'Do the fingerprints match? [y/N]', '--host-key')))
    throw new SkepError('Cancelled', 'nothing was changed');
  cli.io.writeSecret(file, `${lines.join('\n')}\n`);
  return file;
}

async function offerKey(cli: Cli, { user, host, port }: Sftp, file: string): Promise<void> {
  if (cli.io.exists(file)) return cli.note(`Using SSH key ${file}.`);
  await openSsh(cli, 'ssh-keygen', ['-q', '-t', 'ed25519', '-N', '', '-C', 'skep-backup', '-f', file]);
  cli.warn(`Generated SSH key ${file}. Add this line to .ssh/authorized_keys for ${user} on ${host}:`);
  cli.warn(`  restrict ${readText(`${file}.pub`, cli.io.readBytes).trim()}`);
  cli.warn(
    `Alternatively, open another terminal and run: ssh-copy-id -s -p ${port} -i ${shellWord(file)} ${user}@${host}`,
  );
  if (mayAsk(cli)) await askFor(cli, 'Press Enter when you are done.', '--ssh-key');
  else
    throw new SkepError('InvalidRequest', `the new key is not yet authorized on ${host}`, {
      hint: 'add the key on that server, then run this command again',
    });
}
