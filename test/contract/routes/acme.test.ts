/** Tests certificate management against Pebble and a dedicated DNS server, all on loopback. */
import { type ChildProcess, spawn } from 'node:child_process';
import { X509Certificate } from 'node:crypto';
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import { createServer as createTlsServer, get } from 'node:https';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { json } from 'node:stream/consumers';
import { getCACertificates, setDefaultCACertificates } from 'node:tls';
import { afterAll, beforeAll, beforeEach, expect, onTestFinished, test, vi } from 'vitest';
import { validityFrom } from '../../../src/base/certificates.ts';
import type { Clock } from '../../../src/base/clock.ts';
import { silentLog } from '../../../src/base/log.ts';
import { systemClock } from '../../../src/base/node/system-clock.ts';
import { tcpProblem } from '../../../src/base/node/tcp-probe.ts';
import { x509Maker } from '../../../src/base/node/x509-maker.ts';
import { dayMs } from '../../../src/model/route-certificate.ts';
import { nodeAcme } from '../../../src/server/routes/acme/node-acme.ts';
import { dnsProviderKey, root } from '../../../src/store/core/keys.ts';
import { httpProxy } from '../../kit/http-proxy.ts';
import { freePorts } from '../../kit/ports.ts';
import { httpsFixture } from '../../kit/routes/https-fixture.ts';
import { virtualClock } from '../../kit/virtual-clock.ts';
import { until } from '../../kit/wait.ts';

const [httpPort = 0, badPort, advisingPort, providerPort, ...ports] = await freePorts(8);
const [pebble = '', dns = '', zone = '', nobody] = ports.map((port) => `127.0.0.1:${port}`);
let clock: Clock = systemClock;
const { scene, lead, state, record, skep, route, issued, reason, pem, journal } = httpsFixture(() =>
  nodeAcme({
    clock,
    log: silentLog,
    nameServers: [dns],
    httpPort,
    server: 'host-a',
    maker: x509Maker,
    legoFolder: join(folder, 'lego'),
  }),
);

const folder = mkdtempSync(join(tmpdir(), 'skep-acme-'));
function file(name: string, text: string): string {
  writeFileSync(join(folder, name), text, { mode: 0o700 });
  return join(folder, name);
}
const validity = validityFrom(Date.now(), dayMs);
const ca = await x509Maker.authority('test', validity);
const { key, request } = await x509Maker.request('pebble');
const { certificate } = await x509Maker.issue(
  ca,
  request,
  { name: 'pebble', addresses: ['127.0.0.1'], hostNames: ['ca.test'] },
  validity,
);

/** Answers challenges as HAProxy does, and simulates a firewall that blocks the CA from `closed.test`. */
const edge = createServer(({ url = '', headers }, response) => {
  if (headers.host?.startsWith('closed.') && headers['user-agent']) response.destroy();
  else response.end(`${url.split('/').at(-1)}.${state().edge.https?.value.thumbprint}`);
});
const waiting: ServerResponse[] = [];
const badAuthority = createTlsServer(
  { cert: certificate, key },
  (_, response) => void waiting.push(response),
);
const token = 'TOKEN/x7+q';
const deeds: string[] = [];
/** A DNS provider for lego's `httpreq`. Like many real ones, it echoes invalid credentials in its response. */
const provider = createServer((asked, response) => void provide(asked, response));
async function provide(asked: IncomingMessage, response: ServerResponse): Promise<void> {
  const { authorization = '' } = asked.headers;
  const login = atob(authorization.replace('Basic ', ''));
  if (login !== `ann:${token}`)
    return void response.writeHead(401).end(`no user ${login} in ${authorization}`);
  const { fqdn: host, value } = (await json(asked)) as { fqdn: string; value: string };
  deeds.push(`${asked.url} ${host}`);
  const deed = asked.url === '/present' ? 'set' : 'clear';
  await fetch(`http://${zone}/${deed}-txt`, { method: 'POST', body: JSON.stringify({ host, value }) });
  response.end();
}
const children: ChildProcess[] = [];

beforeAll(async () => {
  edge.listen(httpPort, '127.0.0.1');
  provider.listen(providerPort, '127.0.0.1');
  badAuthority.listen(badPort, '127.0.0.1');
  const files = { certificate: file('cert', certificate), privateKey: file('key', key) };
  const config = {
    ...files,
    listenAddress: pebble,
    httpPort,
    domainBlocklist: ['blocked.test'],
    certificateValidityPeriod: 90 * 86_400,
  };
  const how = { stdio: 'ignore', env: { ...process.env, PEBBLE_VA_NOSLEEP: '1' } } as const;
  const off = ['-http01=', '-https01=', '-tlsalpn01=', '-defaultIPv6='];
  children.push(
    spawn('pebble-challtestsrv', [...off, '-dns01', dns, '-management', zone], how),
    spawn('pebble', ['-config', file('config', JSON.stringify({ pebble: config })), '-dnsserver', dns], how),
  );
  for (const address of [pebble, dns, zone]) await until(async () => (await tcpProblem(address)) === '');
});
afterAll(() => {
  for (const child of children) child.kill('SIGKILL');
  for (const server of [edge, badAuthority, provider]) server.close().closeAllConnections();
  rmSync(folder, { recursive: true });
});
beforeEach(async () => {
  const flags = `--ca ${file('ca', ca.certificate)} --acme-for test --email ann@shop.test`;
  expect(await skep(`https set --directory https://${pebble}/dir ${flags}`)).toMatchObject({
    code: 0,
    err: '',
  });
});

test('issues a certificate, renews it on request, and a later leader renews it when due', async () => {
  await route('shop.test');
  const first = await issued('shop.test');
  const leaf = new X509Certificate(await pem('shop.test'));
  expect(leaf).toMatchObject({ subjectAltName: 'DNS:shop.test', issuer: expect.stringContaining('Pebble') });
  await skep('https renew shop.test');
  const second = await issued('shop.test', first);
  lead({ aheadMs: 61 * dayMs });
  await issued('shop.test', second);
  // On this advanced clock, the new certificate is also due for renewal.
  expect(record('shop.test')?.attempt?.retryAt).toBeGreaterThan(Date.now() + 61 * dayMs);
});

test('explains CA rejections, and the next leader respects the retry delay', async () => {
  for (const host of ['blocked.test', 'closed.test']) await route(host);
  expect(await reason('blocked.test')).toContain('the CA does not issue certificates for this hostname');
  expect(await reason('closed.test')).toContain('Open the port in your firewall');
  const before = record('blocked.test');
  lead();
  await route('other.test');
  await issued('other.test');
  expect(record('blocked.test')).toEqual(before);
  expect(journal('certificate.failed')).toHaveLength(2);
});

test('does not order a certificate for a name that resolves elsewhere, unless it is a NAT address', async () => {
  await fetch(`http://${zone}/add-a`, {
    method: 'POST',
    body: JSON.stringify({ host: 'far.test', addresses: ['127.0.0.2'] }),
  });
  await route('far.test');
  expect(await reason('far.test')).toContain('points to 127.0.0.2, where nothing is responding');
  expect(record('far.test')?.attempt?.orders).toBe(0);
  await skep('https set --nat-address 127.0.0.2');
  await until(() => record('far.test')?.attempt?.orders === 1);
});

test('validates a wildcard with a DNS command and cleans up afterwards', async () => {
  lead({ dnsCommand: file('broken', '#!/bin/sh\necho wrong token >&2; exit 1') });
  await route('*.apps.test');
  expect(await reason('*.apps.test')).toMatch(/DNS command .* failed: wrong token/);
  const script = `#!${process.execPath}
    const [deed, host, value] = process.argv.slice(2);
    require('fs').appendFileSync(__dirname + '/deeds', deed + ' ');
    fetch('http://${zone}/' + (deed === 'present' ? 'set' : 'clear') + '-txt', { method: 'POST', body: JSON.stringify({ host, value }) });`;
  lead({ dnsCommand: file('dns.cjs', script), aheadMs: dayMs });
  await issued('*.apps.test');
  expect(readFileSync(join(folder, 'deeds'), 'utf8')).toBe('present cleanup ');
});

test.each(
  [
    [`--directory https://${nobody}/dir`, 'is not responding (connection refused)'],
    [`--directory https://${pebble}/typo`, 'is not an ACME directory'],
    ['--no-ca', 'does not trust the ACME server'],
  ].map(([flags, words]) => ({ flags, words })),
)('keeps the old certificate if renewal fails: $words', async ({ flags, words }) => {
  await route('shop.test');
  const first = await issued('shop.test');
  await skep(`https set ${flags}`);
  await skep('https renew shop.test');
  await reason('shop.test');
  expect((await skep('https ls')).err).toContain(words);
  expect(record('shop.test')?.held?.fingerprint).toBe(first);
});

test('a slow CA does not block other names, and rate limits are respected', async () => {
  const time = virtualClock();
  clock = time;
  lead();
  clock = systemClock;
  await skep(`https set --directory https://127.0.0.1:${badPort}/dir`);
  await route('shop.test');
  await until(() => waiting[0]);
  await route('wiki.internal');
  await issued('wiki.internal');
  await time.advance(30_000);
  expect(await reason('shop.test')).toContain('timed out after 30 s');
  lead({ aheadMs: 60_000 });
  (await until(() => waiting[1]))
    .writeHead(429, { 'retry-after': '172800' })
    .end('{"type":"urn:ietf:params:acme:error:rateLimited"}');
  await until(() => record('shop.test')?.attempt?.reason?.includes('rate limiting'));
  expect(record('shop.test')?.attempt?.retryAt).toBeGreaterThan(Date.now() + dayMs);
});

test('trusts a private CA in addition to the public ones', async () => {
  const usual = getCACertificates();
  onTestFinished(() => setDefaultCACertificates(usual));
  setDefaultCACertificates([ca.certificate]);
  await skep(`https set --ca ${file('other', (await x509Maker.authority('other', validity)).certificate)}`);
  await route('shop.test');
  await until(() => record('shop.test')?.held ?? record('shop.test')?.attempt?.reason);
  expect(record('shop.test')?.attempt?.reason).toBeUndefined();
});

/** Serves Pebble's directory plus the renewal information that Debian's build lacks. Returns the requested IDs. */
async function advise(days: () => readonly [number, number]): Promise<string[]> {
  const asked: string[] = [];
  const own = `https://127.0.0.1:${advisingPort}`;
  const theirs = await new Promise<IncomingMessage>((got) =>
    get(`https://${pebble}/dir`, { ca: ca.certificate }, got),
  );
  const directory = { ...((await json(theirs)) as object), renewalInfo: `${own}/info` };
  const server = createTlsServer({ cert: certificate, key }, ({ url = '' }, response) => {
    if (url === '/dir') return void response.end(JSON.stringify(directory));
    asked.push(url.replace('/info/', ''));
    const [start, end] = days().map((day) => new Date(Date.now() + day * dayMs));
    response.end(JSON.stringify({ suggestedWindow: { start, end }, explanationURL: `${own}/incident` }));
  }).listen(advisingPort, '127.0.0.1');
  onTestFinished(() => server.close().closeAllConnections());
  await skep(`https set --directory ${own}/dir`);
  return asked;
}

test('renews early only when the CA requests it, such as after a revocation', async () => {
  let days: [number, number] = [59, 61];
  const asked = await advise(() => days);
  await route('shop.test');
  const first = await issued('shop.test');
  const { serialNumber } = new X509Certificate(await pem('shop.test'));
  for (days of [
    [59, 61],
    [-1, -2],
  ] as [number, number][]) {
    const before = asked.length;
    lead({ aheadMs: dayMs });
    await until(() => asked.length > before);
    await route(`pass-${before}.internal`);
    await issued(`pass-${before}.internal`);
    expect(record('shop.test')).toEqual({
      v: 1,
      name: 'shop.test',
      held: expect.objectContaining({ fingerprint: first }),
    });
  }
  const [keyId, serial] = (asked[0] ?? '').split('.').map((part) => Buffer.from(part, 'base64url'));
  expect([keyId?.length, BigInt(`0x${serial?.toString('hex')}`)]).toEqual([20, BigInt(`0x${serialNumber}`)]);
  days = [-2, -1];
  lead({ aheadMs: dayMs });
  await issued('shop.test', first);
  expect(journal('certificate.changed')).toContainEqual(
    expect.stringMatching(/the CA requested early renewal.*incident$/),
  );
});

async function setDns(words: string, input: string) {
  const run = scene.start(['https', 'dns', ...words.split(' ')]);
  for (const text of [input, undefined]) run.stdin.type(text);
  return { code: await run.code, said: run.out.text + run.err.text };
}

/** Skips the DNS check, which queries port 53. The test server uses another port. */
const setProvider = (password = token) =>
  setDns(
    'httpreq --no-dns-check',
    `# ours\r\nHTTPREQ_ENDPOINT=http://127.0.0.1:${providerPort}\r\nexport HTTPREQ_USERNAME = ann # the admin
    HTTPREQ_PASSWORD="${password}"\nHTTPREQ_POLLING_INTERVAL=1\n`,
  );

const stored = async () => JSON.stringify((await scene.api.bbs.list(root, scene.api)).records);

test('lego validates a wildcard, and the next leader renews it when the CA requests it', async () => {
  await advise(() => [-2, -1]);
  await route('*.lego.test');
  expect(await reason('*.lego.test')).toContain('skep https dns PROVIDER');
  expect(await setProvider()).toMatchObject({ code: 0 });
  const first = await issued('*.lego.test');
  expect(new X509Certificate(await pem('*.lego.test')).subjectAltName).toBe('DNS:*.lego.test');
  expect((await pem('*.lego.test')).match(/BEGIN CERTIFICATE/g)).toHaveLength(2);
  expect(deeds).toEqual(['/present _acme-challenge.lego.test.', '/cleanup _acme-challenge.lego.test.']);
  lead({ aheadMs: dayMs / 2 });
  await issued('*.lego.test', first);
  expect(journal('certificate.changed')).toContainEqual(
    expect.stringContaining('the CA requested early renewal'),
  );
  expect(readdirSync(join(folder, 'lego'))).toEqual([]);
  expect((await skep('https set')).out).toMatch(/^dns +httpreq$/m);
  expect((await skep('secret ls')).out).toBe('');
  expect(await stored()).not.toContain('TOKEN');
  await skep('https dns --off --yes');
  expect(await stored()).not.toMatch(/dns\/provider|"dnsProvider\\"/);
});

test('explains a wrong token, a lost token and a CA rejection without leaking the token', async () => {
  await setProvider('WRONG/x7+q');
  await route('*.wrong.test');
  expect(await reason('*.wrong.test')).toMatch(/lego failed with provider httpreq: .*401.*no user/);
  expect(await stored()).not.toMatch(new RegExp(`WRONG|x7\\+q|${btoa('ann:WRONG')}`));
  await route('*.blocked.test');
  expect(await reason('*.blocked.test')).toContain('the CA does not issue certificates for this hostname');
  await scene.api.seed({ puts: [{ key: dnsProviderKey, value: 'lost' }] });
  for (const host of ['*.lost.test', 'plain.test']) await route(host);
  expect(await reason('*.lost.test')).toContain('To set the credentials again: skep https dns httpreq');
  await issued('plain.test');
});

test("Skep and lego reach the CA through the host's proxy", async () => {
  const proxy = await httpProxy();
  const named = pebble.replace('127.0.0.1', 'ca.test');
  await skep(`https set --directory https://${named}/dir`);
  await setProvider();
  for (const host of ['proxied.test', '*.proxied.test']) {
    await route(host);
    await issued(host);
  }
  expect(new Set(proxy.requests)).toEqual(new Set([`CONNECT ${named}`]));
});

test("uses lego 5's flags and reports that it renamed rfc2136", async () => {
  const script = `case "$*" in
    *--help) echo --dns.resolvers ;;
    *rfc2136) exit 1 ;;
    dnshelp*) echo A_TOKEN ;;
    *) echo "$*" > ${folder}/flags; exit 1 ;;
  esac`;
  mkdirSync(join(folder, 'five'));
  file('five/lego', `#!/bin/sh\n${script}\n`);
  vi.stubEnv('PATH', join(folder, 'five'));
  onTestFinished(() => void vi.unstubAllEnvs());
  expect((await setDns('rfc2136', 'A_TOKEN=x')).said).toContain(
    'lego 5 renamed this DNS provider to dnsupdate',
  );
  await setDns('dnsupdate --no-dns-check', 'A_TOKEN=x');
  expect(readFileSync(join(folder, 'flags'), 'utf8')).toMatch(
    / run .*disable-ans --dns.propagation.disable-rns/,
  );
});

test('a server without lego reports how to install it', async () => {
  await setProvider();
  vi.stubEnv('PATH', join(folder, 'empty'));
  onTestFinished(() => void vi.unstubAllEnvs());
  const words =
    'lego is not installed on server host-a. Install a release from github.com/go-acme/lego in /usr/local/bin on every server';
  expect((await setProvider()).said).toContain(words);
  await route('*.none.test');
  expect(await reason('*.none.test')).toBe(words);
  expect(record('*.none.test')?.attempt?.orders).toBe(0);
});

test.each([
  ['exec', 'EXEC_MODE=SECRET', 'the exec provider is not supported'],
  ['nobody', 'A_B=SECRET', 'unknown lego provider nobody'],
  ['httpreq', 'HTTPREQ_PASSWORD=SECRET', 'missing: HTTPREQ_ENDPOINT'],
  ['httpreq', 'HTTPREQ_PASWORD=SECRET', 'HTTPREQ_PASWORD is not listed'],
  ['httpreq', 'SECRET==', 'variable 1 is not listed'],
  ['httpreq', '\nSECRET', 'invalid input on line 2: expected NAME=VALUE'],
  ['httpreq', '', 'no variables found in the input'],
  ['httpreq HTTPREQ_PASSWORD=SECRET', '', 'must be passed on standard input'],
])('skep https dns %s rejects %j', async (words, input, why) => {
  const { code, said } = await setDns(words, input);
  expect([code, said]).toEqual([2, expect.stringContaining(why)]);
  expect(said + (await stored())).not.toMatch(/SECRET|dnsProvider/);
});
