/** install.sh after a power cut, and when the first agent of a host fails. The agent is a shell script. */

import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { completionScripts } from '../../../src/cli/completion/scripts.ts';
import { type Installation, installation } from '../../kit/install/install.ts';
import { type ShellReleases, shellReleases } from '../../kit/install/shell-release.ts';
import { because, noRoot } from '../../kit/skips.ts';

let folder: string;
let here: Installation;
let releases: ShellReleases;

const at = (path: string): string => join(here.root, path);
const text = (path: string): string => readFileSync(at(path), 'utf8');

function put(path: string, content: string): void {
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, content, { mode: 0o755 });
}

/** Shadows a real command with a stub on the PATH. */
const fake = (name: string, body: string): void => put(join(folder, 'bin', name), `#!/bin/sh\n${body}\n`);

/** The role `server` needs no container engine. */
async function install(file: string, code: number, ...flags: string[]): Promise<string> {
  const result = await here.install(['server', ...flags], file);
  expect(result.code, result.stdout + result.stderr).toBe(code);
  return result.stdout + result.stderr;
}

beforeEach(async () => {
  folder = mkdtempSync(join(tmpdir(), 'skep-repairs-'));
  here = await installation();
  here.env['PATH'] = `${folder}/bin:${here.env['PATH']}`;
  fake('docker', 'exit 1');
  releases = shellReleases(folder);
});

afterEach(async () => {
  await here.remove();
  rmSync(folder, { recursive: true });
});

describe.skipIf(because(noRoot))('install.sh', { timeout: 120_000 }, () => {
  const settings = 'etc/skep/agent.yaml';
  const state = ['choices', 'config.sum', 'made', 'releases', 'started'].map(
    (name) => `var/lib/skep-install/${name}`,
  );
  const written = [settings, 'usr/local/bin/skep', ...state];

  it('syncs each file before renaming it and its directory afterwards, never the whole system', async () => {
    for (const name of ['sync', 'mv'])
      fake(name, `echo ${name} "$@" >>${folder}/calls; exec /bin/${name} "$@"`);
    const said = await install(releases.make('0.1.1'), 0);
    const calls = readFileSync(join(folder, 'calls'), 'utf8');
    for (const path of written.filter((one) => !one.endsWith('made')).map(at))
      expect(calls).toContain(
        `sync ${path}.skep-new\nmv -fT ${path}.skep-new ${path}\nsync ${dirname(path)}\n`,
      );
    expect(calls).toMatch(/^sync .*\/\.staging\/skep\.mjs/m);
    expect(calls).not.toMatch(/^sync$/m);
    expect(calls.endsWith(`sync ${at('var/lib/skep-install')}\n`)).toBe(true);
    expect(said).not.toContain('--rollback');
  });

  it('repairs files damaged by a power cut and keeps the previous release for rollback', async () => {
    await install(releases.make('0.1.1'), 0, '--advertise-addr', '127.0.0.9');
    process.kill(here.agentPid(), 'SIGKILL');
    for (const path of written) writeFileSync(at(path), path.endsWith('made') ? '\0\0\0' : '');
    writeFileSync(at('var/lib/skep-install/undo'), '\0'.repeat(300));
    const said = await install(releases.make('0.1.2'), 0, '--advertise-addr', '127.0.0.9');
    expect(said).not.toMatch(/binary file|was edited/);
    expect(text(settings)).toMatch(/^address: 127\.0\.0\.9$/m);
    expect((await here.skep('--version')).stdout).toBe('0.1.2\n');
    expect(said).toContain('--rollback');
    expect(readdirSync(at('var/lib/skep/releases'))).toHaveLength(2);
  });

  it('remembers that a host from 0.4.0 has a cluster, through failed installations, until it is purged', async () => {
    const record = 'var/lib/skep-install/cluster-id';
    await install(releases.make('0.4.0'), 0);
    put(at('var/lib/skep/cluster.json'), '{"clusterId":"skep-old"}\n');
    await install(releases.make('0.5.0'), 0);
    expect(text(record)).toBe('skep-old\n');

    expect(await here.install(['--uninstall', '--yes'])).toMatchObject({ code: 0 });
    rmSync(at('var/lib/skep'), { recursive: true });
    const mountsLate = `echo data >${at('var/lib/skep/late')}; exit 1`;
    await install(releases.make('0.5.1', mountsLate), 9);
    expect([text(record), text('var/lib/skep/late')]).toEqual(['skep-old\n', 'data\n']);

    expect(await here.install(['--uninstall', '--purge', '--yes'])).toMatchObject({ code: 0 });
    expect(() => text(record)).toThrow('ENOENT');
  });

  it('rollback removes the bridge rules only for a release that does not support them', async () => {
    const calls = join(folder, 'calls');
    for (const version of ['0.1.1', '0.1.2', '0.1.3']) await install(releases.make(version), 0);
    const all = 'var/lib/skep/releases';
    const oldest = readdirSync(at(all)).find((name) => name.startsWith('0.1.1'));
    put(at(`${all}/${oldest}/packaging/network.sh`), '#!/bin/sh\n');
    mkdirSync(at('var/lib/skep/network'), { recursive: true });
    fake('nft', `echo "$@" >>${calls}`);
    const rollBack = async (): Promise<string> => {
      put(calls, '');
      expect(await here.install(['--rollback'])).toMatchObject({ code: 0 });
      return readFileSync(calls, 'utf8');
    };
    expect(await rollBack()).not.toContain('delete');
    expect(await rollBack()).toContain('delete table bridge skep');
  });

  it('a failed upgrade removes the bridge rules if the restored release does not support them', async () => {
    const calls = join(folder, 'calls');
    await install(releases.make('0.1.1'), 0);
    mkdirSync(at('var/lib/skep/network'), { recursive: true });
    fake('nft', `echo "$@" >>${calls}`);
    const failedUpgrade = async (): Promise<string> => {
      put(calls, '');
      const result = await here.install(['server'], releases.make('0.1.2', 'exit 1'));
      expect(result.stdout + result.stderr).toMatch(/Rolled back: 0\.1\.1\S* is active/);
      return readFileSync(calls, 'utf8');
    };
    expect(await failedUpgrade()).not.toContain('delete');
    put(at('opt/skep/current/packaging/network.sh'), '#!/bin/sh\n');
    expect(await failedUpgrade()).toContain('delete table bridge skep\ndelete table inet skep-frames\n');
  });

  it('requires --force to roll back to a release that cannot read all records', async () => {
    for (const version of ['0.5.0', '0.6.0', '0.6.1']) await install(releases.make(version), 0);
    put(at('newer'), 'echo Routes: a.test/admin');
    expect(await here.install(['--rollback'])).toMatchObject({ code: 0 });
    const refused = await here.install(['--rollback', '--yes']);
    expect(refused.code).toBe(4);
    expect(refused.stdout + refused.stderr).toMatch(/Routes: a\.test\/admin.*--force/s);
    expect((await here.skep('--version')).stdout).toBe('0.6.0\n');
    const forced = await here.install(['--rollback', '--force']);
    expect(forced).toMatchObject({ code: 0, stdout: expect.stringContaining('Routes: a.test/admin') });
  });

  it('refuses to roll back across a release', async () => {
    for (const version of ['0.4.0', '0.6.0']) await install(releases.make(version), 0);
    const { stdout, stderr } = await here.install(['--rollback', '--yes']);
    expect(stdout + stderr).toContain('a rollback cannot skip a release');
    expect((await here.skep('--version')).stdout).toBe('0.6.0\n');
  });

  it('rolls back with a warning if the record check fails', async () => {
    for (const version of ['0.5.0', '0.6.0']) await install(releases.make(version), 0);
    put(at('newer'), 'exit 7');
    const result = await here.install(['--rollback']);
    expect(result).toMatchObject({ code: 0, stdout: expect.stringContaining('could not check') });
  });

  it('does not mistake a server warning for an incompatible record', async () => {
    for (const version of ['0.5.0', '0.6.0']) await install(releases.make(version), 0);
    put(at('newer'), 'echo this answer may be old >&2');
    expect(await here.install(['--rollback'])).toMatchObject({ code: 0 });
  });

  it.each(['node', 'packaging/network.sh'])(
    'unpacks the release again when its %s is empty',
    async (name) => {
      const file = releases.make('0.1.1');
      await install(file, 0);
      process.kill(here.agentPid(), 'SIGKILL');
      const path = `opt/skep/current/${name}`;
      rmSync(at(path));
      put(at(path), '');
      await install(file, 0);
      expect(text(path)).not.toBe('');
    },
  );

  it('does not suggest revoking a certificate if the host name is unknown', async () => {
    const file = releases.make('0.1.1');
    put(at('var/lib/skep/volumes/s1/set.json'), '{}');
    const { code, stdout } = await here.install(['--uninstall', '--purge', '--yes'], file);
    expect([code, stdout]).toEqual([0, expect.stringContaining('except for the volumes')]);
    expect(stdout).not.toContain('cert revoke');
  });

  it('ignores a partially written line in the undo journal', async () => {
    put(at('var/lib/skep/volumes/s1/set.json'), '{}');
    const half = `remove\t${at('var/lib/skep')}`;
    put(at('var/lib/skep-install/undo'), `${half}\0\0\0\n${half}`);
    await install(releases.make('0.1.1', 'exit 1'), 9);
    expect(text('var/lib/skep/volumes/s1/set.json')).toBe('{}');
  });

  const joins = (): void =>
    put(at(settings), `name: h3\njoin: ['127.0.0.1:1']\nsocket: ${at('run/skep/skep.sock')}\n`);
  const writes = (file: string): string =>
    `mkdir -p "$root/var/lib/skep/${dirname(file)}"; echo key >>"$root/var/lib/skep/${file}"`;

  /** Speeds up the clock and makes requests to the agent time out. */
  function beSlow(until: string): void {
    const count = join(folder, 'seconds');
    put(count, '0');
    fake('date', `[ ! -e ${at(until)} ] || echo $(($(cat ${count}) + 50)) >${count}; cat ${count}`);
    fake('timeout', 'exit 124');
  }

  it('keeps a host that joined but timed out, explains why and resumes without a token', async () => {
    joins();
    beSlow('var/lib/skep/pki/host.json');
    const said = await install(releases.make('0.1.1', writes('pki/host.json')), 9);
    expect(said).toContain('within 90 s: the agent did not respond to "skep status" within 15 s');
    expect(said).toContain(
      'Nothing was rolled back, because h3 has joined the cluster.\n  Its agent will keep retrying.',
    );
    expect(said).toMatch(/skep server rm .*\n +skep cert revoke h3/);
    expect(text('var/lib/skep/pki/host.json')).toBe('key\n');
    for (const name of ['date', 'timeout']) rmSync(join(folder, 'bin', name));
    expect(await install(at('opt/skep/current/install.sh'), 0)).not.toContain('interrupted');
  });

  it('reports why etcd failed to start, from the agent log', async () => {
    joins();
    beSlow('var/lib/skep/pki/host.json');
    const down = { level: 50, reason: 'no server answers at "a"', hint: 'open port 7402', msg: 'etcd.down' };
    const agent = `for _ in 1 2 3; do echo '${JSON.stringify(down)}'; done; ${writes('pki/host.json')}`;
    const said = await install(releases.make('0.1.1', agent), 9);
    expect(said).toContain('failed: etcd did not start within 90 s: no server answers at "a"\n');
    expect(said).toContain('What to do: open port 7402');
    expect(said).not.toContain('etcd.down');
  });

  it('keeps only the keys after a join times out, so the token can be reused', async () => {
    joins();
    beSlow('var/lib/skep/pki/joining.json');
    expect(await install(releases.make('0.1.1', writes('pki/joining.json')), 9)).toContain('Rolled back');
    expect(readdirSync(at('var/lib/skep'), { recursive: true })).toEqual(['pki', 'pki/joining.json']);
    expect(here.processes()).toEqual([]);
  });

  it('stops the DNS servers and removes the network rules when rolling back a failed install', async () => {
    const network = at('var/lib/skep/network');
    // The real tools would change this machine's firewall rules.
    for (const name of ['nft', 'ip', 'iptables']) fake(name, `echo ${name} "$@" >>${folder}/calls; exit 1`);
    const agent = [
      `mkdir -p ${network}/dns; mkfifo ${network}/pipe`,
      `echo 198.19.0.0/16 198.19.0.1 198.19.0.2 >${network}/range`,
      `sh -c 'read -r line <${network}/pipe' dnsmasq ${network}/dns/1.conf &`,
      'until grep -q dnsmasq /proc/$!/cmdline; do sleep 0.1; done; exit 1',
    ];
    await install(releases.make('0.1.1', agent.join('\n')), 9);
    const calls = readFileSync(join(folder, 'calls'), 'utf8');
    expect(calls).toContain('nft delete table ip skep\n');
    expect(calls).toContain('ip address del 198.19.0.1/32 dev lo\n');
    expect([here.processes(), existsSync(at('var'))]).toEqual([[], false]);
  });
});

it.skipIf(because(noRoot))(
  'installs, replaces and removes its completion and manual page, and no other file',
  async () => {
    const [page, script] = [
      'usr/local/share/man/man1/skep.1',
      `usr/local/share/${completionScripts.bash.file}`,
    ];
    put(at(script), 'mine\n');
    expect(await install(releases.make('1.0.0'), 0)).toContain(
      'was not installed by Skep, so it was not overwritten',
    );
    const file = releases.make('1.0.1');
    await install(file, 0);
    expect([text(page), readdirSync(dirname(at(page)))]).toEqual([
      expect.stringContaining('1.0.1'),
      ['skep.1'],
    ]);
    for (const { file: name } of Object.values(completionScripts))
      expect(text(`usr/local/share/${name}`)).not.toBe('');
    expect(await here.install(['--uninstall', '--purge', '--yes'], file)).toMatchObject({ code: 0 });
    expect([readdirSync(at('usr/local/share')), text(script)]).toEqual([['bash-completion'], 'mine\n']);
  },
  300_000,
);
