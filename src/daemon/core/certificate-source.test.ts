import { expect, test } from 'vitest';
import { type CertificateSource, certificateSource, type FoundOnDisk } from './certificate-source.ts';

type Settings = Parameters<typeof certificateSource>[0];
type Case<T> = readonly [T, Partial<Settings>, Partial<FoundOnDisk>];

const settings: Settings = { insecure: false, etcdEndpoints: [], join: [] };
const empty: FoundOnDisk = {
  folder: '/data/pki',
  hasCertificates: false,
  isFounding: () => false,
  hasOpenStore: false,
};

test.each<Case<CertificateSource>>([
  ['none', { insecure: true }, {}],
  ['none', { insecure: true }, { hasOpenStore: true }],
  ['disk', {}, { hasCertificates: true }],
  ['disk', { join: ['a:7400'] }, { hasCertificates: true, isFounding: () => true }],
  ['store', { etcdEndpoints: ['https://e:2379'], join: ['a:7400'] }, {}],
  ['servers', { join: ['a:7400'] }, {}],
  ['itself', {}, {}],
  ['itself', {}, { isFounding: () => true }],
])('selects source %s for settings %j and disk state %j', (source, more, found) => {
  expect(certificateSource({ ...settings, ...more }, { ...empty, ...found })).toBe(source);
});

test.each<Case<string>>([
  ['found certificates in /data/pki', { insecure: true }, { hasCertificates: true }],
  ['a cluster that uses TLS', { insecure: true }, { isFounding: () => true }],
  ['was created without TLS', {}, { hasOpenStore: true }],
])('refuses to change between TLS and no TLS: %s', (why, more, found) => {
  expect(() => certificateSource({ ...settings, ...more }, { ...empty, ...found })).toThrow(why);
});
