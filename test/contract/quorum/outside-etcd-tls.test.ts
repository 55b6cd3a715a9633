/** Tests an external etcd over TLS: server verification, client certificates, restarts and renewed files. */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import type { KeyPair } from '../../../src/base/certificates.ts';
import { systemClock } from '../../../src/base/node/system-clock.ts';
import { systemRng } from '../../../src/base/node/system-rng.ts';
import { x509Maker } from '../../../src/base/node/x509-maker.ts';
import { outsideCredentials } from '../../../src/daemon/outside-etcd.ts';
import { etcdBbs } from '../../../src/store/etcd/etcd-bbs.ts';
import { freePorts } from '../../kit/ports.ts';
import { recordingLog } from '../../kit/recording-log.ts';
import { permanentErrorsDuring } from '../../kit/store/busy-clients.ts';
import { virtualClock } from '../../kit/virtual-clock.ts';
import { eventually } from '../../kit/wait.ts';

let folder: string;
let etcd: ChildProcess;
let args: string[];
let endpoint: string;
const file = (name: string): string => join(folder, name);

async function issue(authority: KeyPair, name: string, addresses: readonly string[]): Promise<void> {
  const { key, request } = await x509Maker.request(name);
  const now = Date.now();
  const validity = { notBefore: now - 60_000, notAfter: now + 3_600_000 };
  const { certificate } = await x509Maker.issue(
    authority,
    request,
    { name, addresses, hostNames: [] },
    validity,
  );
  writeFileSync(file(`${name}.pem`), certificate);
  writeFileSync(file(`${name}.key`), key, { mode: 0o600 });
}

beforeAll(async () => {
  folder = mkdtempSync(join(tmpdir(), 'skep-outside-'));
  const validity = { notBefore: Date.now() - 60_000, notAfter: Date.now() + 3_600_000 };
  const [own, other] = [
    await x509Maker.authority('own', validity),
    await x509Maker.authority('other', validity),
  ];
  writeFileSync(file('ca.pem'), own.certificate);
  writeFileSync(file('other-ca.pem'), other.certificate);
  await issue(own, 'server', ['127.0.0.1']);
  await issue(own, 'client', []);
  await issue(other, 'stranger', []);
  const [port, peerPort] = (await freePorts(2)) as [number, number];
  endpoint = `https://127.0.0.1:${port}`;
  const peer = `http://127.0.0.1:${peerPort}`;
  args = ['--name', 'own', '--data-dir', file('data'), '--unsafe-no-fsync', '--log-level', 'error'];
  args.push('--listen-client-urls', endpoint, '--advertise-client-urls', endpoint);
  args.push('--listen-peer-urls', peer, '--initial-advertise-peer-urls', peer);
  args.push('--initial-cluster', `own=${peer}`, '--client-cert-auth', '--trusted-ca-file', file('ca.pem'));
  args.push('--cert-file', file('server.pem'), '--key-file', file('server.key'));
  await startEtcd();
});

afterAll(async () => {
  await stopEtcd('SIGKILL');
  rmSync(folder, { recursive: true, force: true });
});

async function startEtcd(): Promise<void> {
  etcd = spawn('etcd', args, { stdio: 'ignore' });
  await eventually('etcd answers over TLS', () => readWith({ caFile: file('ca.pem'), ...client() }));
}

async function stopEtcd(signal: NodeJS.Signals): Promise<void> {
  etcd.kill(signal);
  await once(etcd, 'exit');
}

type Files = { caFile: string; certFile?: string; keyFile?: string };

function connectWith(etcdTls: Files, at: string = endpoint) {
  const { log } = recordingLog();
  const credentials = outsideCredentials({ etcdTls }, { clock: systemClock, log });
  return etcdBbs({ endpoints: [at], credentials, clock: systemClock, log, rng: systemRng });
}

async function readWith(etcdTls: Files, at?: string): Promise<void> {
  const bbs = connectWith(etcdTls, at);
  try {
    await bbs.read(['/a'], { signal: AbortSignal.timeout(3_000) });
  } finally {
    bbs.close();
  }
}

const client = (): Omit<Files, 'caFile'> => ({ certFile: file('client.pem'), keyFile: file('client.key') });

test('connects with a trusted client certificate', async () => {
  await readWith({ caFile: file('ca.pem'), ...client() });
});

test.each([
  ['a different CA is trusted', () => ({ caFile: file('other-ca.pem'), ...client() })],
  ['no client certificate is presented', () => ({ caFile: file('ca.pem') })],
  [
    'a certificate from another CA is presented',
    () => ({ caFile: file('ca.pem'), certFile: file('stranger.pem'), keyFile: file('stranger.key') }),
  ],
])('fails to read when %s', async (_what, files) => {
  await expect(readWith(files())).rejects.toThrow();
});

test('fails to read if the server certificate does not match the address', async () => {
  const elsewhere = endpoint.replace('127.0.0.1', 'localhost');
  await expect(readWith({ caFile: file('ca.pem'), ...client() }, elsewhere)).rejects.toThrow();
});

// With TLS, etcd ends such calls without a gRPC status.
test('calls that are in flight when etcd shuts down can be retried', async () => {
  const bbs = connectWith({ caFile: file('ca.pem'), ...client() });
  onTestFinished(() => bbs.close());
  const { signal } = new AbortController();
  const write = () => bbs.commit([{ compare: [], puts: [{ key: '/a', value: '1' }] }], { signal });
  const restart = () => stopEtcd('SIGTERM').then(startEtcd);

  expect(await permanentErrorsDuring(restart, write)).toEqual([]);
});

test('reloads changed certificate files and reports a missing one', async () => {
  const clock = virtualClock();
  const { log, lines } = recordingLog();
  const etcdTls = { caFile: file('changing.pem'), ...client() };
  expect(() => outsideCredentials({ etcdTls }, { clock, log })).toThrow(/changing.pem cannot be read/);
  writeFileSync(etcdTls.caFile, 'nonsense');
  expect(() => outsideCredentials({ etcdTls }, { clock, log })).toThrow(/no certificate found/);
  await issue(await x509Maker.authority('x', { notBefore: 0, notAfter: 1 }), 'changing', []);
  const credentials = outsideCredentials({ etcdTls }, { clock, log });
  const before = credentials?.();
  rmSync(etcdTls.caFile);
  await issue(await x509Maker.authority('y', { notBefore: 0, notAfter: 1 }), 'changing', []);
  expect(credentials?.()).toBe(before);
  await clock.advance(31_000);
  expect(credentials?.()).not.toBe(before);
  expect(lines.at(-1)).toMatchObject({ event: 'store.credentials_reread' });
});
