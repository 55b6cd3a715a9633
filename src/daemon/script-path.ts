/** Locates the files bundled with a release: the packaging/ scripts and etcd. */
import { existsSync, statSync } from 'node:fs';
import { dirname, join } from 'node:path';

/** Looks next to the installed program, then in the source checkout. */
export function scriptPath(name: string): string {
  const folder = dirname(process.argv[1] ?? '/');
  const installed = join(folder, 'packaging', name);
  return existsSync(installed) ? installed : join(folder, '../../packaging', name);
}

/**
 * Returns the bundled etcd, or else the one on the PATH. The release directory is on the service's PATH, but not a
 * shell's.
 */
export function defaultEtcd(program = process.argv[1] ?? '/'): string {
  const own = join(dirname(program), 'etcd');
  return statSync(own, { throwIfNoEntry: false })?.isFile() ? own : 'etcd';
}
