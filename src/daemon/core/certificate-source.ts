/** Decides where a host gets its certificates when its agent starts. */
import { SkepError } from '../../base/core/errors.ts';
import type { AgentConfig } from './agent-config.ts';

export type CertificateSource =
  /** This cluster works without TLS. */
  | 'none'
  /** The certificates are already on disk. */
  | 'disk'
  /** The host signs its own with the CAs in an external etcd. */
  | 'store'
  /** The host joins a cluster, and a server signs them. */
  | 'servers'
  /** The host creates a cluster and signs its own with new CAs. */
  | 'itself';

export interface FoundOnDisk {
  /** The directory for certificates. */
  readonly folder: string;
  readonly hasCertificates: boolean;
  /** True if the agent stopped while creating a cluster. */
  isFounding(): boolean;
  /** True if etcd data exists without a certificate directory. */
  readonly hasOpenStore: boolean;
}

/** Throws `InvalidConfig` when the settings and the data directory disagree about TLS. */
export function certificateSource(
  { insecure, etcdEndpoints, join }: Pick<AgentConfig, 'insecure' | 'etcdEndpoints' | 'join'>,
  { folder, hasCertificates, isFounding, hasOpenStore }: FoundOnDisk,
): CertificateSource {
  if (insecure) {
    if (!hasCertificates && !isFounding()) return 'none';
    throw new SkepError(
      'InvalidConfig',
      `this host belongs to a cluster that uses TLS (found certificates in ${folder})`,
      {
        field: 'insecure',
        hint: 'remove "insecure" from the configuration, or use another data directory',
      },
    );
  }
  if (hasCertificates) return 'disk';
  if (hasOpenStore) {
    throw new SkepError('InvalidConfig', 'the cluster in this data directory was created without TLS', {
      field: 'insecure',
      hint: 'set "insecure: true", or create a new cluster in another data directory',
    });
  }
  if (etcdEndpoints.length > 0) return 'store';
  return join.length > 0 ? 'servers' : 'itself';
}
