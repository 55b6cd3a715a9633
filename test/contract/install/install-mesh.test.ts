/** What install.sh refuses about a mesh before it changes anything. Each run has a network of its own. */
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
  const script = 'ip link set lo up; ip route add 10.20.0.0/14 dev lo; exec sh "$@"';
  const command = ['--net', 'sh', '-c', script, 'sh', installer, 'server', '--check', ...words.split(' ')];
  return spawnSync('unshare', command, {
    env: { ...process.env, SKEP_INSTALL_ROOT: root },
    encoding: 'utf8',
  });
}

rootTest.each([
  ['--mesh --endpoint 203.0.113.5', 0, ''],
  ['--mesh --endpoint [2001:db8::5]:7403 --mesh-range 10.24.0.0/16', 0, ''],
  ['--mesh', 4, 'needs an endpoint'],
  ['--endpoint 203.0.113.5', 4, 'add --mesh'],
  ['--mesh --endpoint example.com', 2, 'needs an IP address'],
  ['--mesh --advertise-addr 10.0.0.1', 2, 'use --endpoint'],
  ['--mesh --endpoint 203.0.113.5 --mesh-range 10.0.0.0/30', 2, 'from /8 to /24'],
  ['--mesh --endpoint 203.0.113.5 --mesh-range 10.21.0.0/16', 4, 'already has the route 10.20.0.0/14'],
  ['--mesh --endpoint 203.0.113.5 --mesh-range 10.0.0.0/8', 4, 'already has the route 10.20.0.0/14'],
])('%s ends with %i', (words, status, said) => {
  expect(check(words)).toMatchObject({ status, stderr: expect.stringContaining(said) });
});

rootTest('a running cluster cannot get a mesh, and is told how to move', () => {
  mkdirSync(join(root, 'var/lib/skep/pki'), { recursive: true });
  writeFileSync(join(root, 'var/lib/skep/pki/host.json'), '{}');
  const { status, stderr } = check('--mesh --endpoint 203.0.113.5');
  expect(status).toBe(4);
  expect(stderr).toMatch(/cannot get one later\n.*found a new cluster/);
});
