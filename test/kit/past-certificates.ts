/** Backdates a real host's certificates and their records, as if it had been powered off for 40 days. */

import { silentLog } from '../../src/base/log.ts';
import { systemClock } from '../../src/base/node/system-clock.ts';
import { systemRng } from '../../src/base/node/system-rng.ts';
import { x509Maker } from '../../src/base/node/x509-maker.ts';
import { HostCertificates } from '../../src/daemon/host-certificates.ts';
import type { HostPki, PkiDirectory } from '../../src/daemon/pki-files.ts';
import type { CellId } from '../../src/model/ids.ts';
import { issueHost } from '../../src/server/auth/issue.ts';
import { readCaSet, recordPuts } from '../../src/server/auth/records.ts';
import { etcdBbs } from '../../src/store/etcd/etcd-bbs.ts';

const { signal } = new AbortController();
const past = { clock: { ...systemClock, now: () => Date.now() - 40 * 86_400_000 } };

/**
 * Issues backdated certificates and stores their records in a server's etcd. Returns the PKI data to write to the
 * host's disk.
 */
export async function signedInPast(
  server: { readonly pki: PkiDirectory; readonly etcd: string },
  { name, address, held }: { readonly name: string; readonly address: string; readonly held: HostPki },
): Promise<HostPki> {
  const credentials = new HostCertificates(server.pki, server.pki.readHost() as HostPki).storeCredentials;
  const endpoints = [`https://${server.etcd}`];
  const bbs = etcdBbs({ endpoints, credentials, clock: systemClock, log: silentLog, rng: systemRng });
  const { cluster, store } = held;
  try {
    const { answer, record } = await issueHost(past, x509Maker, await readCaSet({ bbs }, signal), {
      name: name as CellId,
      roles: store ? ['server', 'cell'] : ['cell'],
      addresses: [address, '127.0.0.1'],
      request: await x509Maker.requestFor(name, cluster.key),
      storeRequest: store && (await x509Maker.requestFor(name, store.key)),
      by: 'the test',
    });
    await bbs.commit([{ compare: [], puts: recordPuts(record) }], { signal });
    return {
      ...held,
      cluster: { ...cluster, certificate: answer.certificate },
      store: store && { ...store, ...answer.store },
    };
  } finally {
    bbs.close();
  }
}
