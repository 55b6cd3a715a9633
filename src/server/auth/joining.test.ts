import { X509Certificate } from 'node:crypto';
import { afterEach, beforeEach, expect, onTestFinished, test } from 'vitest';
import { buildCell, clusterRecords } from '../../../test/kit/builders.ts';
import { rawHttp } from '../../../test/kit/raw-http.ts';
import { refusal } from '../../../test/kit/refusal.ts';
import { startTlsServer, type TlsServer } from '../../../test/kit/tls-server.ts';
import { until } from '../../../test/kit/wait.ts';
import { parseToken } from '../../api/auth/joining.ts';
import { certificateFacts } from '../../base/node/x509-facts.ts';
import { x509Maker } from '../../base/node/x509-maker.ts';
import type { Client } from '../../client/client.ts';

let server: TlsServer;
let admin: Client;
const limits = { signal: new AbortController().signal };

beforeEach(async () => {
  server = await startTlsServer();
  admin = server.client(await server.holder('root', ['admin']));
});
afterEach(() => server.close());

type Role = 'server' | 'cell';

async function tokenFor(role: Role, uses = 1, ttlMs = 60_000) {
  const { token } = await admin.call('createToken', { body: { role, uses, ttlMs } }, limits);
  const { id, secret } = parseToken(token);
  return { tokenId: id, secret, role };
}

type Token = Awaited<ReturnType<typeof tokenFor>>;

async function joinRequest(name: string, token: Token, request?: string) {
  const made = await x509Maker.request(name);
  const storeRequest = token.role === 'server' ? { storeRequest: made.request } : {};
  const body = {
    ...token,
    name: name as never,
    addresses: ['127.0.0.1'],
    request: request ?? made.request,
    ...storeRequest,
  };
  return { body, key: made.key };
}

async function joinAs(name: string, token: Token, request?: string) {
  const { body, key } = await joinRequest(name, token, request);
  return { answer: await server.client().call('join', { body }, limits), key };
}

/** Joins without the release header, as 0.5.0 does. */
async function joinAsPreviousRelease(name: string, token: Token) {
  const body = JSON.stringify((await joinRequest(name, token)).body);
  const headers = `host: skep\r\ncontent-type: application/json\r\ncontent-length: ${body.length}`;
  const ca = server.authorities.cluster.certificate;
  const connection = await rawHttp(server.listening.address, { current: () => ({ ca }) });
  onTestFinished(() => connection.close());
  return await connection.ask(`POST /v1/auth/join HTTP/1.1\r\n${headers}\r\n\r\n${body}`);
}

async function addHost(version: string): Promise<void> {
  const records = clusterRecords({ cells: [buildCell('h1', { version })] });
  await server.bbs.commit([{ compare: [], puts: records.map(([key, value]) => ({ key, value })) }], limits);
  await until(() => server.replica.state.cells.size === 1);
}

test('an upgraded cluster refuses a 0.5.0 server without using up its token', async () => {
  await addHost('0.6.0');
  const token = await tokenFor('server');
  expect(await joinAsPreviousRelease('server-1', token)).toMatchObject({
    status: 400,
    body: expect.stringContaining('a new server must run Skep 0.6'),
  });
  expect((await joinAs('server-1', token)).answer.store).toBeDefined();
});

test.each([
  ['cell', '0.6.0'],
  ['server', '0.5.0'],
] as const)('a 0.5.0 %s can join a cluster with a %s host', async (role, version) => {
  await addHost(version);
  expect(await joinAsPreviousRelease('new-1', await tokenFor(role))).toMatchObject({
    body: expect.stringContaining('BEGIN CERTIFICATE'),
  });
});

test('a cell joins and is then identified by its certificate', async () => {
  const { answer, key } = await joinAs('cell-1', await tokenFor('cell'));
  expect(answer.store).toBeUndefined();
  const { identity } = certificateFacts(answer.certificate);
  expect(identity).toEqual({ clusterId: 'skep-test', roles: ['cell'], name: 'cell-1' });
  const cell = server.client({ current: () => ({ ca: answer.ca, certificate: answer.certificate, key }) });
  expect(await refusal(cell.call('status', {}, limits))).toMatchObject({ code: 'Unauthorized' });
});

test('a server also gets an etcd certificate, signed by a separate CA', async () => {
  const { answer } = await joinAs('server-1', await tokenFor('server'));
  expect(certificateFacts(answer.certificate).identity?.roles).toEqual(['server', 'cell']);
  const store = new X509Certificate(answer.store?.certificate ?? '');
  expect(store.verify(new X509Certificate(server.authorities.store.certificate).publicKey)).toBe(true);
  expect(store.verify(new X509Certificate(server.authorities.cluster.certificate).publicKey)).toBe(false);
  expect(store.subjectAltName).toBe('IP Address:127.0.0.1, DNS:localhost');
});

test("enforces a token's usage limit, even for concurrent joins", async () => {
  const token = await tokenFor('cell', 2);
  const names = ['many-1', 'many-2', 'many-3', 'many-4'];
  const outcomes = await Promise.allSettled(names.map((name) => joinAs(name, token)));
  expect(outcomes.filter(({ status }) => status === 'fulfilled')).toHaveLength(2);
  expect(await refusal(joinAs('many-5', token))).toMatchObject({
    code: 'Unauthenticated',
    message: expect.stringContaining('has reached its usage limit'),
  });
});

test('retrying with the same key does not consume another use', async () => {
  const token = await tokenFor('cell');
  const { request } = await x509Maker.request('again');
  await joinAs('again', token, request);
  const { answer } = await joinAs('again', token, request);
  expect(certificateFacts(answer.certificate).identity?.name).toBe('again');
  expect(await refusal(joinAs('other', token))).toMatchObject({ code: 'Unauthenticated' });
});

test('rejects an invalid, expired, revoked or wrong-role token with the reason', async () => {
  const token = await tokenFor('cell', 9);
  expect(await refusal(joinAs('w-1', { ...token, secret: `${token.secret.slice(0, -1)}!` }))).toMatchObject({
    code: 'Unauthenticated',
  });
  expect(await refusal(joinAs('w-2', { ...token, role: 'server' }))).toMatchObject({
    code: 'Unauthorized',
    message: `token ${token.tokenId} has the role cell, but this host requested the role server`,
  });
  await admin.call('revokeToken', { params: { id: token.tokenId } }, limits);
  expect(await refusal(joinAs('w-3', token))).toMatchObject({
    message: expect.stringMatching(/unknown join token: .* or predates a restore$/),
  });
  const short = await tokenFor('cell');
  await server.clock.advance(61_000);
  expect(await refusal(joinAs('w-4', short))).toMatchObject({
    message: expect.stringContaining('expired at'),
  });
});

test("an existing host's name cannot be reused until its certificate is revoked", async () => {
  const token = await tokenFor('cell', 9);
  const { answer, key } = await joinAs('taken', token);
  expect(await refusal(joinAs('taken', token))).toMatchObject({
    code: 'ResourceExists',
    hint: expect.stringContaining('skep cert revoke taken'),
  });
  await admin.call('revokeCertificates', { query: {}, params: { which: 'taken' } }, limits);
  const old = server.client({ current: () => ({ ca: answer.ca, certificate: answer.certificate, key }) });
  const { request } = await x509Maker.request('taken');
  const renewal = old.call('renewCertificate', { body: { addresses: ['127.0.0.1'], request } }, limits);
  expect(await refusal(renewal)).toMatchObject({ code: 'Unauthenticated' });
  await joinAs('taken', token);
});

test('a host renews its certificate with a new key and keeps its identity', async () => {
  const { answer, key } = await joinAs('renewing', await tokenFor('cell'));
  const before = certificateFacts(answer.certificate);
  const client = server.client({ current: () => ({ ca: answer.ca, certificate: answer.certificate, key }) });
  const { request } = await x509Maker.request('whoever');
  const renewed = await client.call(
    'renewCertificate',
    { body: { addresses: ['127.0.0.1'], request } },
    limits,
  );
  const after = certificateFacts(renewed.certificate);
  expect(after.identity).toEqual(before.identity);
  expect(after.serial).not.toBe(before.serial);
});

test('logs every join attempt, and shows no secret in the token list or the event log', async () => {
  const token = await tokenFor('cell');
  await joinAs('told', token);
  await refusal(joinAs('mistaken', { ...token, role: 'server' }));
  const { rows } = await admin.call('listTokens', {}, limits);
  const { rows: events } = await server
    .client(await server.holder('vera', ['viewer']))
    .call('listEvents', { query: {} }, limits);
  const text = JSON.stringify([rows, events]);
  expect(text).not.toContain(token.secret);
  expect(text).not.toContain('secretHash');
  const lines = events.filter(({ type }) => type === 'auth.join').map(({ message }) => message);
  expect(lines.some((line) => line.includes('told joined with role cell'))).toBe(true);
  expect(
    lines.some((line) => line.includes('rejected a request from mistaken to join with role server')),
  ).toBe(true);
});

test('rate-limits repeated failed joins', async () => {
  const token = await tokenFor('cell');
  let last: unknown;
  for (let tries = 0; tries < 11; tries++) last = await refusal(joinAs('noisy', { ...token, secret: 'no' }));
  expect(last).toMatchObject({ code: 'Busy' });
  await server.clock.advance(60_000);
  await joinAs('noisy', await tokenFor('cell'));
});
