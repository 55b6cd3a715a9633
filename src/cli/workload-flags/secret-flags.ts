/** The flags that give secrets and files to an LRP or a task. */

import type { SecretKind, SecretUse } from '../../model/secret.ts';
import type { SecretUser } from '../../model/secret-use.ts';
import { type Command } from '../parsing/command.ts';
import type { Cli } from '../session/cli.ts';
import { parseUse } from './secret-flag.ts';

export interface SecretFlags {
  readonly secret?: SecretUse[];
  readonly file?: SecretUse[];
}

const collectUses =
  (kind: SecretKind) =>
  (text: string, before: readonly SecretUse[] = []) => [...before, parseUse(kind, text)];

export function withSecretFlags(command: Command): Command {
  return command
    .option(
      '--secret <name[:path]>',
      "mount a secret (default path: /run/secrets/NAME); see 'skep secret --help' for options",
      collectUses('secret'),
    )
    .option(
      '--file <name[:path]>',
      "mount a file stored with 'skep file' (default path: /run/files/NAME)",
      collectUses('file'),
    );
}

/** Maps an API field to its flag, such as `secrets.mode` to `--secret mode`. */
export function secretFlagOf(field: string): string | undefined {
  const [, kind, option = ''] = /^(secret|file)s(?:\.(\w+))?$/.exec(field) ?? [];
  return kind && `--${kind} ${option}`.trim();
}

export function secretFieldsOf(
  note: Cli['note'],
  { secret: secrets, file: files }: SecretFlags,
): Omit<SecretUser, 'sidecars'> {
  for (const { name } of secrets?.filter(({ env }) => env !== undefined) ?? []) {
    note(
      `--secret ${name}: Docker stores environment variables in plaintext on the host, and 'docker inspect' shows them. Mounting the secret as a file is safer.`,
    );
  }
  return { ...(secrets && { secrets }), ...(files && { files }) };
}
