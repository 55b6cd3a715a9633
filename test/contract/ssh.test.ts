/** Tests the remote script runner with real ssh, sshd and sudo. */
import { execFileSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { PassThrough, Readable, Writable } from 'node:stream';
import { afterAll, describe, expect, it } from 'vitest';
import { systemClock } from '../../src/base/node/system-clock.ts';
import { loginsOf, rememberLogins } from '../../src/cli/hosts/logins.ts';
import type { Cli } from '../../src/cli/session/cli.ts';
import { openRemote as open, openLocal, type Remote } from '../../src/cli/ssh/ssh.ts';
import type { Io } from '../../src/cli/terminal/io.ts';
import { TestInput } from '../kit/cli/cli-run.ts';
import { sshHosts } from '../kit/install/ssh-hosts.ts';
import { because, noRoot } from '../kit/skips.ts';

const hosts = sshHosts();
const opened: Remote[] = [];
afterAll(() => {
  for (const remote of opened) remote.close();
  hosts.remove();
});

async function openRemote(cli: Cli, destination: string): Promise<Remote> {
  const remote = await open(cli, destination);
  opened.push(remote);
  return remote;
}

/** Creates a CLI, which has a terminal if `typed` is given. */
function cliOf(typed?: string, env: Record<string, string> = {}): Cli {
  const stdin = new TestInput(typed !== undefined);
  stdin.type(typed);
  const io = {
    env: { ...hosts.env, ...env },
    clock: systemClock,
    stdin,
    stderr: { write: () => true },
    readFile: (path: string) => readFileSync(path, 'utf8'),
  } as unknown as Io;
  return { io, flags: { input: true }, signal: new AbortController().signal } as Cli;
}

/** A host whose user `ann` has the password `sesame`, and this rule in sudoers. */
function withAnn(name: string, rule: string, more: Parameters<typeof hosts.add>[1] = {}): void {
  const hash = execFileSync('openssl', ['passwd', '-6', 'sesame'], { encoding: 'utf8' }).trim();
  const files = {
    passwd: `${readFileSync('/etc/passwd', 'utf8')}ann:x:54321:54321::/:/bin/sh\n`,
    shadow: `root:*:20000::::::\nann:${hash}:20000::::::\n`,
    sudoers: `Defaults !fqdn, !lecture\n${rule}\n`,
  };
  for (const [file, text] of Object.entries(files))
    writeFileSync(join(hosts.folder, `${name}.${file}`), text, { mode: file === 'passwd' ? 0o644 : 0o440 });
  const before = Object.keys(files).map(
    (file) => `mount --bind ${hosts.folder}/${name}.${file} /etc/${file}`,
  );
  hosts.add(name, { ...more, ssh: ['User ann'], before: [...before, more.before].join('\n') });
}

/** Kills a script's sshd after its first output arrives, which shows that the script has started. */
function breakConnection(remote: Remote): Promise<unknown> {
  const input = new PassThrough();
  const output = new Writable({ write: (_chunk, _encoding, done) => done(void input.end()) });
  return remote.run('printf x; cat >/dev/null; kill -s KILL $PPID', { input, output });
}

describe.skipIf(because(noRoot))('running scripts over SSH', () => {
  it('runs a script verbatim and streams bytes both ways, despite a login banner', async () => {
    const sshd = ['ForceCommand echo Welcome; eval "$SSH_ORIGINAL_COMMAND"'];
    hosts.add('plain', { sshd, ssh: ['RequestTTY force', 'RemoteCommand tmux'] });
    const remote = await openRemote(cliOf(), 'plain');
    const ran = await remote.run(`printf '%s\\n' "it's $(uname -n)!"\necho oh >&2; exit 3`);
    expect(ran).toEqual({ code: 3, stdout: "it's plain!\n", stderr: 'oh\n' });
    const bytes = randomBytes(300_000);
    const got: Buffer[] = [];
    const output = new Writable({ write: (chunk: Buffer, _, done) => done(void got.push(chunk)) });
    await remote.must('cat', { input: Readable.from([bytes]), output });
    expect(Buffer.concat(got).equals(bytes)).toBe(true);
    await expect(remote.must('echo no room >&2; false')).rejects.toThrow('no room');
    await expect(breakConnection(remote)).rejects.toMatchObject({ kind: 'broken' });
    await expect(remote.run('cat >/dev/null; sleep 5', { deadlineMs: 1 })).rejects.toMatchObject({
      code: 'Timeout',
    });
  });

  it('shares one connection between scripts and reconnects once after it breaks', async () => {
    hosts.add('limited');
    const remote = await openRemote(cliOf(), 'limited');
    const some = () => Promise.all(['a', 'b', 'c'].map((word) => remote.must(`printf ${word}`)));
    expect([await some(), await some()].join()).toBe('a,b,c,a,b,c');
    expect(hosts.connections('limited')).toBe(1);
    await expect(breakConnection(remote)).rejects.toMatchObject({ kind: 'broken' });
    expect([await some(), await some()].join()).toBe('a,b,c,a,b,c');
    expect(hosts.connections('limited')).toBe(2);
  });

  it("reuses the user's existing shared connection and leaves it open", async () => {
    hosts.add('shared', { ssh: [`ControlPath ${hosts.folder}/shared.socket`] });
    const ssh = (...words: string[]) =>
      execFileSync('ssh', [...words, 'shared'], { env: hosts.env, stdio: 'ignore' });
    ssh('-fNM');
    const remote = await openRemote(cliOf(), 'shared');
    remote.close();
    ssh('-O', 'exit');
    expect(hosts.connections('shared')).toBe(1);
  });

  it('handles a sudo that uses different prompts and reads ahead', async () => {
    const sudo = `#!/bin/sh
      [ "$1" != -n ] || { echo 'sudo: interactive authentication is required' >&2; exit 1; }
      printf '[sudo: %s] Password: ' "$4" >&2; sleep 0.2
      [ "$(dd bs=8k count=1 status=none | head -n 1)" = sesame ] && shift 4 && exec "$@"`;
    writeFileSync(join(hosts.folder, 'other-sudo'), sudo, { mode: 0o755 });
    withAnn('other', '', { before: `mount --bind ${hosts.folder}/other-sudo /usr/bin/sudo` });
    const remote = await openRemote(cliOf('sesame\r'), 'other');
    expect(await remote.run('cat', { input: 'secret' })).toEqual({ code: 0, stdout: 'secret', stderr: '' });
    expect(hosts.connections('other')).toBe(1);
  });

  it('becomes root with sudo, prompting for the password on a terminal', async () => {
    withAnn('free', 'ann ALL=(ALL) NOPASSWD: ALL');
    withAnn('asks', 'ann ALL=(ALL) ALL');
    for (const remote of [await openRemote(cliOf(), 'free'), await openRemote(cliOf('sesame\r'), 'asks')])
      expect(await remote.must('id -un; cat', { input: 'secret' })).toBe('root\nsecret');
    await expect(openRemote(cliOf(), 'asks')).rejects.toThrow('sudo requires a password');
  });

  it('prompts again after a wrong sudo password', async () => {
    withAnn('again', 'ann ALL=(ALL) ALL');
    const cli = cliOf('wrong\r');
    const write = (text: string): boolean => {
      if (text.startsWith('Sorry, try again')) (cli.io.stdin as unknown as TestInput).type('sesame\r');
      return true;
    };
    const remote = await openRemote({ ...cli, io: { ...cli.io, stderr: { write } } as Io }, 'again');
    expect(await remote.must('id -un')).toBe('root\n');
  });

  it('lets ssh ask for a password at a terminal, once for all scripts', async () => {
    const sshd = ['PasswordAuthentication yes', 'AuthorizedKeysFile none'];
    withAnn('typed', 'ann ALL=(ALL) NOPASSWD: ALL', { sshd });
    const asked = join(hosts.folder, 'askpass');
    writeFileSync(asked, `#!/bin/sh\necho >>${asked}.count; echo sesame\n`, { mode: 0o755 });
    const remote = await openRemote(cliOf('', { SSH_ASKPASS: asked, SSH_ASKPASS_REQUIRE: 'force' }), 'typed');
    expect(await remote.must('id -un')).toBe('root\n');
    expect(readFileSync(`${asked}.count`, 'utf8')).toBe('\n');
  });

  it.each(['-oProxyCommand=true', 'a b', 'root@-x', 'a;b', 'a:22', ''])('rejects the host %j', (host) =>
    expect(openRemote(cliOf(), host)).rejects.toMatchObject({ code: 'InvalidRequest' }),
  );

  it('runs the same scripts on this machine', async () => {
    expect(await (await openLocal(cliOf())).must('cat', { input: 'here' })).toBe('here');
  });
});

it('remembers logins for each cluster', () => {
  const { io } = cliOf();
  rememberLogins(io, 'one', [['a', 'root@a']]);
  rememberLogins(io, 'one', [['b', 'ann@b']]);
  expect(Object.fromEntries(loginsOf(io, 'one'))).toEqual({ a: 'root@a', b: 'ann@b' });
  expect(loginsOf(io, 'two').size).toBe(0);
});
