/** Tests `skep backup restore` with a real etcd: a rejected restore changes nothing, and a restore can be repeated. */
import {
  appendFileSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { runningCluster } from '../../../bench/running-mix.ts';
import { silentLog } from '../../../src/base/log.ts';
import { systemClock } from '../../../src/base/node/system-clock.ts';
import { systemRng } from '../../../src/base/node/system-rng.ts';
import { certificateFacts } from '../../../src/base/node/x509-facts.ts';
import { type AgentConfig, checkAgentConfig } from '../../../src/daemon/core/agent-config.ts';
import { lockDataDirectory, readClusterId, writeClusterId } from '../../../src/daemon/data-directory.ts';
import { withEtcd } from '../../../src/daemon/new-store.ts';
import { PkiDirectory } from '../../../src/daemon/pki-files.ts';
import { recover } from '../../../src/daemon/recover.ts';
import { type Restoration, restore } from '../../../src/daemon/restore.ts';
import { writeBackupFile } from '../../../src/store/backup-file.ts';
import { backupBytes } from '../../../src/store/backup-writer.ts';
import { decode } from '../../../src/store/core/codec.ts';
import { caSetKey, restoredKey, root, rosterKey, strayPrefix } from '../../../src/store/core/keys.ts';
import { etcdBbs } from '../../../src/store/etcd/etcd-bbs.ts';
import { endEtcd, findEtcd } from '../../../src/store/etcd/etcd-process.ts';
import { startEtcd } from '../../../src/store/etcd/supervisor.ts';
import { freePorts } from '../../kit/ports.ts';
import { testCaSet } from '../../kit/tls-server.ts';

const signal = new AbortController().signal;
let folder: string;
let dataDir: string;
let file: string;
let config: AgentConfig;

beforeEach(async () => {
  folder = mkdtempSync(join(tmpdir(), 'skep-restore-'));
  dataDir = join(folder, 'data');
  mkdirSync(dataDir);
  file = join(folder, 'one.skep-backup');
  const [api, etcdClient, etcdPeer] = (await freePorts(3)) as [number, number, number];
  const checked = checkAgentConfig({
    name: 'host-a',
    dataDir,
    insecure: true,
    ports: { api, etcdClient, etcdPeer },
  });
  if (!checked.ok) throw new Error(JSON.stringify(checked.problems));
  config = checked.config;
  await write([]);
});
afterEach(async () => {
  for (const name of readdirSync(dataDir)) {
    const living = await findEtcd('etcd', join(dataDir, name));
    if (living !== undefined) await endEtcd(living, systemClock);
  }
  rmSync(folder, { recursive: true, force: true });
});

async function write(more: readonly { key: string; value: string }[]): Promise<void> {
  const records = [...runningCluster(1), { key: `${root}cluster`, value: 'skep-abc' }, ...more];
  async function* pages() {
    yield { revision: 40, records: records.map(({ key, value }) => ({ key, value, leased: false })) };
  }
  const origin = { clusterId: 'skep-abc', server: 'host-a', version: '1.0.0', at: 1_700_000_000_000 };
  await writeBackupFile(file, backupBytes(pages(), origin), signal);
}

const run = (
  change: { force?: boolean; skipCorrupt?: boolean; settings?: AgentConfig } = {},
): Promise<Restoration> =>
  restore({
    config: change.settings ?? config,
    file,
    force: change.force ?? false,
    skipCorrupt: change.skipCorrupt ?? false,
    signal,
    withoutSecrets: false,
    passphrase: async () => undefined,
    confirm: async () => undefined,
    say: () => undefined,
  });

const folders = (): string[] =>
  readdirSync(dataDir)
    .filter((name) => name.startsWith('etcd'))
    .sort();

async function keysThere(): Promise<Map<string, string>> {
  const how = { dataDir: join(dataDir, 'etcd'), initialClusterState: 'existing', clusterToken: 'x' } as const;
  return withEtcd(config, how, signal, async (bbs) => {
    const { records } = await bbs.list(root, { signal });
    return new Map(records.map(({ key, value }) => [key, value]));
  });
}

test('creates a store with the cluster ID, and moves it aside on a second restore', async () => {
  const first = await run();
  expect(first.movedTo).toBeUndefined();
  expect(readClusterId(dataDir)).toBe('skep-abc');
  const there = await keysThere();
  expect(there.get(`${root}cluster`)).toBe('skep-abc');
  expect(decode('restored', there.get(restoredKey) ?? '')).toMatchObject({
    ok: true,
    value: { from: 'backup', revision: 40 },
  });
  expect([...there.keys()].filter((key) => key.includes('/actual/'))).toHaveLength(250);
  const second = await run();
  expect(second.movedTo).toMatch(/etcd\.before-restore-\d{4}-/);
  expect(folders()).toHaveLength(2);
}, 90_000);

test('changes nothing if rejected for a running agent, another cluster, corruption, unreadable records or a non-server', async () => {
  const lock = await lockDataDirectory(dataDir);
  await expect(run()).rejects.toMatchObject({
    code: 'ResourceConflict',
    hint: expect.stringContaining('systemctl stop skep'),
  });
  await new Promise<void>((resolve) => lock.close(() => resolve()));

  writeClusterId(dataDir, 'skep-other');
  await expect(run()).rejects.toThrow('is a backup of cluster skep-abc, but this host belongs to skep-other');

  const cellOnly = { ...config, server: false };
  await expect(run({ force: true, settings: cellOnly })).rejects.toThrow('host-a is not a server');

  const whole = readFileSync(file);
  writeFileSync(file, whole.subarray(0, whole.length - 10));
  await expect(run({ force: true })).rejects.toThrow('damaged');
  writeFileSync(file, whole);
  appendFileSync(file, 'x');
  await expect(run({ force: true })).rejects.toThrow('damaged');

  await write([{ key: `${root}desired/broken`, value: '{' }]);
  await expect(run({ force: true })).rejects.toMatchObject({
    hint: expect.stringContaining('--skip-corrupt'),
  });
  expect(folders()).toEqual([]);
  expect(readClusterId(dataDir)).toBe('skep-other');

  const { skipped } = await run({ force: true, skipCorrupt: true });
  expect(skipped).toEqual([{ key: `${root}desired/broken`, reason: 'is not JSON' }]);
  expect(readClusterId(dataDir)).toBe('skep-abc');
  expect((await keysThere()).has(`${root}desired/broken`)).toBe(false);
}, 90_000);

test('cleans up after an interrupted restore and stops an orphaned etcd', async () => {
  await run();
  mkdirSync(join(dataDir, 'etcd.restoring/data'), { recursive: true });
  writeFileSync(join(dataDir, 'etcd.restoring/data/half'), '');
  // Leave etcd running, as after a kill -9 of the agent.
  const url = (port: number): string => `http://127.0.0.1:${port}`;
  const peerUrl = url(config.ports.etcdPeer);
  const supervision = new AbortController();
  const left = await startEtcd({
    name: config.name,
    dataDir: join(dataDir, 'etcd'),
    clientUrl: url(config.ports.etcdClient),
    peerUrl,
    binary: 'etcd',
    initialCluster: `${config.name}=${peerUrl}`,
    initialClusterState: 'existing',
    clusterToken: 'x',
    clock: systemClock,
    rng: systemRng,
    log: silentLog,
    signal: supervision.signal,
  });
  await left.ready(20_000, signal);
  supervision.abort();
  await left.done;
  expect(await findEtcd('etcd', join(dataDir, 'etcd'))).toBeDefined();
  const { movedTo } = await run();
  expect(existsSync(movedTo ?? '')).toBe(true);
  expect(folders().filter((name) => name.includes('restoring'))).toEqual([]);
  expect((await keysThere()).size).toBeGreaterThan(250);
}, 90_000);

test('recover rejects a host that was never a server, and keeps all data on a single server', async () => {
  const request = { config, signal, confirm: async () => undefined, say: () => undefined };
  await expect(recover(request)).rejects.toThrow('this host was never a server');
  await run();
  const before = await keysThere();
  const { copiedTo, records } = await recover(request);
  expect(existsSync(join(copiedTo, 'data/member'))).toBe(true);
  expect(records).toBe(before.size);
  const after = await keysThere();
  // Recovery rewrites these records, which hold its time and what each cell is known to run.
  const isNew = (key: string): boolean =>
    key === restoredKey || key === rosterKey || key.startsWith(strayPrefix);
  for (const [key, value] of before) if (!isNew(key)) expect(after.get(key)).toBe(value);
  expect(decode('restored', after.get(restoredKey) ?? '')).toMatchObject({
    ok: true,
    value: { from: 'survivor' },
  });
  // etcd has been stopped, so the agent can start it.
  const [endpoint] = [`127.0.0.1:${config.ports.etcdClient}`];
  const bbs = etcdBbs({ endpoints: [endpoint ?? ''], clock: systemClock, log: silentLog, rng: systemRng });
  await expect(bbs.read([restoredKey], { signal })).rejects.toMatchObject({ code: 'Unavailable' });
  bbs.close();
}, 90_000);

test('restores a TLS cluster onto a new host, which issues its own certificate', async () => {
  const settings = { ...config, insecure: false };
  await expect(run({ settings })).rejects.toThrow('is a backup of a cluster without TLS');
  const authorities = await testCaSet('skep-abc', systemClock.now());
  await write([{ key: caSetKey, value: JSON.stringify(authorities) }]);
  await run({ settings });
  const host = new PkiDirectory(dataDir).readHost();
  expect(host).toMatchObject({ clusterId: 'skep-abc', cluster: { ca: authorities.cluster.certificate } });
  expect(certificateFacts(host?.cluster.certificate ?? '').identity?.roles).toEqual(['server', 'cell']);
}, 90_000);

test("a failed restore leaves the host's certificates unchanged", async () => {
  const settings = { ...config, insecure: false };
  const writeWithNewCas = async (): Promise<void> =>
    write([{ key: caSetKey, value: JSON.stringify(await testCaSet('skep-abc', systemClock.now())) }]);
  await writeWithNewCas();
  await run({ settings });
  const pki = join(dataDir, 'pki');
  const files = (): string[] => readdirSync(pki).map((name) => readFileSync(join(pki, name), 'utf8'));
  const before = files();
  await writeWithNewCas();
  const broken = { ...settings, etcdBinary: join(folder, 'missing') };
  await expect(run({ settings: broken })).rejects.toThrow('cannot run etcd');
  expect(files()).toEqual(before);
  expect(folders()).toEqual(['etcd']);
}, 90_000);

test('reports a partial restore, which can be retried', async () => {
  const settings = { ...config, insecure: false };
  await write([{ key: caSetKey, value: JSON.stringify(await testCaSet('skep-abc', systemClock.now())) }]);
  const obstacle = join(dataDir, 'pki/store.pem');
  mkdirSync(obstacle, { recursive: true });
  await expect(run({ settings })).rejects.toThrow('this host was only partially restored');
  rmSync(obstacle, { recursive: true });
  await run({ settings });
  expect(readClusterId(dataDir)).toBe('skep-abc');
}, 90_000);

test('a failed recovery reports where its copy of the store is', async () => {
  await run();
  const broken = { ...config, etcdBinary: join(folder, 'missing') };
  const request = { config: broken, signal, confirm: async () => undefined, say: () => undefined };
  await expect(recover(request)).rejects.toMatchObject({
    hint: expect.stringContaining('etcd.before-recover-'),
  });
}, 90_000);
