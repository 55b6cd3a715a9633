/** Support for running the agent as a non-root user. */

import { existsSync } from 'node:fs';
import { homedir } from 'node:os';
import { isAbsolute, join } from 'node:path';
import { mayWrite } from '../base/may-write.ts';
import { isLoopback } from '../model/address.ts';

const isRoot = (): boolean => (process.getuid?.() ?? 0) === 0;

/** False on loopback: such a cluster is only for trying out Skep, so it accepts all workloads. */
export const isOrdinaryUser = ({ address }: { readonly address: string }): boolean =>
  !isRoot() && !isLoopback(address);

/**
 * Default paths for a user who cannot write to /var/lib and /run. They include the hostname, since hosts may share a
 * home directory.
 */
export function userPlaces(
  hostname: string,
  given: unknown,
): { readonly dataDir?: string; readonly socket?: string } {
  if (isRoot() || (given === undefined && existsSync('/var/lib/skep'))) return {};
  const state = process.env['XDG_STATE_HOME'] ?? '';
  const own = join(isAbsolute(state) ? state : join(homedir(), '.local/state'), 'skep', hostname);
  const dataDir = typeof given === 'string' && isAbsolute(given) ? given : own;
  return { dataDir, ...(!mayWrite('/run/skep') && { socket: join(dataDir, 'skep.sock') }) };
}
