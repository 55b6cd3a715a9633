/** Reads the file of `--ca`, in PEM or DER. */
import type { Cli } from './cli.ts';
import { readPemFile } from './routes/https/pem-file.ts';
import { readFile } from './workloads/spec-flags.ts';

export async function readCa({ io, signal }: Cli, path: string | undefined): Promise<string | undefined> {
  if (path === undefined) return undefined;
  try {
    return readFile(io, path, '--ca');
  } catch {
    // DER is no text. This reader also says what else is wrong with the file.
    return (await readPemFile(path, signal)).certificates.join('');
  }
}
