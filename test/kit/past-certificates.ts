/** Makes the certificates of a real host, and their records, what they would be after 40 days without power. */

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

/** Signs the host's keys in the past, and stores the records through a server's etcd. Returns what its disk must hold. */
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
