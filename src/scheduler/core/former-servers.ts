/** Tracks removed servers until their copy of the CA keys is deleted or useless. */

import type { Trust } from '../../model/auth.ts';
import type { Quorum } from '../../model/quorum.ts';

export function withoutFormerServers(
  record: Quorum,
  isSafe: (server: string, since: number) => boolean,
): Quorum {
  const { formerServers = {}, ...rest } = record;
  const left = Object.entries(formerServers).filter(([server, since]) => !isSafe(server, since));
  return left.length === 0 ? rest : { ...rest, formerServers: Object.fromEntries(left) };
}

/** A rotation that began before the removal does not count, because the server also had the new keys. */
export const isRotatedSince = (trust: Trust | undefined, since: number): boolean =>
  trust?.phase === 'steady' && !trust.isBack && trust.startedAt > since;
