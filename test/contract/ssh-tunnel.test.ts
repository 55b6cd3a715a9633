/** Contexts that go through a real ssh and sshd, to a server with TLS on loopback. */
import { type StdioOptions, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { appendFileSync, chmodSync, globSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { type AddressInfo, createServer } from 'node:net';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { systemClock } from '../../src/base/node/system-clock.ts';
import { wsDial } from '../../src/base/node/ws-socket.ts';
import { type Context, contextText, parseContext } from '../../src/cli/core/context.ts';
import { rememberLogins } from '../../src/cli/hosts/logins.ts';
import { dropFromContext } from '../../src/cli/hosts/other-servers.ts';
import { saveAndTestContext } from '../../src/cli/hosts/save-context.ts';
import type { Cli } from '../../src/cli/session/cli.ts';
import { tlsOf } from '../../src/cli/session/contexts.ts';
import type { Remote } from '../../src/cli/ssh/ssh.ts';
import { tunnelOf } from '../../src/cli/ssh/tunnel.ts';
import { createClient } from '../../src/client/client.ts';
import { accessCluster, contextsIn } from '../kit/access-cluster.ts';
import { runCli } from '../kit/cli/cli-run.ts';
import { sshHosts } from '../kit/install/ssh-hosts.ts';
import { because, noRoot } from '../kit/skips.ts';

const { signal } = new AbortController();
const near = { hasOurNetwork: true };

async function laptop(...ssh: string[]) {
  const hosts = sshHosts();
  const env = { ...hosts.env, TMPDIR: hosts.folder };
  const endConnections = (): void => {
    for (const socket of globSync(`${hosts.folder}/skep-ssh-*/*`))
      spawnSync('ssh', ['-F', '/dev/null', '-S', socket, '-O', 'exit', 'any']);
  };
  onTestFinished(() => {
    endConnections();
    hosts.remove();
  });
  const { server, contexts, written, skep: run } = await accessCluster();
  await run(['user', 'add', 'ada', '--role', 'admin', '--file', '/ada.json'], true);
  contexts.set('ada', written.get('/ada.json') ?? '');
  const skep = (...words: string[]) => run(['--context', 'ada', ...words], false, env);
  if (ssh.length > 0) await skep('ctx', 'set', ...ssh.flatMap((login) => ['--ssh', login]));
  const context = (): Context => parseContext(contexts.get('ada') ?? '', 'ada');
  const change = (more: Partial<Context>) => contexts.set('ada', contextText({ ...context(), ...more }));
  const readFile = (path: string): string => readFileSync(path, 'utf8');
  const io = { env, clock: systemClock, dial: wsDial, contexts: contextsIn(contexts), readFile };
  const cli = { io, flags: {}, signal, note: () => undefined } as unknown as Cli;
  return { hosts, env, server, contexts, skep, context, change, cli, endConnections };
}

/** A jump host needs a port to connect to. */
async function sshdOnLoopback(script: string): Promise<number> {
  const listener = createServer({ pauseOnConnect: true }, (socket) => {
    const stdio = [socket, socket, 'ignore'] as StdioOptions;
    spawn('unshare', ['--mount', '--uts', 'sh', script], { stdio }).once('spawn', () => socket.destroy());
  });
  await once(listener.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void listener.close());
  return (listener.address() as AddressInfo).port;
}

/** Creates a long-lived client, like the terminal UI's. */
function clientOf({ io }: Cli, context: Context, mayAsk?: () => boolean) {
  const tunnel = tunnelOf(io, context, mayAsk && { mayAsk });
  onTestFinished(() => tunnel?.close());
  return createClient({
    servers: context.servers,
    tls: tlsOf(context),
    tunnel,
    dial: wsDial,
    clock: io.clock,
  });
}

describe.skipIf(because(noRoot))('a context over ssh', () => {
  const talkative = 'ForceCommand echo Welcome; eval "$SSH_ORIGINAL_COMMAND"';
  it.each([
    ['forwards', []],
    ['only forwards', ['ForceCommand false']],
    ['forbids forwarding', ['AllowTcpForwarding no', talkative]],
  ])('needs one login for ten commands, a renewal and streams, where sshd %s', async (_, sshd) => {
    const { hosts, skep, context, change, cli } = await laptop('gate');
    hosts.add('gate', { ...near, sshd });
    const { key } = context();
    change({ renewAt: 1 });
    for (let count = 0; count < 10; count++)
      expect(await skep('ps', '-o', 'json')).toEqual({ code: 0, out: '[]\n', err: '' });
    expect(context()).toMatchObject({ key: expect.not.stringContaining(key), ssh: ['gate'] });
    const client = clientOf(cli, context());
    for await (const message of client.watch({ kind: 'lrps' }, { signal })) {
      expect(message.type).toBe('snapshot');
      break;
    }
    expect(hosts.connections('gate')).toBe(1);
  });

  it('connects through a jump host and never bypasses ssh', async () => {
    const { hosts, skep } = await laptop('behind');
    hosts.add('gate', near);
    hosts.add('far', { ...near, sshd: ['DisableForwarding yes', 'ForceCommand false'] });
    const port = await sshdOnLoopback(`${hosts.folder}/gate.sh`);
    const behind = `HostName 127.0.0.1\nPort ${port}\nProxyJump gate\nHostKeyAlias gate\nUser root`;
    const keys = `IdentityFile ${hosts.folder}/user\nUserKnownHostsFile ${hosts.folder}/known_hosts`;
    appendFileSync(join(hosts.folder, 'config'), `Host behind\n${behind}\n${keys}\n`);
    expect(await skep('ps')).toMatchObject({ code: 0 });
    expect(hosts.connections('gate')).toBe(2);
    await skep('ctx', 'set', '--ssh', 'far');
    expect(await skep('ps')).toMatchObject({
      code: 7,
      err: expect.stringContaining('far cannot reach 127.0.0.1'),
    });
    await skep('ctx', 'set', '--no-ssh');
    expect(await skep('ps')).toMatchObject({ code: 0 });
  });

  it('skips a failed login, a host that cannot reach any server and a server that is down', async () => {
    const { hosts, skep, context, change } = await laptop('locked', 'cut', 'gate');
    hosts.add('locked', { sshd: ['AuthorizedKeysFile none'] });
    hosts.add('cut');
    hosts.add('gate', near);
    change({ servers: ['127.0.0.1:1', ...context().servers] });
    for (let count = 0; count < 2; count++) expect(await skep('ps')).toMatchObject({ code: 0 });
    expect(['locked', 'cut', 'gate'].map(hosts.connections)).toEqual([1, 1, 1]);
  });

  it('lets ssh prompt only on the first login, and does not retry a rejected one', async () => {
    const { hosts, env, contexts, skep, context, cli, endConnections } = await laptop('new');
    hosts.add('new', { ...near, knownKey: 'none', ssh: ['UserKnownHostsFile /dev/null'] });
    const asked = join(hosts.folder, 'askpass');
    writeFileSync(asked, `#!/bin/sh\nprintf . >>${asked}.count; echo yes\n`, { mode: 0o755 });
    Object.assign(env, { SSH_ASKPASS: asked, SSH_ASKPASS_REQUIRE: 'force' });
    expect(await skep('ps')).toMatchObject({ code: 7, err: expect.stringContaining('ssh new true') });

    const client = clientOf(cli, context(), () => true);
    const call = () => client.call('version', {}, { signal });
    await call();
    endConnections();
    await expect.poll(() => call().catch(String)).toContain('unknown SSH host key');
    const before = hosts.connections('new');
    await expect(call()).rejects.toMatchObject({ code: 'Unavailable' });
    expect([hosts.connections('new'), readFileSync(`${asked}.count`, 'utf8')]).toEqual([before, '.']);

    const typed = runCli(['ps'], { env, contexts: contextsIn(contexts, 'ada'), terminal: true });
    expect(await typed.code).toBe(0);
    expect(await call()).toMatchObject({ server: 'host-a' });
  });

  it('rejects an insecure socket directory, and shell or ssh option injection', async () => {
    const { hosts, skep, change } = await laptop('gate');
    hosts.add('gate', near);
    change({ servers: ["a';b:7400"] });
    expect(await skep('ps')).toMatchObject({
      code: 2,
      err: expect.stringContaining('invalid server address'),
    });
    mkdirSync(join(hosts.folder, 'skep-ssh-0'), { recursive: true });
    chmodSync(join(hosts.folder, 'skep-ssh-0'), 0o777);
    expect((await skep('ps')).err).toContain('is accessible to other users');
    change({ ssh: ['-oProxyCommand=true'] });
    expect((await skep('ps')).err).toContain('invalid SSH destination');
  });

  it("is saved by skep host add if port 7400 is closed, and drops a removed host's login", async () => {
    const { hosts, server, skep, context, change, cli } = await laptop();
    hosts.add('gate', near);
    rememberLogins(cli.io, server.clusterId, [
      ['host-a', 'gate'],
      ['host-b', 'other'],
    ]);
    const servers = [
      { server: 'host-a', apiAddress: server.listening.address, health: 'leader' },
      { server: 'host-b', apiAddress: '127.0.0.1:2', health: 'follower' },
    ];
    const check = () =>
      saveAndTestContext(cli, { name: 'ada', context: context() }, {} as Remote, {
        clusterId: server.clusterId,
        servers,
      });
    expect([await check(), context().ssh]).toEqual([undefined, undefined]);
    change({ servers: ['127.0.0.1:1'] });
    expect([await check(), context().ssh]).toEqual([undefined, ['gate', 'other']]);
    expect(await skep('ps')).toMatchObject({ code: 0 });
    const named = { ...cli, context: { name: 'ada', context: context() } };
    dropFromContext(named, servers as never, ['127.0.0.1:2']);
    expect(context().ssh).toEqual(['gate']);
  });
});
