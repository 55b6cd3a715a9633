/** Tests install.sh's mesh preflight checks and firewall advice. */
import { spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { because, noRoot } from '../../kit/skips.ts';

const installer = fileURLToPath(new URL('../../../install.sh', import.meta.url));
const rootTest = test.skipIf(because(noRoot));

let root: string;
beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), 'skep-install-mesh-'));
});
afterEach(() => rmSync(root, { recursive: true }));

function check(words: string): { readonly status: number | null; readonly stderr: string } {
  const script =
    'ip link set lo up; ip route add 10.20.0.0/14 dev lo; ip route add unreachable 10.9.0.0/16 metric 7403; exec sh "$@"';
  const command = ['--net', 'sh', '-c', script, 'sh', installer, 'server', '--check', ...words.split(' ')];
  return spawnSync('unshare', command, {
    env: { ...process.env, SKEP_INSTALL_ROOT: root },
    encoding: 'utf8',
  });
}

rootTest.each([
  ['--mesh --endpoint 203.0.113.5', 0, ''],
  ['--mesh --endpoint [2001:db8::5]:7403 --mesh-range 10.24.0.0/16', 0, ''],
  ['--mesh', 4, 'requires an endpoint'],
  ['--endpoint 203.0.113.5', 4, 'add --mesh'],
  ['--mesh --endpoint example.com', 2, 'requires an IP address'],
  ['--mesh --endpoint 127.0.0.1', 2, 'that other hosts can reach'],
  ['--mesh --advertise-addr 10.0.0.1', 2, 'use --endpoint'],
  ['--mesh --endpoint 203.0.113.5 --mesh-range 10.0.0.0/30', 2, 'from /8 to /24'],
  ['--mesh --endpoint 203.0.113.5 --mesh-range 10.21.0.0/16', 4, 'existing route 10.20.0.0/14'],
  ['--mesh --endpoint 203.0.113.5 --mesh-range 10.0.0.0/8', 4, 'existing route 10.20.0.0/14'],
])('%s exits with %i', (words, status, said) => {
  expect(check(words)).toMatchObject({ status, stderr: expect.stringContaining(said) });
});

rootTest('refuses to add a mesh to a running cluster, and explains how to migrate', () => {
  mkdirSync(join(root, 'var/lib/skep/pki'), { recursive: true });
  writeFileSync(join(root, 'var/lib/skep/pki/host.json'), '{}');
  const { status, stderr } = check('--mesh --endpoint 203.0.113.5');
  expect(status).toBe(4);
  expect(stderr).toMatch(/cannot be added later\n.*create a new cluster/);
});

rootTest.each([
  ['10.9.0.9', 4],
  ['203.0.113.5:7403', 0],
])('changing the endpoint of a host in mesh 10.9.0.0/16 to %s exits with %i', (endpoint, expected) => {
  mkdirSync(join(root, 'var/lib/skep/pki'), { recursive: true });
  for (const file of ['host', 'mesh']) writeFileSync(join(root, `var/lib/skep/pki/${file}.json`), '{}');
  const { status, stderr } = check(`--mesh --endpoint ${endpoint}`);
  expect([status, stderr.includes('inside the mesh')]).toEqual([expected, expected === 4]);
});

const firewalls = {
  ufw: 'ufw() { echo "Status: active"; }; have() { [ "$1" = ufw ]; }',
  firewalld: 'have() { [ "$1" = firewall-cmd ]; }',
  nft: 'nft() { echo "hook input priority 0; policy drop;"; }; have() { [ "$1" = nft ]; }',
  none: 'have() { false; }',
};
const [plain, open, behindNat] = ['ADDRESS=10.0.0.1', 'MESH=1 ENDPOINT=203.0.113.5', 'MESH=1'];
const [nftRule, firewalld] = ['nft add rule inet filter input', 'firewall-cmd --permanent'];

test.each([
  ['ufw', plain, '', 'ufw allow 7400:7402/tcp'],
  ['ufw', open, '', 'ufw allow 7403/udp && ufw allow 7400/tcp'],
  ['ufw', '', 'mesh:\n  endpoint: 203.0.113.5\n  port: 51820\n', 'ufw allow 51820/udp && ufw allow 7400/tcp'],
  ['ufw', behindNat, '', undefined],
  ['ufw', '', '', undefined],
  ['firewalld', plain, '', `${firewalld} --add-port=7400-7402/tcp && firewall-cmd --reload`],
  ['firewalld', behindNat, '', `${firewalld} --zone=trusted --add-interface=skepwg && firewall-cmd --reload`],
  ['nft', plain, '', `${nftRule} tcp dport 7400-7402 accept`],
  [
    'nft',
    open,
    '',
    `${nftRule} udp dport 7403 accept && ${nftRule} tcp dport 7400 accept && ${nftRule} iifname skepwg accept`,
  ],
  ['none', open, '', undefined],
] as const)('%s, with %j and the settings %j, needs: %s', (firewall, choices, settings, commands) => {
  writeFileSync(join(root, 'agent.yaml'), settings);
  writeFileSync(join(root, 'firewall-cmd'), '#!/bin/sh\n', { mode: 0o755 });
  const script = `PATH=$PWD:$PATH CONFIG=agent.yaml PORT_BASE=7400 ROLE=both ADDRESS= MESH= ENDPOINT= UNIT= STATE= RUN= FIREWALL= DRY_RUN= ${choices}
    for part in agent check choices firewall mesh; do . "$0/$part.sh"; done
    ${firewalls[firewall]}; note() { echo "$1"; }; firewall_note`;
  const parts = join(installer, '../packaging/install');
  const { status, stdout, stderr } = spawnSync('sh', ['-euc', script, parts], {
    cwd: root,
    encoding: 'utf8',
  });
  expect([status, stderr, /Other hosts need: (.*)/.exec(stdout)?.[1]]).toEqual([0, '', commands]);
});
