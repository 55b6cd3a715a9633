/** `skep https` with internal names and operators' own certificates. ACME is in test/contract. */
import { createPrivateKey, X509Certificate } from 'node:crypto';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { httpsFixture } from '../../../../test/kit/routes/https-fixture.ts';
import { until } from '../../../../test/kit/wait.ts';
import { x509Maker } from '../../../base/node/x509-maker.ts';
import { dayMs, defaultHttpsSettings } from '../../../model/route-certificate.ts';
import { root, sealedKey } from '../../../store/core/keys.ts';
import { edgeCertificates } from '../../../store/core/route-certificates.ts';

const unasked = () => Promise.reject(new Error('internal names need no ACME'));
const { scene, gaps, lead, state, skep, route, issued, pem, journal } = httpsFixture(() => ({
  addresses: unasked,
  knock: unasked,
  renewalWindow: unasked,
  checkProvider: unasked,
  order: unasked,
}));
const folder = mkdtempSync(join(tmpdir(), 'skep-https-'));
afterAll(() => rmSync(folder, { recursive: true }));

const days = (from: number, to: number) => ({
  notBefore: Date.now() + from * dayMs,
  notAfter: Date.now() + to * dayMs,
});
const authority = await x509Maker.authority('Shop CA', days(-400, 400));
const { key, request } = await x509Maker.request('shop');
const signed = async (hostNames: string[], validity = days(-1, 90)) =>
  (await x509Maker.issue(authority, request, { name: 'shop', addresses: [], hostNames }, validity))
    .certificate;
const leaf = await signed(['*.shop.test', 'Shop.test']);

function add(...contents: (string | Buffer)[]) {
  for (const [at, content] of contents.entries()) writeFileSync(join(folder, `${at}`), content);
  return scene.skep(['https', 'add', ...contents.map((_, at) => join(folder, `${at}`))]);
}

const isSignedByRoot = async (name: string) =>
  new X509Certificate(await pem(name)).verify(new X509Certificate((await skep('https root')).out).publicKey);

test('issues and renews a certificate for an internal name, and gives its key only to edge hosts', async () => {
  await route('wiki.internal');
  const first = await issued('wiki.internal');
  expect(await isSignedByRoot('wiki.internal')).toBe(true);
  expect((await skep('https ls')).out).toMatch(/wiki.internal +valid .* in 59d +internal/);
  await expect(pem('wiki.internal', 'inner')).rejects.toThrow('is not an edge host');
  expect(JSON.stringify(await scene.api.bbs.list(root, scene.api))).not.toContain('PRIVATE KEY');
  lead({ aheadMs: 61 * dayMs });
  await issued('wiki.internal', first);
});

test('reissues a certificate after its key is lost or the root is replaced', async () => {
  await route('wiki.internal');
  const first = await issued('wiki.internal');
  await scene.api.seed({ puts: [{ key: sealedKey('certificate', 'wiki.internal'), value: 'lost' }] });
  lead();
  const second = await issued('wiki.internal', first);
  await skep('https root --replace --yes');
  await issued('wiki.internal', second);
  expect(await isSignedByRoot('wiki.internal')).toBe(true);
});

test('edge hosts serve challenges only for names that use ACME', async () => {
  await add(key, authority.certificate, leaf);
  for (const host of ['www.shop.test', 'wiki.internal', 'site.pub.test']) await route(host);
  const settings = { ...defaultHttpsSettings, directory: 'https://ca.test/dir', acmeFor: ['test'] };
  const edge = { ...state().edge, https: { key: '', revision: 1, value: settings } };
  expect(edgeCertificates({ ...state(), edge }).acmeHosts).toEqual(['site.pub.test']);
});

test('a custom certificate serves its hostnames until it is deleted', async () => {
  expect((await add(key, authority.certificate, leaf)).err).toContain('No route currently uses');
  await expect(pem('shop.test')).rejects.toThrow('has no private key');
  expect(edgeCertificates(state()).certificates).toEqual([]);
  for (const host of ['www.shop.test', 'a.b.shop.test']) await route(host);
  await issued('a.b.shop.test');
  expect(await pem('www.shop.test')).toBe(leaf + authority.certificate + key);
  expect(edgeCertificates(state()).certificates).toMatchObject([
    { name: 'a.b.shop.test' },
    { name: 'www.shop.test', hosts: ['www.shop.test'] },
  ]);
  expect((await add(key, await signed(['shop.test']))).err).toContain('does not cover www.shop.test');
  expect((await skep('https renew shop.test')).err).toContain('custom certificate');
  expect((await skep('https rm shop.test')).err).toContain('HTTPS will fail for www.shop.test');
  await skep('https rm Shop.Test. --yes');
  await issued('www.shop.test');
  expect(await isSignedByRoot('www.shop.test')).toBe(true);
  expect((await scene.api.bbs.list(sealedKey('certificate', 'shop.test'), scene.api)).records).toEqual([]);
});

test('adding a wildcard certificate waits for every hostname that it serves', async () => {
  await route('www.shop.test');
  gaps.push({ certificate: 'www.shop.test', reason: 'the disk is full' });
  expect(await add(key, authority.certificate, leaf)).toMatchObject({
    code: 9,
    err: expect.stringContaining('edge host edge: the disk is full'),
  });
});

test('status and journal warn before a certificate expires', async () => {
  await add(key, await signed(['shop.test'], days(-300, 5.5)));
  await route('shop.test');
  const { problems, verdict, problemList, now } = await scene.api.client.call('status', {}, scene.api);
  expect(problems.join()).toContain('shop.test expires in 5d: Skep cannot renew');
  expect(verdict?.items).toContainEqual({ level: 'warn', text: 'certificate for shop.test expires in 5d' });
  const found = problemList?.find(({ code }) => code === 'certificate.unhealthy');
  expect(found).toMatchObject({ subject: 'shop.test', severity: 'warning' });
  expect((now - (found?.since ?? now)) / dayMs).toBeCloseTo(21 - 5.5, 1);
  expect(await until(() => journal('certificate.expiring')[0])).toContain('expires in 5d');
  lead({ aheadMs: 7 * dayMs });
  expect(await until(() => journal('certificate.expiring')[1])).toContain('expired 1d ago');
});

const windows = (text: string) => `\ufeff${text.replaceAll('\n', '\r\n')}`;
test.each([
  ['concatenated files with CRLF and BOM', [windows(leaf) + windows(key)]],
  ['UTF-16', [Buffer.from(windows(leaf), 'utf16le'), Buffer.from(windows(key), 'utf16le').swap16()]],
  ['DER', [new X509Certificate(leaf).raw, createPrivateKey(key).export({ type: 'sec1', format: 'der' })]],
  ['text pasted from an email', [`Grüße\n${(leaf.trim() + key).replaceAll('\n', ' \n\n  ')}`]],
])('add reads %s', async (_, contents) => {
  expect((await add(...contents)).err).toContain("The issuer's certificate is missing");
  await route('shop.test');
  expect(await pem('shop.test')).toBe(leaf + key);
});

const locked = createPrivateKey(key).export({
  type: 'pkcs8',
  format: 'pem',
  cipher: 'aes-128-cbc',
  passphrase: 'x',
});
test.each([
  ['the key does not match the certificate', [leaf, authority.key]],
  ['the key is protected by a passphrase', [leaf, locked]],
  ['no private key', [leaf]],
  ['contains a certificate request', [request, key]],
  ['is truncated', [leaf + authority.certificate.slice(0, 200), key]],
  ['is corrupt', [leaf.replace(/\n.{64}/, ''), key]],
  ['expired on', [await signed(['shop.test'], days(-9, -1)), key]],
  ['not valid before', [await signed(['shop.test'], days(1, 9)), key]],
  ['has no hostname', [authority.certificate, authority.key]],
  ['openssl pkcs12', [Buffer.from('3082040c020103308203c206092a864886f70d010701a08203b3', 'hex')]],
  ['openssl pkcs7', [Buffer.from('308201b006092a864886f70d010702a08201a1', 'hex')]],
])('add fails with "%s"', async (words, contents) => {
  expect((await add(...contents)).err).toContain(words);
  expect(state().edge.certificates.size).toBe(0);
});

test.each([
  ['--directory http://127.0.0.1/dir', 'starting with https://'],
  ['--email ann', 'email address'],
  ['--acme-for test', 'does not issue certificates for names under test'],
  ['--nat-address router', 'IPv4 or IPv6'],
])('set rejects %s', async (flags, words) => {
  expect((await skep(`https set ${flags}`)).err).toContain(words);
  expect(state().edge.https).toBeUndefined();
});

test('stores certificates in one write for routes added together', async () => {
  const hosts = ['a.test', 'b.test', 'c.test'];
  await route(...hosts);
  for (const host of hosts) await issued(host);
  expect(new Set([...state().edge.certificates.values()].map(({ revision }) => revision)).size).toBe(1);
  expect(journal('certificate.issued').length).toBe(3);
});
