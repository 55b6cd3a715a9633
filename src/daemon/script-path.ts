/** Finds what a release has beside the program: the scripts of packaging/, and etcd. */
import { existsSync, statSync } from 'node:fs';
import { dirname, join } from 'node:path';

/** Beside the installed program, or in the checkout. */
export function scriptPath(name: string): string {
  const folder = dirname(process.argv[1] ?? '/');
  const installed = join(folder, 'packaging', name);
  return existsSync(installed) ? installed : join(folder, '../../packaging', name);
}

/** The etcd of the release, or else that of the PATH. Only the service has the release on its PATH; a shell has not. */
export function defaultEtcd(program = process.argv[1] ?? '/'): string {
  const own = join(dirname(program), 'etcd');
  return statSync(own, { throwIfNoEntry: false })?.isFile() ? own : 'etcd';
}
