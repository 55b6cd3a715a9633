/** Stores private keys encrypted, and serves certificate keys to edge hosts. */
import { SkepError } from '../../base/core/errors.ts';
import { chosenEdgeHosts } from '../../store/core/edge-hosts.ts';
import { sealedKey, turnKey } from '../../store/core/keys.ts';
import { certificateOfHost } from '../../store/core/route-certificates.ts';
import type { CellContext } from '../cell-report.ts';
import { replicaDeadlineMs } from '../context.ts';

type Keeping = Pick<CellContext, 'bbs' | 'vault'>;

export async function sealedPut({ vault }: Keeping, key: string, pem: string, signal: AbortSignal) {
  return { key, value: await vault.seal(key, new TextEncoder().encode(pem), { signal }) };
}

/** Returns undefined if the record is missing or cannot be decrypted. Throws if the store is unavailable. */
export async function openSealed(
  { bbs, vault }: Keeping,
  key: string,
  signal: AbortSignal,
): Promise<string | undefined> {
  const [record] = (await bbs.read([key], { signal })).records;
  const opened = record && (await vault.open(key, record.value, { signal }).catch(() => undefined));
  return opened && new TextDecoder().decode(opened);
}

/** Included in every write that can change which certificate serves a hostname. */
export const choiceOfCertificates = { unique: 'certificates' };

/** Fails with `Unavailable` because this server may be stale, so the cell tries another server. */
export async function certificateForCell(context: CellContext, { name }: { readonly name: string }) {
  const { bbs, replica, cellId, signal } = context;
  if (!chosenEdgeHosts(replica.state).includes(cellId))
    throw new SkepError('Unavailable', `host ${cellId} is not an edge host`);
  // Wait for the replica to catch up, or the cell would cache an old certificate as the new one.
  const [turn] = (await bbs.read([turnKey(choiceOfCertificates.unique)], { signal })).records;
  await replica.waitFor(turn?.revision ?? 0, replicaDeadlineMs, signal);
  const used = certificateOfHost(replica.state, name);
  const pem = used && (await openSealed(context, sealedKey('certificate', used), signal));
  if (pem !== undefined) return { pem };
  throw new SkepError('Unavailable', `this server has no private key for certificate ${name}`);
}
