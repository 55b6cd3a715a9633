/** Reads the `--ca` file, in PEM or DER format. */

import { readPemFile } from '../routes/https/pem-file.ts';
import type { Cli } from '../session/cli.ts';
import { readFile } from '../session/read-flag-file.ts';

export async function readCa({ io, signal }: Cli, path: string | undefined): Promise<string | undefined> {
  if (path === undefined) return undefined;
  try {
    return readFile(io, path, '--ca');
  } catch {
    // DER is binary, so reading it as text fails. This reader also reports any other problem with the file.
    return (await readPemFile(path, signal)).certificates.join('');
  }
}
