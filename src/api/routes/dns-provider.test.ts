import { expect, test } from 'vitest';
import { legoComplaint, providerProblem } from './dns-provider.ts';

const provider = (name: string, variables: Record<string, string>) => ({
  name,
  variables: Object.entries(variables).map(([variable, value]) => ({ name: variable, value })),
  waits: true,
});

test.each([
  'HETZNER_API_KEY_FILE',
  'AWS_SHARED_CREDENTIALS_FILE',
  'AWS_PROFILE',
  'TRANSIP_PRIVATE_KEY_PATH',
  'HYPERONE_PASSPORT_LOCATION',
  'AKAMAI_EDGERC',
  'INFOBLOX_CA_CERTIFICATE',
  'GOOGLE_APPLICATION_CREDENTIALS',
  'LD_PRELOAD',
  'PATH',
  'HOME',
  'https_proxy',
  'LEGO_CA_CERTIFICATES',
  'GODEBUG',
])('rejects the variable %s', (name) => {
  expect(providerProblem(provider('hetzner', { [name]: 'x' }))).toMatch(
    new RegExp(`^${name} (configures|would make)`),
  );
});

test('exec and manual are refused, and a real provider is not', () => {
  const problems = ['exec', 'manual', 'godaddy'].map((name) =>
    providerProblem(provider(name, { GODADDY_API_KEY: 'x' })),
  );
  expect(problems).toEqual([
    expect.stringContaining('dnsCommand'),
    expect.stringContaining('cannot renew'),
    undefined,
  ]);
});

test.each([
  ['the token p w/"x+ is wrong', 'the token (hidden) is wrong'],
  ['body t=p+w%2F%22x%2B', 'body t=(hidden)'],
  ['{"t":"p w/\\"x+"}', '{"t":"(hidden)"}'],
  ['Get "https://dns.test/set?t=p%20w": refused', 'Get "https://dns.test/set?(hidden)": refused'],
  ['header Basic YW5uOnAgdw==', 'header (hidden)'],
  ['no answer after 60 s', 'no answer after 60 s'],
])('redacts tokens in a lego error: %s', (said, shown) => {
  const output = `2026/01/02 03:04:05 [INFO] trying\n2026/01/02 03:04:06 Could not obtain certificates:\n\terror: one or more domains had a problem:\n${said}\n`;
  const given = provider('duckdns', { DUCKDNS_TOKEN: 'p w/"x+', DUCKDNS_TTL: '60' });
  expect(legoComplaint(output, given, 1)).toBe(`lego failed with provider duckdns: ${shown}`);
});

test.each([
  'time limit exceeded: last error: read udp 10.0.0.2:4711->10.0.0.1:53: read: connection refused',
  'rfc2136: could not find the start of authority for _acme-challenge.a.test.: NXDOMAIN',
  'cloudflare: could not find zone for domain "a.test": unexpected response code SERVFAIL',
])('suggests acme.nameServers for a DNS server error: %s', (said) => {
  const complaint = legoComplaint(`2026/01/02 03:04:06 ${said}\n`, provider('duckdns', {}), 1);
  expect(complaint).toContain(said);
  expect(complaint).toMatch(/acme\.nameServers in agent\.yaml$/);
});

test('explains how to get a provider that the lego build lacks', () => {
  const output = '2026/01/02 03:04:05 unrecognized DNS provider: cloudflare\n';
  expect(legoComplaint(output, provider('cloudflare', { CF_DNS_API_TOKEN: 'secret' }), 1)).toMatch(
    /does not include the cloudflare provider.*\/usr\/local\/bin$/,
  );
});
