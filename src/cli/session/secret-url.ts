/** Reads a URL that may hold a password: from the command line, a file, standard input or a hidden prompt. */
import { SkepError } from '../../base/core/errors.ts';
import type { Cli } from './cli.ts';
import { mayAsk, readPassword } from './prompt.ts';
import { readFile } from './read-flag-file.ts';

/** @param oneHint the hint shown if more than one URL is given */
export async function readSecretUrl(
  cli: Cli,
  command: string,
  args: readonly string[],
  fromFile: string | undefined,
  oneHint = 'run the command once for each URL',
): Promise<string> {
  const [typed = '-'] = args;
  if (args.length + (fromFile === undefined ? 0 : 1) > 1) {
    throw new SkepError('InvalidRequest', 'expected a single URL', { hint: oneHint });
  }
  if (fromFile !== undefined) return readFile(cli.io, fromFile, '--from-file').trim();
  if (typed !== '-') return typed.trim();
  const canRead = cli.io.stdin.isTTY !== true || mayAsk(cli);
  const url = canRead ? (await readPassword(cli, 'URL')).trim() : '';
  if (url !== '') return url;
  const hint = `run ${command} URL, or ${command} < FILE`;
  throw new SkepError('InvalidRequest', 'the URL is missing', { hint });
}
