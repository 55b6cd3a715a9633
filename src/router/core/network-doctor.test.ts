import { expect, test } from 'vitest';
import { bindingChecks, letsServicesPass, type NetworkProbe, networkChecks } from './network-doctor.ts';

const well: NetworkProbe = {
  range: '198.19.0.0/16',
  missing: { found: [] },
  foreignRoutes: { found: [] },
  hasRules: { found: true },
  hasRouting: { found: true },
  silentNames: { found: [] },
  dropping: { found: [] },
  sourceCheck: { found: { isOn: true, minds: true } },
  hasDockerRules: { found: true },
};
const admin = { family: 'inet', table: 'admin', name: 'input' };

test.each<[string, Partial<NetworkProbe>, string, string]>([
  [
    'missing programs',
    { missing: { found: ['nft', 'dnsmasq'] } },
    'network.programs',
    'nftables dnsmasq-base',
  ],
  [
    'a conflicting route',
    { foreignRoutes: { found: ['198.18.0.0/15 dev tun0'] } },
    'network.range',
    'serviceRange=',
  ],
  ['missing firewall rules', { hasRules: { found: false } }, 'network.rules', 'restart skep-rules'],
  ['missing routing rules', { hasRouting: { found: false } }, 'network.rules', 'restart skep-rules'],
  [
    'two unresponsive name servers',
    { silentNames: { found: ['198.19.0.1', '198.19.0.2'] } },
    'network.resolvers',
    'restart skep-dns@1',
  ],
  [
    'a firewall that drops packets',
    { dropping: { found: [{ ...admin, rules: 'tcp dport 22 accept' }] } },
    'network.firewall',
    'insert rule inet admin input',
  ],
  [
    'reverse path filtering',
    { sourceCheck: { found: { isOn: true, minds: false } } },
    'network.source-check',
    'src_valid_mark=1',
  ],
  ['missing Docker rules', { hasDockerRules: { found: false } }, 'network.docker', 'restart docker'],
])('%s: reports one finding with a fix', (_what, change, id, remedy) => {
  const found = networkChecks({ ...well, ...change }, true).filter(({ verdict }) => verdict !== 'ok');
  expect(found).toEqual([{ id, verdict: 'bad', value: expect.any(String), remedy: expect.any(String) }]);
  expect(found[0]?.remedy).toContain(remedy);
});

test('warns about one unresponsive name server, and marks failed probes as unknown', () => {
  const probe = { ...well, silentNames: { found: ['198.19.0.2'] }, hasRules: { missing: 'nft says: no' } };
  const found = networkChecks(probe, true).filter(({ verdict }) => verdict !== 'ok');
  expect(found.map(({ id, verdict }) => [id, verdict])).toEqual([
    ['network.rules', 'unknown'],
    ['network.resolvers', 'warn'],
  ]);
});

test('warns with the nft error and a fix if the kernel cannot bind container addresses', () => {
  expect(bindingChecks(undefined)).toEqual([]);
  expect(bindingChecks('nft says: Operation not supported')).toEqual([
    {
      id: 'network.binding',
      verdict: 'warn',
      value: expect.stringMatching(
        /NET_RAW capability is dropped by default: nft says: Operation not supported$/,
      ),
      remedy: expect.stringContaining('CONFIG_NF_TABLES_BRIDGE'),
    },
  ]);
});

test('checks only the prerequisites while service networking is off', () => {
  const probe = { ...well, hasRules: { found: false }, missing: { found: ['nft'] } };
  expect(networkChecks(probe, false).map(({ id, verdict }) => [id, verdict])).toEqual([
    ['network.programs', 'bad'],
    ['network.range', 'ok'],
  ]);
});

test.each([
  ['ip daddr 198.19.0.0/30 accept', true],
  ['ip daddr { 10.0.0.0/8, 198.19.0.0/16 } accept', true],
  ['ct mark & 0x00001000 == 0x00001000 accept', true],
  ['ip daddr 198.19.0.0/30 drop', false],
  ['ip saddr 10.1.2.3 tcp dport 22 accept', false],
  ['', false],
])('the rule "%s" lets services pass: %s', (rule, passes) => {
  expect(letsServicesPass(`chain input {\n\t${rule}\n}`, well.range)).toBe(passes);
});
