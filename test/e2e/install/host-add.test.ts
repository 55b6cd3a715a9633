/**
 * Tests `skep host add` with unusable hosts and a flaky connection, through a real sshd. Reliability rows 81 and 100
 * install whole clusters.
 */
import { randomBytes } from 'node:crypto';
import { existsSync, mkdirSync, readdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import { systemClock } from '../../../src/base/node/system-clock.ts';
import { install, upload } from '../../../src/cli/hosts/install.ts';
import { sha256Of } from '../../../src/cli/hosts/release-bytes.ts';
import type { Cli } from '../../../src/cli/session/cli.ts';
import { openRemote } from '../../../src/cli/ssh/ssh.ts';
import { run } from '../../kit/e2e-cluster.ts';
import { sshHosts } from '../../kit/install/ssh-hosts.ts';
import { skepProgram } from '../../kit/program.ts';
import { because, noRoot } from '../../kit/skips.ts';

const hosts = sshHosts();
afterAll(() => hosts.remove());

const [node, ...program] = skepProgram;
const add = (...words: string[]) =>
  run(node, [...program, 'host', 'add', '--new', ...words], { env: hosts.env, deadlineMs: 150_000 });

/** Hides these commands from the host's PATH. */
const without = (...commands: string[]): string =>
  `for at in /usr/bin /usr/sbin /usr/local/bin /usr/local/sbin; do
    mkdir -p /run/hide$at; for name in ${commands.join(' ')}; do mknod /run/hide$at/$name c 0 0; done
    mount -t overlay -o lowerdir=/run/hide$at:$at overlay $at
  done`;
const noDocker = ['docker', 'dockerd', 'podman'];

function memberOf(cluster: string, name: string): void {
  const root = hosts.add(name);
  for (const folder of ['var/lib/skep/pki', 'opt/skep']) mkdirSync(join(root, folder), { recursive: true });
  writeFileSync(join(root, 'var/lib/skep/pki/host.json'), JSON.stringify({ v: 1, clusterId: cluster }));
  symlinkSync('0.2.0-abc', join(root, 'opt/skep/current'));
}

describe.skipIf(because(noRoot)).concurrent('skep host add', () => {
  it('lists every unusable host with a hint, and changes nothing', async () => {
    const good = hosts.add('good');
    hosts.add('locked', { sshd: ['AuthorizedKeysFile none'] });
    hosts.add('changed', { knownKey: 'other' });
    hosts.add('unknown', { knownKey: 'none' });
    hosts.add('asking', { sshd: ['AuthorizedKeysFile none', 'PasswordAuthentication yes'] });
    memberOf('ours', 'member');
    memberOf('theirs', 'foreign');
    const { code, stderr } = await add(
      '--yes',
      'good',
      'locked',
      'changed',
      'unknown',
      'asking',
      'member',
      'foreign',
    );
    expect(stderr).toMatch(/^locked: the host rejected your SSH key\n {2}hint: .*ssh-add/m);
    expect(stderr).toMatch(
      /^changed: the SSH host key has changed\n {2}hint: .*ssh-keygen -f .* -R .changed/m,
    );
    expect(stderr).toMatch(/^unknown: unknown SSH host key\n {2}hint: .*ssh unknown true/m);
    expect(stderr).toMatch(/^asking: .* requires a password\n {2}hint: .*ssh-copy-id asking/m);
    expect(stderr).toMatch(/^foreign: the host already belongs to cluster theirs\n {2}hint: .*--purge/m);
    expect(stderr).toContain('5 hosts cannot be added, so nothing was changed');
    expect([code, readdirSync(good)]).toEqual([8, []]);
  });

  it('rejects a host with too little disk space, or where Docker cannot be installed', async () => {
    hosts.add('full', { before: `mount -t tmpfs -o size=50m tmpfs $root\n${without(...noDocker)}` });
    hosts.add('alien', { before: without(...noDocker, 'apt-get') });
    const { code, stderr } = await add('--yes', '--anyway', 'full', 'alien');
    expect(stderr).toMatch(/^full: .*\n.* has 50 MB free/m);
    expect(stderr).toMatch(
      /^alien: .*\n.*neither Docker nor Podman is responding, and apt-get is not available/m,
    );
    expect(code).toBe(4);
  });

  it('shows the plan of a mesh with a host behind NAT, and --plan changes nothing', async () => {
    const roots = [
      hosts.add('rented', { address: '10.8.1.1' }),
      hosts.add('office', { address: '10.7.1.1' }),
    ];
    const { code, stdout, stderr } = await add('--mesh', '--plan', '--anyway', '--yes', 'rented', 'office');
    expect(stdout, stderr).toMatch(/^ {2}office +office +cell +behind NAT /m);
    expect([code, roots.flatMap((root) => readdirSync(root))]).toEqual([0, []]);
  });

  it("probes ports and distinguishes an external firewall from the host's own", async () => {
    const drop = (table: string, hook: string, port: number): string =>
      `nft 'table ${table} t { chain c { type filter hook ${hook} priority 0; tcp dport ${port} drop; }; }'`;
    hosts.add('near', { address: '10.6.0.1', isOnSwitch: true });
    hosts.add('open', { address: '10.6.0.2', isOnSwitch: true });
    const fine = await add('--plan', 'near', 'open');
    expect(fine.stdout, fine.stderr).toMatch(/^Ports between 2 hosts: ok, .*7400\/tcp.*20000-32767\/udp/m);
    const front = drop('netdev', 'ingress device eth0', 7454);
    hosts.add('fenced', { address: '10.6.0.3', isOnSwitch: true, before: front });
    const root = hosts.add('shut', {
      address: '10.6.0.4',
      isOnSwitch: true,
      before: drop('inet', 'input', 7402),
    });
    hosts.add('far', { address: '10.6.0.5', isOnSwitch: true });
    const { code, stderr } = await add('--yes', 'far', 'fenced', 'shut');
    expect(stderr.split('\n').filter((line) => line.includes('cannot reach'))).toEqual([
      'far, shut cannot reach 7454/tcp on fenced (10.6.0.3): no packets arrive',
      'far, fenced cannot reach 7402/tcp on shut (10.6.0.4): packets arrive, but are blocked by a firewall on shut',
    ]);
    expect(stderr).toMatch(/^ {2}7454\/tcp +far, fenced, shut +cluster hosts/m);
    expect([code, readdirSync(root)]).toEqual([4, []]);
  });

  it('plans to install Docker where it is missing, and requires confirmation', async () => {
    const root = hosts.add('bare', { address: '10.9.1.7', before: without(...noDocker) });
    const { code, stdout, stderr } = await add('bare');
    expect(stdout, stderr).toMatch(/^ {2}bare +bare +server and cell +10\.9\.1\.7 +Skep [\d.]+, Docker$/m);
    expect(stderr).toContain('Set up 1 host? Cannot prompt');
    expect([code, readdirSync(root), hosts.connections('bare')]).toEqual([2, [], 1]);
  });

  it("plans to use another host's etcd for hosts with an old etcd or no apt", async () => {
    writeFileSync(join(hosts.folder, 'old-etcd'), '#!/bin/sh\necho etcd Version: 3.3.25', { mode: 0o755 });
    const docker = `mkdir /run/bin; printf '#!/bin/sh' >/run/bin/docker; chmod 755 /run/bin/docker`;
    const sshd = (path: string) => [`ForceCommand PATH=${path}:$PATH; eval "$SSH_ORIGINAL_COMMAND"`];
    hosts.add('jammy', {
      sshd: sshd('/run/bin'),
      // Its apt-get fails, so that the search for the newest etcd downloads nothing.
      before: `${docker}; cp ${hosts.folder}/old-etcd /run/bin/etcd; ln -s /bin/false /run/bin/apt-get`,
    });
    hosts.add('rocky', { sshd: sshd('/run/bin'), before: `${docker}\n${without('etcd', 'apt-get')}` });
    hosts.add('debian');
    const { code, stdout, stderr } = await add('--plan', '--anyway', 'jammy', 'rocky', 'debian');
    expect(stdout, stderr).toMatch(/^The release includes etcd 3\.[4-9]\.\d+ from debian\.$/m);
    expect(code).toBe(0);
  });

  it('resumes an upload and an installation after the connection drops', async () => {
    // Drop the first connection that reaches 300 kB.
    const cutOnce = `[ -e $root/cut ] || { mkfifo /run/line; exec 5<&0
      (dd bs=1 count=300000 <&5 2>/run/said; if grep -q '^300000+0' /run/said; then touch $root/cut; fi) >/run/line &
      exec </run/line; }`;
    const root = hosts.add('shaky', { before: `echo $$ >$root/sshd.pid\n${cutOnce}` });
    const signal = new AbortController().signal;
    const cli = {
      io: { env: hosts.env, clock: systemClock, newRequestId: () => 'r1' },
      flags: {},
      signal,
    } as unknown as Cli;
    // A stub install.sh that kills the connection watching it, then continues.
    const installer = `echo "$* $(cat)" >>${root}/ran; echo '==> 2/8 Container engine... '
      while [ ! -e ${root}/seen ]; do sleep 0.1; done
      kill -s KILL $(cat ${root}/sshd.pid); echo '    ufw is active. Other hosts need: a rule'; exit 0\n`;
    const bytes = Buffer.concat([Buffer.from(installer), randomBytes(1_000_000)]);
    const release = { bytes, sha256: sha256Of(bytes) };
    const steps: string[] = [];
    const tell = (step: string): void => {
      if (steps.at(-1) !== step) steps.push(step);
      if (step.includes('2/8')) writeFileSync(join(root, 'seen'), '');
    };
    const remote = await openRemote(cli, 'shaky');
    await upload(cli, remote, release, tell);
    const notes = await install(cli, remote, { release, words: ['both'], token: 'secret' }, tell);
    remote.close();
    const broke = 'connection lost; retrying';
    expect(steps).toEqual([
      'uploading the release',
      broke,
      'resuming the upload',
      'step 2/8 Container engine',
      broke,
    ]);
    expect(notes).toEqual(['ufw is active. Other hosts need: a rule']);
    expect(readFileSync(join(root, 'ran'), 'utf8')).toBe('both --allow-unsigned secret\n');
    expect(existsSync(join(root, `var/cache/skep-host-add/${release.sha256}.run`))).toBe(false);
  });
});
