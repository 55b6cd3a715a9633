/** Hosts with expired certificates, against a server with TLS. */
import { afterEach, beforeEach, expect, onTestFinished, test } from 'vitest';
import { buildCell } from '../../../test/kit/builders.ts';
import { refusal } from '../../../test/kit/refusal.ts';
import { holderOf, startTlsServer, type TlsServer, testCaSet } from '../../../test/kit/tls-server.ts';
import { eventually } from '../../../test/kit/wait.ts';
import { silentLog } from '../../base/log.ts';
import { certificateFacts } from '../../base/node/x509-facts.ts';
import { x509Maker } from '../../base/node/x509-maker.ts';
import type { Client } from '../../client/client.ts';
import type { Role } from '../../model/identity.ts';
import type { CellId } from '../../model/ids.ts';
import type { Put } from '../../store/bbs.ts';
import { caSetKey, keyOf, presenceKey, revokedKey, rosterKey, serverKey } from '../../store/core/keys.ts';
import { ExpiryWatch } from './expiry-watch.ts';
import { hostKey, memberKey, putJson, recordPuts } from './records.ts';

const day = 86_400_000;
const limits = { signal: new AbortController().signal };
let server: TlsServer;
let admin: Client;

beforeEach(async () => {
  server = await startTlsServer();
  admin = server.client(await server.holder('root', ['admin']));
});
afterEach(() => server.close());

async function store(...puts: Put[]): Promise<void> {
  const [outcome] = await server.bbs.commit([{ compare: [], puts }], limits);
  await server.replica.waitFor(outcome?.committed ? outcome.revision : Infinity, 5_000, limits.signal);
}

const expired = (daysAgo = 40, roles: readonly Role[] = ['cell']) =>
  holderOf(server.authorities, server.clock.now() - daysAgo * day, 'b', roles);
type Host = Awaited<ReturnType<typeof expired>>;

async function member(...how: Parameters<typeof expired>): Promise<Host> {
  const host = await expired(...how);
  await store(...recordPuts(host.record));
  return host;
}

async function comeBack(host: Host, key = host.current().key) {
  const body = { addresses: ['127.0.0.1'], request: await x509Maker.requestFor('b', key) };
  return await server.client(host).call('returnHost', { body }, limits);
}

const why = async (host: Host): Promise<string> => (await refusal(comeBack(host))).message;
const listAsLost = () => store(putJson(rosterKey, { v: 1, cells: { b: { zone: 'z', lostAt: 1 } } }));

test('a member rejoins, even after a lost response, and can renew again', async () => {
  const host = await member(364);
  await comeBack(host);
  const { certificate } = await comeBack(host);
  const client = server.client({ current: () => ({ ...host.current(), certificate }) });
  const body = { addresses: ['127.0.0.1'], request: (await x509Maker.request('b')).request };
  await client.call('renewCertificate', { body }, limits);
  expect(await why(host)).toContain('does not recognise its key');
});

test('an expired certificate can only be used to rejoin', async () => {
  const host = await member(40, ['server', 'cell']);
  const { key, request } = await x509Maker.request('b');
  const client = server.client(host);
  for (const asking of [
    () => client.call('whoAmI', {}, limits),
    () => client.call('renewCertificate', { body: { addresses: ['127.0.0.1'], request } }, limits),
    () => client.call('confirmTrust', { body: { epoch: 1 } }, limits),
  ])
    expect((await refusal(asking())).message).toContain('the certificate for b expired at');
  expect(await refusal(comeBack(host, key))).toMatchObject({ code: 'InvalidRequest', field: 'request' });
});

test('a user cannot rejoin, and gets a hint', async () => {
  const user = await member(100, ['admin']);
  expect(await why(user)).toContain('only a host');
  expect((await refusal(server.client(user).call('status', {}, limits))).hint).toContain('skep host add');
});

test('rejects the right name with a different key', async () => {
  await member();
  expect(await why(await expired())).toContain('does not recognise its key');
});

test('a host cannot rejoin after a year', async () => {
  expect(await why(await member(366))).toContain('more than a year');
});

test('a revocation lasts after its record is deleted', async () => {
  const host = await member();
  await admin.call('revokeCertificates', { params: { which: 'b' }, query: {} }, limits);
  const user = { name: 'ann' as CellId, role: 'viewer', console: false, ttlMs: day } as const;
  await admin.call(
    'addUser',
    { body: { ...user, request: (await x509Maker.request('ann')).request } },
    limits,
  );
  expect((await server.bbs.read([revokedKey(host.serial)], limits)).records).toEqual([undefined]);
  await listAsLost();
  expect(await why(host)).toContain('does not recognise its key');
});

test('a host is listed and can be revoked after its certificate record is deleted', async () => {
  const host = await expired();
  await store(putJson(hostKey('b'), host.record));
  await listAsLost();
  expect((await admin.call('listCertificates', {}, limits)).rows).toContainEqual(
    expect.objectContaining({ serial: host.serial }),
  );
  await admin.call('revokeCertificates', { params: { which: 'b' }, query: {} }, limits);
  expect(await why(host)).toContain('does not recognise its key');
});

test('a forgotten cell cannot rejoin', async () => {
  const host = await member();
  await listAsLost();
  await admin.call('forgetCell', { params: { id: 'b' as CellId } }, limits);
  expect(await why(host)).toContain('no longer a cluster member');
});

test('a host from an older release can rejoin only if the cluster still lists it', async () => {
  const host = await expired();
  await store(putJson(hostKey('b'), host.record));
  expect(await why(host)).toContain('no longer a cluster member');
  await listAsLost();
  await comeBack(host);
});

test('a host from an older release can rejoin once this release has seen it', async () => {
  const host = await expired();
  const presence = presenceKey('b' as CellId);
  await store(putJson(hostKey('b'), host.record), putJson(presence, buildCell('b')));
  const stop = new AbortController();
  onTestFinished(() => stop.abort());
  const authorities = () => ({ endsAt: Infinity, hashes: [] });
  void new ExpiryWatch({ ...server, log: silentLog, authorities }).run(stop.signal);
  await eventually(async () =>
    expect((await server.bbs.read([memberKey('b')], limits)).records[0]).toBeDefined(),
  );
  await server.bbs.commit([{ compare: [], puts: [], deletes: [presence] }], limits);
  await store(putJson(rosterKey, { v: 1, cells: {} }));
  await comeBack(host);
});

test('a host cannot rejoin once its CA is retired', async () => {
  const [host, fresh] = [await member(), await testCaSet(server.clusterId, server.clock.now())];
  const { cluster, store: forEtcd } = server.authorities;
  await store(putJson(caSetKey, fresh));
  expect(await why(host)).toContain('the CAs were rotated');
  await store(putJson(caSetKey, { ...fresh, other: { cluster, store: forEtcd }, otherIsOlder: true }));
  await comeBack(host);
});

test('a host cannot rejoin unless it has renewed since the last restore', async () => {
  const at = server.clock.now() - 50 * day;
  await store(
    putJson(keyOf('restored', {}), { v: 1, from: 'backup', at, asOf: 1, revision: 1, keepUntil: 1 }),
  );
  expect(await why(await member(60))).toContain('the cluster state was restored');
  await comeBack(await member(40));
});

test('a server cannot rejoin this way, and a former server rejoins only as a cell', async () => {
  const host = await member(40, ['server', 'cell']);
  const record = { v: 1, server: 'b', apiAddress: '127.0.0.1:1', memberId: 'm', version: '1', startedAt: 1 };
  await store(putJson(serverKey('b'), record));
  expect(await why(host)).toContain('b is a server');
  await server.bbs.commit([{ compare: [], puts: [], deletes: [serverKey('b')] }], limits);
  const answer = await comeBack(host);
  expect(certificateFacts(answer.certificate).identity?.roles).toEqual(['cell']);
  expect(answer.store).toBeUndefined();
});
