/**
 * Decides which CAs a restored cluster uses. Hosts are not rolled back with the store, so the CAs must not be either.
 */
import type { CaKeys, CaSet, Trust } from '../../model/auth.ts';

/** The trust state in the restoring host's own files. */
export interface HostTrust {
  readonly clusterId: string;
  readonly epoch: number;
  /** The certificates of the cluster's CAs that it trusts. */
  readonly ca: string;
}

/**
 * `open`: the backup is from the middle of a rotation, and this host has not seen its end.
 * `replaced`: the CAs that the hosts trust are newer than all in the backup.
 */
export type TrustNote = 'open' | 'replaced';

interface RestoredTrust {
  readonly authorities: CaSet;
  /** Present when the records in the backup must be replaced. */
  readonly trust?: Trust;
  readonly note?: TrustNote;
}

export function restoredTrust(backup: CaSet, host: HostTrust | undefined, now: number): RestoredTrust {
  const { other, otherIsOlder: _older, ...rest } = backup;
  const asItWas: RestoredTrust = { authorities: backup, ...(other && { note: 'open' }) };
  if (host?.clusterId !== backup.clusterId || host.epoch <= (backup.trust ?? 0)) return asItWas;
  const isTrusted = ({ certificate }: CaKeys): boolean => host.ca.includes(certificate.trim());
  const [kept, second] = [backup, ...(other ? [other] : [])].filter(({ cluster }) => isTrusted(cluster));
  if (kept === undefined) return { authorities: backup, note: 'replaced' };
  if (other === undefined || second !== undefined) return asItWas;
  const { epoch } = host;
  return {
    authorities: { ...rest, cluster: kept.cluster, store: kept.store, trust: epoch },
    trust: { v: 1, epoch, phase: 'steady', isBack: false, startedAt: now, startedBy: 'a restore', at: now },
  };
}
