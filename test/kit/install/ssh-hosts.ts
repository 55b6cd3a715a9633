/**
 * Hosts behind a real sshd that listens on no port. For each connection, ssh starts sshd as its proxy command, in
 * separate network and mount namespaces. Each host has its own root directory for install.sh.
 */
import { type ChildProcess, execFileSync, spawn } from 'node:child_process';
import {
  appendFileSync,
  chmodSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

export interface SshHostOptions {
  readonly address?: string;
  /** Share this machine's network, including loopback. */
  readonly hasOurNetwork?: boolean;
  /** Connect to a switch shared by all hosts that set this. */
  readonly isOnSwitch?: boolean;
  /** Extra sshd config lines, which override the defaults. */
  readonly sshd?: readonly string[];
  /** Extra ssh config lines for this host, which override the defaults. */
  readonly ssh?: readonly string[];
  /** The host's entry in known_hosts. */
  readonly knownKey?: 'right' | 'other' | 'none';
  /** Shell commands before sshd starts. `$root` is the host's directory. Their mounts last for one connection. */
  readonly before?: string;
}

export interface SshHosts {
  readonly folder: string;
  /** An environment in which `ssh` reads only the config of these hosts. */
  readonly env: Readonly<Record<string, string>>;
  /** Returns the directory that install.sh treats as `/`. */
  add(name: string, options?: SshHostOptions): string;
  /** Returns the number of connections a host has received. */
  connections(name: string): number;
  remove(): void;
}

export function sshHosts(): SshHosts {
  const folder = mkdtempSync(join(tmpdir(), 'skep-ssh-'));
  chmodSync(folder, 0o755);
  const at = (name: string): string => join(folder, name);
  const publicKey = (name: string): string => readFileSync(at(`${name}.pub`), 'utf8');
  for (const key of ['user', 'host', 'other'])
    execFileSync('ssh-keygen', ['-q', '-t', 'ed25519', '-N', '', '-f', at(key)]);
  mkdirSync(at('bin'));
  writeFileSync(at('bin/ssh'), `#!/bin/sh\nexec /usr/bin/ssh -F ${at('config')} "$@"\n`, { mode: 0o755 });
  let count = 0;
  let hub: ChildProcess | undefined;
  /**
   * Returns a script that attaches a host to the switch for one connection. The switch lasts until its stdin closes.
   */
  function plug(): string {
    const bridge = `ip link add br0 up type bridge && touch ${at('switch')} && exec cat`;
    hub ??= spawn('unshare', ['--net', 'sh', '-c', bridge], { stdio: ['pipe', 'ignore', 'ignore'] });
    return `timeout 20 sh -c 'until [ -e ${at('switch')} ]; do sleep 0.05; done'
      ip link set far netns ${hub.pid} name p$$; nsenter -t ${hub.pid} --net ip link set p$$ master br0 up`;
  }
  return {
    folder,
    env: { PATH: `${at('bin')}:${process.env['PATH']}`, HOME: folder, XDG_CONFIG_HOME: at('.config') },
    add(
      name,
      {
        address = `10.9.0.${++count}`,
        sshd = [],
        ssh = [],
        knownKey = 'right',
        before = '',
        hasOurNetwork = false,
        isOnSwitch = false,
      } = {},
    ) {
      const root = at(`${name}.root`);
      mkdirSync(root);
      const server = [
        ...sshd,
        `HostKey ${at('host')}`,
        `AuthorizedKeysFile ${at('user.pub')}`,
        'StrictModes no\nPermitRootLogin yes\nPasswordAuthentication no\nKbdInteractiveAuthentication no',
        'KexAlgorithms curve25519-sha256',
        `SetEnv SKEP_INSTALL_ROOT=${root} HOME=${root}`,
      ];
      writeFileSync(at(`${name}.sshd`), `${server.join('\n')}\n`);
      const network = [
        `ip link add eth0 type veth peer name far; ip addr add ${address}/24 dev eth0; ip link set eth0 up`,
        `ip link set lo up; ${isOnSwitch ? plug() : 'ip link set far up'}`,
      ];
      const start = [
        `set -e; root=${root}; hostname ${name}; mount -t tmpfs -o mode=755 tmpfs /run; mkdir /run/sshd`,
        ...(hasOurNetwork ? [] : network),
        `printf . >>${at(`${name}.connections`)}`,
        before,
        `exec /usr/sbin/sshd -i -E /dev/null -f ${at(`${name}.sshd`)}`,
      ];
      writeFileSync(at(`${name}.sh`), `${start.join('\n')}\n`);
      const client = [
        `Host ${name}`,
        ...ssh,
        `ProxyCommand unshare ${hasOurNetwork ? '' : '--net '}--mount --uts sh ${at(`${name}.sh`)}`,
        `User root\nIdentityFile ${at('user')}\nIdentitiesOnly yes\nUserKnownHostsFile ${at('known_hosts')}`,
      ];
      appendFileSync(at('config'), `${client.join('\n')}\n`);
      if (knownKey !== 'none')
        appendFileSync(at('known_hosts'), `${name} ${publicKey(knownKey === 'right' ? 'host' : 'other')}`);
      return root;
    },
    connections: (name) => readFileSync(at(`${name}.connections`)).length,
    remove() {
      hub?.kill();
      rmSync(folder, { recursive: true, force: true });
    },
  };
}
