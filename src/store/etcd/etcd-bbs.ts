/** The store on etcd 3.4 or later. Connections, reads, commits, leases and the watch are in the files beside it. */
import type { Clock } from '../../base/clock.ts';
import type { Rng } from '../../base/core/rng.ts';
import type { Log } from '../../base/log.ts';
import type { Bbs, ReadPages, RecordPage } from '../bbs.ts';
import { root } from '../core/keys.ts';
import { bufferReset } from './buffer-reset.ts';
import type { Access } from './endpoint.ts';
import { EtcdCommitter } from './etcd-commit.ts';
import { EtcdConnections } from './etcd-connections.ts';
import { followEtcd } from './etcd-follow.ts';
import { EtcdLeases } from './etcd-leases.ts';
import { EtcdReader } from './etcd-reads.ts';

export interface EtcdBbsOptions extends Access {
  /** `host:port` of each member's client address. The first one is preferred. */
  readonly endpoints: readonly string[];
  readonly clock: Clock;
  readonly log: Log;
  readonly rng: Rng;
}

export interface EtcdBbs extends Bbs {
  /** All records of Skep at one revision. */
  readonly pages: ReadPages;
  /** Closes all connections. Later calls throw `Unavailable`. Followers end when their signals abort. */
  close(): void;
}

/** Connects lazily. Throws `InvalidConfig` if there are no endpoints. */
export function etcdBbs({ endpoints, clock, log, rng, ...access }: EtcdBbsOptions): EtcdBbs {
  const connections = new EtcdConnections(endpoints, clock, rng, access);
  const reader = new EtcdReader(connections);
  const committer = new EtcdCommitter(connections);
  const leases = new EtcdLeases(connections);
  const reset = bufferReset(clock, () => leases.grant(1_000, new AbortController().signal));

  return {
    follow: (observer, { signal }) => followEtcd({ connections, reader, clock, log, rng }, observer, signal),
    read: (keys, { signal, isImpatient }) => reader.read(keys, signal, isImpatient),
    list: (prefix, { signal }) => reader.list(prefix, signal),
    pages: ({ signal }) => everything(reader, signal),
    commit: (mutations, options) =>
      committer.commit(mutations, options).finally(() => reset.wrote(mutations.length)),
    deleteRange: (from, to, options) => committer.deleteRange(from, to, options),
    grantLease: (ttlMs, { signal }) => leases.grant(ttlMs, signal),
    keepAlive: (leaseId, { signal }) => leases.keepAlive(leaseId, signal),
    leaseAgeMs: (leaseId, { signal }) => leases.ageMs(leaseId, signal),
    revokeLease: (leaseId, { signal }) => leases.revoke(leaseId, signal),
    close() {
      reset.close();
      leases.close();
      connections.close();
    },
  };
}

async function* everything(reader: EtcdReader, signal: AbortSignal): AsyncGenerator<RecordPage> {
  for await (const { revision, records, leased } of reader.pages(root, signal)) {
    yield { revision, records: records.map(({ key, value }) => ({ key, value, leased: leased.has(key) })) };
  }
}
