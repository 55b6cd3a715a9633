/** `skep https import` with files as Traefik writes them. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { httpsFixture } from '../../../../test/kit/routes/https-fixture.ts';
import { until } from '../../../../test/kit/wait.ts';
import { clusterLimits } from '../../../api/status/cluster-limits.ts';
import { x509Maker } from '../../../base/node/x509-maker.ts';
import { dayMs, letsEncrypt } from '../../../model/route-certificate.ts';
import { encode } from '../../../store/core/codec.ts';
import { root, routeCertificateKey } from '../../../store/core/keys.ts';

const days = (from: number, to: number) => ({
  notBefore: Date.now() + from * dayMs,
  notAfter: Date.now() + to * dayMs,
});
const real = await x509Maker.authority('R11', days(-400, 400));
const staging = await x509Maker.authority('(STAGING) Wannabe Watercress R11', days(-400, 400));
const { key, request } = await x509Maker.request('shop');
const signed = async (hostNames: string[], validity = days(-10, 80), by = real) =>
  (await x509Maker.issue(by, request, { name: 'shop', addresses: [], hostNames }, validity)).certificate +
  by.certificate;

const { scene, lead, state, record, skep, route, issued, pem } = httpsFixture(() => ({
  addresses: () => Promise.resolve(['192.0.2.1']),
  renewalWindow: async () => undefined,
  checkProvider: async () => undefined,
  knock: () => Promise.reject(new Error('the name leads to Traefik')),
  order: async ({ host }) => ({ key, certificate: await signed([host], days(0, 180)) }),
}));
const folder = mkdtempSync(join(tmpdir(), 'skep-import-'));
afterAll(() => rmSync(folder, { recursive: true }));

const leaf = await signed(['skep.org', 'www.skep.org']);
const entry = (certificate: string, own = key) => ({
  domain: { main: 'skep.org', sans: ['www.skep.org'] },
  certificate: btoa(certificate),
  key: btoa(own),
  Store: 'default',
});
const fileOf = (...entries: unknown[]) =>
  JSON.stringify({ dns: { Account: null, Certificates: null }, le: { Certificates: entries } }, null, 2);

async function importing(content: string | Buffer, ...flags: string[]) {
  writeFileSync(join(folder, 'acme.json'), content);
  const said = await scene.skep(['https', 'import', join(folder, 'acme.json'), ...flags]);
  for (const secret of [btoa(key).slice(40, 48), key.slice(40, 48)])
    expect(said.out + said.err).not.toContain(secret);
  return said;
}

const old = { Main: 'skep.org', SANs: null };
const windows = `\ufeff${fileOf(entry(leaf)).replaceAll('\n', '\r\n')}`;
test.each([
  ['versions 2 and 3', fileOf(entry(leaf))],
  [
    'version 1.7',
    JSON.stringify({ Certificates: [{ Domain: old, Certificate: btoa(leaf), Key: btoa(key) }] }),
  ],
  [
    'version 1.5',
    JSON.stringify({
      DomainsCertificate: {
        Certs: [{ Domains: old, Certificate: { PrivateKey: btoa(key), Certificate: btoa(leaf) } }],
      },
    }),
  ],
  ['CRLF and a byte-order mark', windows],
  ['UTF-16', Buffer.from(windows, 'utf16le')],
])('imports %s before the routes exist', async (_, content) => {
  expect((await importing(content)).err).toContain('Imported skep.org, www.skep.org: valid until');
  expect((await skep('https ls')).out).toMatch(/www.skep.org +unused .* imported/);
  await route('www.skep.org');
  expect(await pem('www.skep.org')).toBe(leaf + key);
  expect((await skep('https ls')).out).toMatch(/www.skep.org +valid .* in 49d +imported/);
  expect(JSON.stringify(await scene.api.bbs.list(root, scene.api))).not.toContain('PRIVATE KEY');
});

test('an imported wildcard serves matching routes, which are renewed individually through ACME', async () => {
  const wildcard = await signed(['*.skep.org']);
  await route('a.skep.org');
  await until(() => record('a.skep.org')?.attempt);
  await importing(fileOf(entry(wildcard)));
  await route('b.skep.org');
  const first = await issued('a.skep.org');
  await issued('b.skep.org');
  expect([await pem('a.skep.org'), await pem('b.skep.org')]).toEqual([wildcard + key, wildcard + key]);
  lead({ aheadMs: 60 * dayMs });
  await issued('a.skep.org', first);
  expect(record('a.skep.org')?.held).toMatchObject({ source: letsEncrypt, hosts: ['a.skep.org'] });
  expect(record('*.skep.org')?.held?.fingerprint).toBe(first);
  lead({ aheadMs: 81 * dayMs });
  await until(() => record('*.skep.org') === undefined);
});

test('keeps newer and custom certificates regardless of resolver order', async () => {
  const newer = await signed(['www.skep.org'], days(-1, 89));
  const file = { a: { Certificates: [entry(leaf), entry(newer)] }, b: { Certificates: [entry(leaf)] } };
  expect((await importing(JSON.stringify(file))).err).toContain('Skipped skep.org, www.skep.org');
  await route('www.skep.org');
  expect(await pem('www.skep.org')).toBe(newer + key);
  const body = { key, certificate: await signed(['skep.org'], days(-1, 5)) };
  await scene.api.client.call('addRouteCertificate', { body }, scene.api);
  expect(JSON.parse((await importing(fileOf(entry(leaf)), '-o', 'json')).out).rows).toMatchObject([
    { imported: [], kept: ['skep.org', 'www.skep.org'] },
  ]);
  expect(record('skep.org')?.held?.source).toBe('own');
});

test.each([
  ['it is a staging certificate', entry(await signed(['skep.org'], days(-1, 89), staging))],
  ['the certificate expired on', entry(await signed(['skep.org'], days(-91, -1)))],
  ['the key does not match', entry(leaf, staging.key)],
  ['the key is corrupt', entry(leaf, key.slice(0, 90))],
  ['the certificate is corrupt', { ...entry(leaf), certificate: null }],
])('skips and reports an unusable certificate: %s', async (words, bad) => {
  const { err } = await importing(fileOf(bad));
  expect(err).toContain(`Skipped skep.org (le): ${words}`);
  expect(err).toContain('no usable certificates');
  await importing(fileOf(bad, entry(await signed(['good.org']))));
  expect([...state().edge.certificates.keys()]).toEqual(['good.org']);
});

test.each([
  ['is empty', '\n'],
  ['is truncated', fileOf(entry(leaf)).slice(0, -90)],
  ['is not valid JSON', key.slice(40)],
  ['no Traefik certificates', fileOf()],
  ['no Traefik certificates', 'null'],
])('rejects an invalid file with "%s"', async (words, content) => {
  expect((await importing(content)).err).toContain(words);
  expect(state().edge.certificates.size).toBe(0);
});

test('allows replacing but not adding certificates at the limit', async () => {
  const add = async (host: string, imported = false) => {
    const body = { certificate: await signed([host]), key, imported };
    return await scene.api.client.call('addRouteCertificate', { body }, scene.api);
  };
  await add('skep.org');
  const { held } = scene.api.replica.state.edge.certificates.get('skep.org')?.value ?? {};
  const records = Array.from({ length: clusterLimits.certificate.max }, (_, at) => {
    const name = `h${at}.org`;
    const value = encode('routeCertificate', { v: 1, name, held: held && { ...held, hosts: [name] } });
    return [routeCertificateKey(name), value];
  });
  await scene.seed({ raw: Object.fromEntries(records) });
  for (const imported of [false, true])
    await expect(add('more.org', imported)).rejects.toThrow('limit of 10000');
  expect(await add('skep.org')).toMatchObject({ name: 'skep.org' });
});
