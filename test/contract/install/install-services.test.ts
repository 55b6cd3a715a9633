/** Tests what install.sh installs and removes for service networking. */
import { type ChildProcess, execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import {
  copyFileSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';

const packaging = fileURLToPath(new URL('../../../packaging', import.meta.url));
const all = 'nft dnsmasq conntrack ip iptables apt-get';

let folder: string;
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'skep-install-services-'));
  mkdirSync(join(folder, 'systemd'));
  writeFileSync(join(folder, 'agent.yaml'), 'address: 10.0.0.1\n');
});
afterEach(() => rmSync(folder, { recursive: true }));

/** Runs a function from the installer fragment, with stubs that print each change. */
function run(what: string, settings: Readonly<Record<string, string>> = {}): string[] {
  const variables = {
    ADDRESS: '',
    COMMANDS: all,
    CONFIG: join(folder, 'agent.yaml'),
    CURRENT: '/opt/skep/current',
    DAEMONS: 'haproxy keepalived',
    ENGINE: '',
    DRY_RUN: '',
    HERE: folder,
    INIT: 'none',
    KIT: join(packaging, '..'),
    ROLE: 'both',
    ROOT: folder,
    UNIT: join(folder, 'systemd/skep.service'),
    WORK: folder,
    ...settings,
  };
  const script = `
    have() { case " $COMMANDS $DAEMONS " in *" $1 "*) ;; *) return 1 ;; esac; }
    runs_containers() { [ "$ROLE" != server ]; }
    data_folder() { echo "$ROOT"; }
    setting() { sed -n "s/^$1: //p" "$CONFIG"; }
    note() { echo "note: $1"; }
    change() { echo "change: $1"; [ -z "\${DRY_RUN:-}" ]; }
    apt_try() { echo "apt-get: $*"; [ -z "\${OFFLINE:-}" ] && DAEMONS="$DAEMONS $*"; }
    made() { touch "$WORK/made-$2"; }
    was_made() { [ -e "$WORK/made-$2" ]; }
    forget() { rm "$WORK/made-$2"; }
    undo_by() { echo "undo: $*"; }
    put_file() { cp "$1" "$2"; }
    same_file() { cmp -s "$1" "$2"; }
    reload_units() { :; }
    quietly() { "$@" >"$WORK/step.log" 2>&1; }
    systemctl() { echo "systemctl $*" >>"$WORK/systemctl"; [ "$1" != is-enabled ]; }
    end_process() { kill "$1"; }
    cluster_id() { :; }
    has_mesh() { false; }
    is_server() { [ "$ROLE" != cell ]; }
    . '${packaging}/install/services.sh'
    ${what}`;
  const env = { PATH: process.env['PATH'], ...variables };
  return execFileSync('sh', ['-euc', script], { env, encoding: 'utf8' }).split('\n').filter(Boolean);
}

describe('networking packages', () => {
  const installs = (names: string): string[] => [
    `change: apt-get install ${names}`,
    `apt-get: package ${names}`,
  ];

  it.each<[string, Readonly<Record<string, string>>, string[]]>([
    ['are already installed', {}, []],
    [
      'are installed if missing',
      { COMMANDS: 'ip conntrack apt-get' },
      [...installs('nftables dnsmasq-base iptables'), 'note: installed nftables dnsmasq-base iptables'],
    ],
    [
      'are only listed in a dry run',
      { COMMANDS: 'apt-get', DRY_RUN: '1' },
      ['change: apt-get install nftables dnsmasq-base conntrack iproute2 iptables'],
    ],
    [
      'do not block installation on an offline host',
      { COMMANDS: 'nft ip conntrack iptables apt-get', OFFLINE: '1' },
      [
        ...installs('dnsmasq-base'),
        'note: service networking will not work on this host until you install dnsmasq-base',
      ],
    ],
    [
      'do not block installation without apt-get',
      { COMMANDS: 'ip conntrack iptables dnsmasq' },
      [
        'change: apt-get install nftables',
        'note: service networking will not work on this host until you install nftables',
        'note: a firewall reload can lift a fence on this host until you install iproute-tc',
      ],
    ],
    ['are skipped on a loopback-only host', { COMMANDS: '', ADDRESS: '127.0.0.1' }, []],
    ['are skipped on a host without containers', { COMMANDS: '', ROLE: 'server' }, []],
    ['are skipped with Podman', { COMMANDS: '', ENGINE: 'podman' }, []],
  ])('%s', (_, settings, expected) => {
    expect(run('service_packages', settings)).toEqual(expected);
  });

  it('disables the units of newly installed packages and leaves an existing HAProxy alone', () => {
    const said = run('service_packages; cat "$WORK/systemctl"', { DAEMONS: 'haproxy', INIT: 'systemd' });
    expect(said).toEqual([
      ...installs('keepalived'),
      'note: installed keepalived',
      'systemctl disable --now keepalived.service',
    ]);
  });

  it.each([
    ['HA-Proxy version 1.8.27', '1.8.27'],
    ['HAProxy version 2.4.24-0ubuntu0.22.04.2 2025/04/10', '2.4.24'],
    ['HAProxy version 2.6.12-1+deb12u1 2023/12/16', undefined],
    ['HAProxy version 3.0.11', undefined],
  ])('checks the HAProxy version: %s', (version, old) => {
    const said = run(`haproxy() { echo '${version}'; }; service_packages`);
    expect(said).toEqual(
      old ? [expect.stringContaining(`found HAProxy ${old}, but Skep requires 2.6 or later`)] : [],
    );
  });

  it("are skipped if the host's settings disable services", () => {
    writeFileSync(join(folder, 'agent.yaml'), 'address: 10.0.0.1\ncell:\n  services: false # by hand\n');
    expect(run('service_packages', { COMMANDS: '' })).toEqual([]);
  });
});

describe('volume packages', () => {
  it.each([
    [{ COMMANDS: 'ssh apt-get', DRY_RUN: '1' }, ['change: apt-get install rsync restic']],
    [{ COMMANDS: 'rsync restic ssh' }, []],
    [{ COMMANDS: '', ROLE: 'server' }, []],
  ])('installs what is needed with %o', (settings, expected) => {
    expect(run('volume_packages', settings)).toEqual(expected);
  });

  it.each([
    ['0.9.6', true],
    ['0.12.1', true],
    ['0.14.0', false],
    ['1.0.0', false],
  ])('checks the restic version: %s', (version, isOld) => {
    const said = run(`restic() { echo 'restic ${version} compiled with go'; }; volume_packages`, {
      COMMANDS: 'rsync restic ssh',
    });
    expect(said).toEqual(
      isOld ? [expect.stringContaining(`found restic ${version}, but Skep requires 0.14`)] : [],
    );
  });
});

describe('GitOps packages', () => {
  it.each([
    [
      { COMMANDS: 'ssh update-ca-certificates apt-get', DRY_RUN: '1', ROLE: 'server' },
      ['change: apt-get install git'],
    ],
    [{ COMMANDS: 'git ssh update-ca-certificates' }, []],
  ])('installs what is needed with %o', (settings, expected) => {
    expect(run('git_packages', settings)).toEqual(expected);
  });
});

describe('installing BusyBox for steps', () => {
  it.each([
    [{ COMMANDS: 'apt-get', DRY_RUN: '1' }, ['change: apt-get install busybox-static']],
    [{ COMMANDS: 'busybox apt-get', DRY_RUN: '1' }, []],
  ])('installs what is needed with %o', (settings, expected) => {
    expect(run('static_busybox() { :; }; action_packages', settings)).toEqual(expected);
  });

  const dynamic = `static_busybox() { false; }; apt_download() { [ -z "\${OFFLINE:-}" ]; }; made() { :; }
    was_made() { :; }; forget() { :; }; mkdir -p "$WORK/tools" "$ROOT/usr/local/bin"; PATH=$WORK/tools:$PATH
    echo 'mkdir -p $3/bin; echo static >$3/bin/busybox' >"$WORK/tools/dpkg-deb"; chmod +x "$WORK/tools/dpkg-deb"`;

  it("adds a static busybox beside Debian's own and removes it on uninstall", () => {
    const path = join(folder, 'usr/local/bin/busybox.static');
    const said = run(`${dynamic}; action_packages; cat ${path}; remove_busybox; ls "$ROOT/usr/local/bin"`, {
      COMMANDS: 'busybox apt-get',
    });
    expect(said.slice(1)).toEqual([`note: installed ${path}`, 'static', `change: remove ${path}`]);
  });

  it('warns about the missing package on an offline host', () => {
    const said = run(`${dynamic}; action_packages`, { COMMANDS: 'busybox apt-get', OFFLINE: '1' });
    expect(said.at(-1)).toMatch('callbacks will not work on this host until you install busybox-static');
  });
});

describe('networking systemd units', () => {
  it('are written once and registered for rollback', () => {
    const said = run('service_units', { INIT: 'systemd' });
    const named = (name: string): string => join(folder, 'systemd', name);
    expect(said).toContain(`change: write ${named('skep-dns@.service')}`);
    expect(said).toContain('undo: disable skep-dns@2.service');
    expect(run(`cat "$DNS_UNIT" "$RULES_UNIT" "$PROXY_UNIT"`).join('\n')).not.toMatch(/@[A-Z]+@/);
    expect(run('service_units', { INIT: 'systemd' }).filter((line) => line.includes('write'))).toEqual([]);
  });
});

it.each(['skep', 'skep-proxy', 'skep-address'])('%s.service has a CPU weight of at least 1000', (name) => {
  expect(readFileSync(join(packaging, `${name}.service`), 'utf8')).toMatch(/^CPUWeight=\d{4}$/m);
});

it("completes an upgrade once the older release's install.sh has exited", () => {
  mkdirSync(join(folder, 'packaging'));
  mkdirSync(join(folder, 'bin'));
  copyFileSync(join(packaging, 'complete.sh'), join(folder, 'packaging/complete.sh'));
  writeFileSync(join(folder, 'bin/sleep'), '#!/bin/sh\n', { mode: 0o755 });
  const said = join(folder, 'said');
  // The first two attempts find another installer running.
  writeFileSync(join(folder, 'install.sh'), `echo "$*" >>${said}; [ "$(wc -l <${said})" = 3 ] || exit 3\n`);
  const env = { PATH: `${join(folder, 'bin')}:${process.env['PATH']}` };
  execFileSync('sh', [join(folder, 'packaging/complete.sh')], { env });
  expect(readFileSync(said, 'utf8')).toBe('--quiet --yes\n'.repeat(3));
});

describe('uninstall', () => {
  let server: ChildProcess | undefined;
  afterEach(() => server?.kill('SIGKILL'));

  it("stops the agent's DNS servers and removes its rules and files", async () => {
    mkdirSync(join(folder, 'network/dns'), { recursive: true });
    mkdirSync(join(folder, 'packaging'));
    writeFileSync(join(folder, 'packaging/network.sh'), 'echo "$*" >"$WORK/removed"\n');
    writeFileSync(join(folder, 'network/range'), '198.19.0.0/16 198.19.0.1 198.19.0.2\n');
    const conf = join(folder, 'network/dns/1.conf');
    server = spawn('sh', ['-c', 'read -r line', 'dnsmasq', conf], { stdio: ['pipe', 'ignore', 'ignore'] });
    await once(server, 'spawn');
    const ended = once(server, 'exit');
    expect(run('remove_services', { DRY_RUN: '1' })).toHaveLength(1);
    expect(existsSync(conf.replace('/1.conf', ''))).toBe(true);
    run('remove_services');
    expect(await ended).toEqual([null, 'SIGTERM']);
    expect(existsSync(join(folder, 'network'))).toBe(false);
    expect(execFileSync('cat', [join(folder, 'removed')], { encoding: 'utf8' })).toBe(
      `${join(folder, 'network')} remove\n`,
    );
  });

  it("stops the agent's HAProxy and removes its keys", async () => {
    mkdirSync(join(folder, 'proxy/certificates'), { recursive: true });
    const socket = join(folder, 'proxy/master.sock,mode,600');
    server = spawn('sh', ['-c', 'read -r line', 'haproxy', socket], { stdio: ['pipe', 'ignore', 'ignore'] });
    await once(server, 'spawn');
    const ended = once(server, 'exit');
    run('remove_services');
    expect(await ended).toEqual([null, 'SIGTERM']);
    expect(existsSync(join(folder, 'proxy'))).toBe(false);
  });

  it('finds nothing to do on a host that never had services', () => {
    expect(run('remove_services')).toEqual([]);
  });
});

it('syncs service names into /etc/hosts and preserves all other lines', () => {
  const [hosts, names] = [join(folder, 'hosts'), join(folder, 'names')];
  const after = (...from: string[]): string => {
    execFileSync('sh', [join(packaging, 'etc-hosts.sh'), hosts, ...from]);
    return readFileSync(hosts, 'utf8');
  };
  const own = '127.0.0.1\tlocalhost\r\n\n10.0.0.9 mine.shop.skep.internal # Jörg';
  writeFileSync(hosts, own);
  mkdirSync(names);
  expect(after(names)).toBe(own);
  for (const line of ['198.19.1.7 db.shop.skep.internal', '198.19.1.8 web.shop.skep.internal']) {
    writeFileSync(join(names, 'shop'), `${line}\n`);
    expect(after(names)).toBe(`${own}\n${line} # written by Skep\n`);
  }
  expect(after()).toBe(`${own}\n`);
});
