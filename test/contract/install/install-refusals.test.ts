/** Tests which cloud host setups install.sh accepts or rejects, using stub commands. */
import { spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { checkout } from '../../kit/install/install.ts';
import { because, noRoot } from '../../kit/skips.ts';

let root: string;
beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), 'skep-refusals-'));
});
afterEach(() => rmSync(root, { recursive: true }));

function put(files: Record<string, string>): void {
  for (const [name, text] of Object.entries(files)) {
    mkdirSync(dirname(join(root, name)), { recursive: true });
    writeFileSync(join(root, name), text, { mode: 0o755 });
  }
}

function sh(...words: string[]) {
  const env = { PATH: `${root}/bin:${process.env['PATH']}`, SKEP_INSTALL_ROOT: root };
  return spawnSync('sh', words, { env, encoding: 'utf8' });
}

const installer = join(checkout, 'install.sh');
const docker = (info: string) => ({ 'bin/docker': `#!/bin/sh\n[ "$1" != info ] || echo '${info}'` });
const usual = docker('/var/lib/docker Ubuntu 24.04 LTS');
const enforcing = { ...usual, 'sys/fs/selinux/enforce': '1' };
const snap = docker('/var/snap/docker/common/var-lib-docker Ubuntu Core 22');
const check = (...words: string[]) => sh(installer, '--check', '--install-docker', ...words);

test.skipIf(because(noRoot)).each([
  ['a typical host', usual, [], undefined],
  ['SELinux in enforcing mode', enforcing, [], /SELinux is in enforcing mode.*\n.*--allow-selinux/],
  ["SELinux with the user's override", enforcing, ['--allow-selinux'], undefined],
  ['SELinux with a CLI-only install', enforcing, ['cli'], undefined],
  ['SELinux in permissive mode', { ...usual, 'sys/fs/selinux/enforce': '0' }, [], undefined],
  ['a snap', snap, [], /Docker is installed as a snap.*\n.*snap remove docker/],
  ['a snap with its data elsewhere', docker('/mnt/docker Ubuntu Core 24'), [], /as a snap/],
  ['a snap that is not on the PATH', { 'bin/docker': 'exit 1', 'snap/docker/current': '' }, [], /as a snap/],
  ['a snap on a host without a cell', snap, ['server'], undefined],
])('preflight check: %s', (_, files, words, refusal) => {
  put(files);
  const { status, stderr } = check(...words);
  expect(stderr).toMatch(refusal ?? /^$/);
  expect(status).toBe(refusal === undefined ? 0 : 4);
});

test.skipIf(because(noRoot))('enforcing SELinux and a Docker snap do not block an upgrade', () => {
  put({ ...enforcing, ...snap, 'etc/skep/agent.yaml': 'name: one\n', 'opt/skep/old/node': '' });
  symlinkSync('old', join(root, 'opt/skep/current'));
  expect(check()).toMatchObject({ status: 0, stderr: '' });
});

test.each([
  ['fd00::11', 0],
  ['2001:db8:0:0:0:0:0:A', 0],
  ['::1', 0],
  ['10.0.0.11', 0],
  ['fe80::1', 2],
  ['fd00::1::2', 2],
  ['fd00:11', 2],
  ['fd00:::1', 2],
  ['[fd00::11]', 2],
  ['fd000::1', 2],
  ['::', 2],
])('--advertise-addr %s exits with %i', (address, status) => {
  expect(sh(installer, '--advertise-addr', address, '--version').status).toBe(status);
});

test('avoids passing files to uutils sync, which would sync the whole host', () => {
  const sync = `#!/bin/sh\n[ "$1" = --version ] || exit 1; echo 'sync (uutils coreutils) 0.12.0'`;
  put({ 'bin/sync': sync, 'tree/a': 'text', hosts: '', 'names/web': '10.0.0.1 web\n' });
  const disk = (script: string) =>
    sh('-ec', `cd ${root}; . ${checkout}/packaging/install/disk.sh; ${script}`);
  const written = disk(
    'write_file tree/a ./b; add_line ./b more; move_tree tree ./moved; sync_folders moved',
  );
  expect(written).toMatchObject({ status: 0, stderr: '' });
  expect(readFileSync(join(root, 'b'), 'utf8')).toBe('textmore\n');
  expect(disk('sync_files /dev/null').stderr).toBe('sync /dev/null: Invalid argument\n');
  expect(sh(`${checkout}/packaging/etc-hosts.sh`, `${root}/hosts`, `${root}/names`).status).toBe(0);
});
