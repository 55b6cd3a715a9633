/** After the revocation of a server each etcd restarts in turn. Until then a command may find the store away. */
import type { ServerRow, Servers } from '../../api/auth/server-shapes.ts';

/** A server that was silent for so long before a command is no effect of that command. */
export const deadAfterMs = 30_000;

/** Nothing waits for these. Otherwise nobody could remove one dead server of several. */
export const silentBefore = (rows: readonly ServerRow[], at: number): string[] =>
  rows.flatMap(({ server, silentSince = at }) => (silentSince < at ? server : []));

/** Says which restarts are still to come. No etcd restarts while the majority cannot spare it. */
export function dueRestarts({ rows, survives }: Servers, dead: readonly string[]): string[] {
  if (dead.length > 0 && survives === 0) return [];
  return rows
    .filter(({ server, isRestartDue }) => isRestartDue && !dead.includes(server))
    .map(({ server }) => `etcd is restarting on ${server}`);
}
