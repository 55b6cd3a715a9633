/** An agent that is not root. */

import { existsSync } from 'node:fs';
import { homedir } from 'node:os';
import { isAbsolute, join } from 'node:path';
import { mayWrite } from '../base/may-write.ts';
import { isLoopback } from '../model/address.ts';

const isRoot = (): boolean => (process.getuid?.() ?? 0) === 0;

/** A cluster on loopback is only for trying Skep, so it takes all work there. */
export const isOrdinaryUser = ({ address }: { readonly address: string }): boolean =>
  !isRoot() && !isLoopback(address);

/**
 * The default places of a user who may not write to /var/lib and /run. Hosts may share a home directory, so each has its own
 * directory there.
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
