/** Reads the backup passphrase. */
import { messageOf, SkepError } from '../../base/core/errors.ts';
import { readText } from '../../base/read-text.ts';
import type { Cli } from './cli.ts';
import { mayAsk, readPassword } from './prompt.ts';

export interface PassphraseFlags {
  readonly passphraseFile?: string;
}

/** Reads the passphrase from a file or prompts for it. Returns undefined if neither is possible. */
export async function readPassphrase(
  cli: Cli,
  { passphraseFile }: PassphraseFlags,
  question = 'Backup passphrase',
): Promise<string | undefined> {
  if (passphraseFile === undefined)
    return mayAsk(cli) ? oneLine(await readPassword(cli, question)) : undefined;
  return readPassphraseFile(cli, '--passphrase-file', passphraseFile);
}

export function readPassphraseFile(cli: Cli, field: string, path: string): string {
  let text: string;
  try {
    text = readText(path, cli.io.readBytes);
  } catch (cause) {
    throw new SkepError('InvalidRequest', `${field}: ${messageOf(cause)}`, { field, cause });
  }
  // Strip the trailing newlines that editors add, since the user would not type them during a restore.
  const passphrase = oneLine(text.replace(/[\r\n]+$/, ''));
  if (passphrase !== passphrase.trim())
    cli.warn(
      `Warning: the passphrase in ${path} starts or ends with a space. The space counts as part of the passphrase.`,
    );
  return passphrase;
}

/** Rejects control characters, so an arrow key cannot silently become part of the passphrase. */
function oneLine(passphrase: string): string {
  if (!/[\p{Cc}\ufffd]/u.test(passphrase)) return passphrase;
  throw new SkepError('InvalidRequest', 'the passphrase must be a single line without control characters');
}
