/** Revoking a server triggers a rolling etcd restart, during which the store may be unavailable. */
import type { ServerRow, Servers } from '../../api/auth/server-shapes.ts';

/** A server unresponsive for this long before a command was not taken down by that command. */
export const deadAfterMs = 30_000;

/**
 * Servers that were already down are not waited for. Otherwise, removing one of several dead servers would be
 * impossible.
 */
export const silentBefore = (rows: readonly ServerRow[], at: number): string[] =>
  rows.flatMap(({ server, silentSince = at }) => (silentSince < at ? server : []));

/** Lists pending restarts. etcd does not restart if that would break quorum. */
export function dueRestarts({ rows, survives }: Servers, dead: readonly string[]): string[] {
  if (dead.length > 0 && survives === 0) return [];
  return rows
    .filter(({ server, isRestartDue }) => isRestartDue && !dead.includes(server))
    .map(({ server }) => `etcd is restarting on ${server}`);
}
