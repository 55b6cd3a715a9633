/** The backup target lists revoked user certificates, because a restored cluster state may predate their revocation. */

import { z } from 'zod';
import type { CertificateRecord, Revocation } from './auth.ts';

const entrySchema = z.object({ serial: z.string(), at: z.number() });
export type SavedRevocation = z.infer<typeof entrySchema>;

export const revocationsNote = { tag: 'skep-revocations', schema: z.array(entrySchema) };

/** A note is passed to restic as one argument, which Linux limits to 128 KiB. */
const revocationsMax = 1_000;

export const mergeRevocations = (...lists: (readonly SavedRevocation[])[]): SavedRevocation[] =>
  [...new Map(lists.flat().map(({ serial, at }) => [serial, { serial, at }])).values()]
    .sort((a, b) => b.at - a.at)
    .slice(0, revocationsMax);

/** The revocations that apply to these user certificates, and the users who have no valid certificate left. */
export function revokedAmong(
  certificates: readonly CertificateRecord[],
  saved: readonly SavedRevocation[],
  now: number,
): { revocations: Revocation[]; users: string[] } {
  const revokedAt = new Map(saved.map(({ serial, at }) => [serial, at]));
  const revocations = certificates.flatMap(({ serial, name }): Revocation[] => {
    const at = revokedAt.get(serial);
    return at === undefined ? [] : [{ v: 1, serial, name, at, by: 'a restore' }];
  });

  const valid = certificates.filter(({ serial, notAfter }) => notAfter > now && !revokedAt.has(serial));
  const names = new Set(revocations.map(({ name }) => name));
  return { revocations, users: [...names].filter((user) => !valid.some(({ name }) => name === user)) };
}
