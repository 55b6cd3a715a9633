/** Hosts set up like rented servers: behind 1:1 NAT, with a firewall and sudo. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { run } from '../../kit/e2e-cluster.ts';
import { checkout } from '../../kit/install/install.ts';
import { type } from '../getting-started/world.ts';
import { laptop } from '../hosts/laptop.ts';
import { fileOn, bareRig as rig } from '../hosts/rig.ts';
import type { Notes } from '../notes.ts';

const password = 'sesame';
const install = 'DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends';

/** Each includes user rules: a persistent one, and for firewalld a runtime one that a reload would drop. */
const firewalls = {
  ufw: `${install} ufw && ufw limit ssh && ufw allow 8025/tcp comment mine && ufw --force enable`,
  firewalld: `${install} firewalld && systemctl start firewalld && firewall-cmd --permanent --add-port=8025/tcp &&
    firewall-cmd --reload && firewall-cmd --add-port=8026/tcp`,
};

export const enableFirewall = (host: string, tool: keyof typeof firewalls): Promise<string> =>
  rig.must(host, firewalls[tool]);

/** Returns a host's firewall rules, both runtime and persistent. */
export const rulesOf = (host: string): Promise<string> =>
  rig.must(
    host,
    `if command -v ufw >/dev/null; then ufw show added; ufw status; exit; fi
    firewall-cmd --zone=public --list-all | sort; firewall-cmd --permanent --zone=public --list-all | sort`,
  );

/**
 * Installs sudo-rs and an `admin` user who needs a password. This replaces the C library, so reboot the host
 * afterwards.
 */
export async function giveSudoRs(host: string): Promise<void> {
  const user = `useradd -m -G sudo admin && echo admin:${password} | chpasswd`;
  await rig.must(host, `${user} && cp -r /root/.ssh ~admin/ && chown -R admin ~admin`);
  const folder = join(process.env['SKEP_ENGINES'] ?? '/var/tmp/skep-engines', 'sudo-rs');
  const script = `set -e; bash ${checkout}/test/rig/unpack.sh ${folder} sid sudo-rs; cd ${folder}
    cp -a --remove-destination --parents usr/lib/*/ld-linux* usr/lib/*/libnss_* \
      usr/lib/*/lib{c,m,dl,rt,util,pthread,resolv,gcc_s}.so.* ${fileOn(host, '')}/
    install -m 4755 $(find usr -type f '(' -name sudo -o -name sudo-rs ')' -path '*/bin/*') ${fileOn(host, 'usr/bin/sudo')}
    printf '%%sudo ALL=(ALL:ALL) ALL\\n' >${fileOn(host, 'etc/sudoers')}`;
  const { code, stderr } = await run('bash', ['-c', script], { deadlineMs: 600_000 });
  if (code !== 0) throw new Error(`sudo-rs could not be unpacked: ${stderr.slice(-1_000)}`);
}

/** Restricts `skep` and its ssh to port 22. The CA and other clients on the laptop are unaffected. */
export async function allowOnlySsh(): Promise<void> {
  const rule = 'meta skgid 4242 oifname eth0 tcp dport != 22 drop';
  await rig.must(
    laptop,
    `nft 'table inet office { chain out { type filter hook output priority 0; ${rule}; }; }' && rm -f /usr/local/bin/skep &&
    printf '#!/bin/sh\\nexec setpriv --regid 4242 --clear-groups ${checkout}/bin/skep "$@"\\n' >/usr/local/bin/skep &&
    chmod 755 /usr/local/bin/skep`,
  );
}

/** Runs the command in a terminal, and answers the sudo and confirmation prompts. */
export function atTerminal(notes: Notes, line: string, status = 0): Promise<string> {
  const answer = (question: string, text: string): string =>
    `if [ ! -e ${text} ] && grep -q '${question}' typed; then touch ${text}; sleep 1; echo ${text}; fi`;
  const user = `until [ -e ended ]; do ${answer('for sudo', password)}; ${answer('y/N', 'y')}; sleep 0.3; done`;
  const terminal = `TERM=dumb NO_COLOR=1 script -qefc "$1" /dev/null >typed; echo $? >ended`;
  const end = `tr -d '\\r' <typed | grep -vE 'h[0-9]  (uploading|resuming|waiting|step|in the)'; exit $(cat ended)`;
  const script = `rm -f ended y ${password}; : >typed; ${user} | { ${terminal}; }; ${end}`;
  writeFileSync(fileOn(laptop, 'root/at-terminal'), script);
  return type(notes, `sh ../at-terminal '${line}'`, status);
}

/** Returns the TCP ports reachable from outside. Checks Skep's ports and those the host listens on or forwards. */
export async function openPorts(host: string): Promise<string> {
  const listed = await rig.must(
    host,
    `seq 7400 7405; seq 7453 7456; ss -Hltn | awk '{ sub(".*:", "", $4); print $4 }'
    nft list table ip skep | grep -oE '\\<[23][0-9]{4}\\>'`,
  );
  const ports = [...new Set(listed.trim().split('\n'))].join(' ');
  const dial = `timeout 4 bash -c "exec 3<>/dev/tcp/${rig.addressOf(host)}/$port" 2>/dev/null && echo $port`;
  return (
    await rig.must(laptop, `{ for port in ${ports}; do ${dial} & done; wait; } | sort -n | xargs`)
  ).trim();
}
