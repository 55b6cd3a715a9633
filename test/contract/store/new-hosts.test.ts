/** Tests the store replacement step of `skep host add --restore`, with a real etcd and backups from past releases. */
import { X509Certificate } from 'node:crypto';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { keyIdIn, openValue } from '../../../src/base/node/sealing.ts';
import { checkAgentConfig } from '../../../src/daemon/core/agent-config.ts';
import { HeldKeys } from '../../../src/daemon/held-keys.ts';
import { etcdDirectoryOf, withEtcd } from '../../../src/daemon/new-store.ts';
import { PkiDirectory } from '../../../src/daemon/pki-files.ts';
import { restore } from '../../../src/daemon/restore.ts';
import { isDrill, isSignedSince } from '../../../src/model/recovery.ts';
import { root, sealedKey } from '../../../src/store/core/keys.ts';
import { freePorts } from '../../kit/ports.ts';
import { releasedBackups, releasedPassphrase } from '../../kit/store/released-backups.ts';

async function restored(file: string, drillOf?: string) {
  const dataDir = mkdtempSync(join(tmpdir(), 'skep-new-hosts-'));
  onTestFinished(() => rmSync(dataDir, { recursive: true }));
  const [api, etcdClient, etcdPeer] = await freePorts(3);
  const ports = { api, etcdClient, etcdPeer };
  const checked = checkAgentConfig({ name: 'new', address: '127.0.0.1', server: true, dataDir, ports });
  const config = checked.ok ? checked.config : expect.unreachable();
  const signal = AbortSignal.timeout(100_000);
  const { backup, restored: when } = await restore({
    config,
    file,
    move: { heirs: {}, labels: {}, renames: {}, drillOf },
    force: false,
    skipCorrupt: false,
    withoutSecrets: false,
    passphrase: async () => releasedPassphrase,
    confirm: async () => undefined,
    say: () => undefined,
    signal,
  });
  const how = {
    dataDir: etcdDirectoryOf(config),
    initialClusterState: 'existing',
    clusterToken: 't',
  } as const;
  const { records } = await withEtcd(config, how, signal, (bbs) => bbs.list(root, { signal }));
  const below = (prefix: string) =>
    records.flatMap(({ key }) => (key.startsWith(root + prefix) ? key.slice((root + prefix).length) : []));
  const { key = '', value = '' } = records.find((one) => one.key === sealedKey('secret', 'word/1')) ?? {};
  const word = openValue(new HeldKeys(dataDir).keys.get(keyIdIn(value) ?? '') ?? '', key, value)?.toString();
  const { clusterId = '', cluster } = new PkiDirectory(dataDir).readHost() ?? {};
  const certificate = new X509Certificate(cluster?.certificate ?? '');
  expect(isSignedSince(when, certificate.subjectAltName)).toBe(true);
  return { below, word, clusterId, issuer: certificate.issuer, oldId: backup.header.clusterId };
}

test.each(releasedBackups)('restores a backup from $commit on a new host', async ({ file, lrps }) => {
  const { below, word, clusterId, oldId } = await restored(file);
  expect([clusterId, below('desired/'), below('auth/user/'), below('auth/host/')]).toEqual([
    oldId,
    lrps,
    ['ann'],
    ['new'],
  ]);
  expect(word).toBe(lrps.includes('db') ? 'sesame' : undefined);
});

const withSecrets = releasedBackups.filter(({ lrps }) => lrps.includes('db'));

test.each(withSecrets)(
  'a drill of $commit has the secrets, a new id and CA, and no users',
  async ({ file }) => {
    const { below, word, clusterId, issuer } = await restored(file, 'living');
    expect([isDrill(clusterId), issuer.includes(clusterId)]).toEqual([true, true]);
    expect([below('desired/'), word, below('auth/user/'), below('cluster')]).toEqual([
      ['db', 'web'],
      'sesame',
      [],
      [],
    ]);
  },
);
