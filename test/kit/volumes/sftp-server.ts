/** A real SFTP-only sshd on loopback, with its own authorized_keys file. */
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { type AddressInfo, createServer } from 'node:net';
import { tmpdir, userInfo } from 'node:os';
import { join } from 'node:path';
import { onTestFinished } from 'vitest';

async function freePort(): Promise<number> {
  const server = createServer();
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const { port } = server.address() as AddressInfo;
  await once(server.close(), 'close');
  return port;
}

export async function sftpServer() {
  const [folder, port] = [mkdtempSync(join(tmpdir(), 'skep-sftp-')), await freePort()];
  const at = (name: string): string => join(folder, name);
  execFileSync('ssh-keygen', ['-q', '-t', 'ed25519', '-N', '', '-f', at('host')]);
  const settings = [
    `ListenAddress 127.0.0.1:${port}`,
    `HostKey ${at('host')}`,
    `AuthorizedKeysFile ${at('authorized_keys')}`,
    'StrictModes no\nPasswordAuthentication no\nKbdInteractiveAuthentication no\nPidFile none',
    'KexAlgorithms curve25519-sha256\nSubsystem sftp internal-sftp\nForceCommand internal-sftp',
  ];
  writeFileSync(at('config'), `${settings.join('\n')}\n`);
  mkdirSync('/run/sshd', { recursive: true });
  const sshd = spawn('/usr/sbin/sshd', ['-D', '-e', '-f', at('config')], {
    stdio: ['ignore', 'ignore', 'pipe'],
  });
  const closed = once(sshd, 'exit');
  onTestFinished(async () => {
    sshd.kill();
    await closed;
    rmSync(folder, { recursive: true });
  });
  // sshd logs its first line once it is listening.
  await once(sshd.stderr, 'data');
  sshd.stderr.resume();
  return {
    folder,
    hostKeyFile: at('host.pub'),
    target: `sftp://${userInfo().username}@127.0.0.1:${port}/${at('all')}`,
    /** The target's path on this machine. */
    directory: at('all'),
    authorise: (line: string) => writeFileSync(at('authorized_keys'), `${line}\n`),
  };
}
