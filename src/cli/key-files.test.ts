/** Stray spaces in pasted passphrases and keys. */
import { expect, test, vi } from 'vitest';
import type { Cli } from './session/cli.ts';
import { readPassphraseFile } from './session/passphrase.ts';
import { keysOf } from './volumes/backup-flags.ts';

const cliWith = (files: Record<string, string>, warn = vi.fn()) =>
  ({ warn, io: { readBytes: (path: string) => Buffer.from(files[path] ?? '') } }) as unknown as Cli;

test.each([
  ['two words', 0],
  ['two words ', 1],
])('the passphrase %j is read unchanged, with %i warnings', (passphrase, warnings) => {
  const warn = vi.fn();
  expect(readPassphraseFile(cliWith({ file: `${passphrase}\n` }, warn), '--passphrase-file', 'file')).toBe(
    passphrase,
  );
  expect(warn).toHaveBeenCalledTimes(warnings);
});

test('the lines of an SSH key are trimmed', () => {
  const cli = cliWith({ key: ' first line \nsecond\t\n', host: 'ssh-ed25519 AAAAC3' });
  const { ssh } = keysOf(cli, 'sftp://ann@backup.test/data', { sshKey: 'key', hostKey: 'host' }, true);
  expect(ssh?.key).toBe('first line\nsecond\n');
});
