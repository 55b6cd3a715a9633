/**
 * Scenario 105: h1 creates a mesh with systemd and wireguard-go. The QEMU host uses Debian's kernel WireGuard and joins from
 * behind NAT. Both are set up by install.sh.
 */

import { execFileSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { reachesInMesh } from '../../kit/mesh-hosts.ts';
import { type Rig } from '../../kit/rig.ts';
import { eventually } from '../../kit/wait.ts';
import type { Playable } from '../definition.ts';
import { nextVersion, releaseFile } from '../hosts/releases.ts';
import { bareRig as rig, rigName } from '../hosts/rig.ts';
import { Notes } from '../notes.ts';
import { checkQuiet } from '../quiet/check.ts';
import { listRigHosts, vmHost } from '../quiet/hosts.ts';
import { must, outputOf, put, until, vm } from './host.ts';

export const meshVmRow: Playable = {
  id: 105,
  name: 'mesh-kernel',
  fault: 'A host with kernel WireGuard joins one with `wireguard-go`, then both lose power',
  outcome: 'The mesh recovers without either agent',
  play: playMeshOnVm,
};

const checkout = fileURLToPath(new URL('../../../', import.meta.url)).replace(/\/$/, '');
const image = 'skep-test/busybox:1';
const v1 = '198.18.0.2';
const driverOf = 'sh /opt/skep/current/packaging/mesh.sh /var/lib/skep/mesh show | head -n 1';

async function playMeshOnVm(notes: Notes): Promise<void> {
  try {
    await Promise.all([vm('up'), found(notes)]);
    const page = await join(notes);
    await upgrade(notes);
    await cutPower(notes, page);
    await checkQuiet(notes, [...(await listRigHosts(rig)), vmHost]);
    await uninstall(notes);
  } catch (error) {
    const log = 'journalctl -u skep -u skep-mesh -u skep-wireguard -n 30 -o cat';
    notes.say(`${(await rig.shell('h1', log)).stdout}\n${await outputOf(log)}`);
    throw error;
  }
}

async function found(notes: Notes): Promise<void> {
  await rig.run(['up', '1'], 900_000);
  await rig.run(['weigh', '4']);
  await rig.run(['put', 'h1', releaseFile(), '/root/skep.run']);
  await rig.run(['put', 'h1', releaseFile(nextVersion), '/root/next.run']);
  // If this machine's kernel has WireGuard, force wireguard-go by creating the interface first.
  await rig.must(
    'h1',
    'if unshare -n ip link add t type wireguard 2>/dev/null; then apt-get -qy install wireguard-go && wireguard-go skepwg; fi',
  );
  const install = `sh skep.run --install-docker --mesh --endpoint ${rig.addressOf('h1')}`;
  const { code, stdout, stderr } = await rig.shell('h1', install, 600_000);
  if (code !== 0) throw new Error(`${stdout}${stderr}`);
  const driver = await rig.must('h1', driverOf);
  notes.holds('h1 uses wireguard-go', driver.trim() === 'wireguard-go', driver);
  await rig.must(
    'h1',
    `sh ${checkout}/scripts/test-image.sh ${image} &&
    skep run web ${image} --expose 80 -- sh -c 'echo through-the-mesh >/www/index.html; exec httpd -f -p 80 -h /www'`,
  );
}

/** Turns the QEMU host's network namespace into a NAT router on the rig's network. */
function connect(rig: Rig): void {
  const [router, hub] = [`skep-vm-${rigName}`, `${rig.name}-sw`];
  const script = `ip -n ${hub} link add p-vm type veth peer name wan netns ${router}
    ip -n ${hub} link set p-vm master br0 up
    ip -n ${router} address add ${rig.addressOf('h90')}/24 dev wan; ip -n ${router} link set wan up
    ip netns exec ${router} sysctl -qw net.ipv4.ip_forward=1
    ip netns exec ${router} iptables -t nat -A POSTROUTING -o wan -j MASQUERADE`;
  execFileSync('sh', ['-ec', script]);
}

/** Joins the QEMU host. Returns a shell condition that tests whether it can reach the service on h1. */
async function join(notes: Notes): Promise<string> {
  connect(rig);
  notes.say(await must('uname -sr; systemctl start docker'));
  // An older cached base image may lack `wg`.
  if ((await outputOf('command -v wg')) === '' && existsSync('/usr/bin/wg'))
    await vm('put', '/usr/bin/wg', '/usr/bin/wg');
  const token = (await rig.must('h1', 'skep token create --role cell')).trim();
  const server = `${rig.addressOf('h1')}:7400`;
  const file = await put(releaseFile());
  // The emulator's clock has fallen behind since its start, and the certificates of h1 are new.
  await must(`date -s @${Math.floor(Date.now() / 1_000)}`);
  notes.say(await must(`echo ${token} | sh ${file} --mesh --join ${server} --token -`));
  const driver = await must(driverOf);
  notes.holds("v1 uses the kernel's WireGuard", driver === 'kernel', driver);
  const service = (await rig.must('h1', 'getent hosts web.default.skep.internal')).split(/\s/)[0];
  const page = `curl -sm 5 http://${service} | grep -q through-the-mesh`;
  notes.holds('v1 reaches a service on h1', (await outputOf(`${until(90, page)}; echo yes`)) === 'yes');
  return page;
}

async function upgrade(notes: Notes): Promise<void> {
  const identity = 'cat /sys/class/net/skepwg/ifindex; pidof wireguard-go';
  const before = await rig.must('h1', identity);
  await rig.must('h1', 'sh next.run');
  const after = await rig.must('h1', identity);
  notes.holds('an upgrade of h1 leaves its interface and wireguard-go alone', before === after, after);
}

async function cutPower(notes: Notes, page: string): Promise<void> {
  const answers = async (): Promise<void> => {
    if (!(await reachesInMesh(rig, 'h1', v1))) throw new Error('v1 does not answer');
  };
  // Syncs only this, so that the power cut still shows what Skep has not synced.
  const disable = 'systemctl disable skep && sync /etc/systemd/system/multi-user.target.wants';
  await Promise.all([must(disable), rig.must('h1', disable)]);
  await vm('kill');
  await rig.run(['reboot', 'h1', '--hard']);
  await vm('start');
  await eventually('h1 reaches v1', answers);
  const running = "pgrep -af 'skep[.]mjs|^[^ ]*etc[d] ' || true";
  const left = `${await must(running)}${await rig.must('h1', running)}`.trim();
  notes.holds('after both lost power, the mesh works without any agent or etcd', left === '', left);
  notes.say('both start their agents');
  await rig.must('h1', 'systemctl enable --now skep');
  await must('systemctl enable --now skep');
  await eventually('both cells are present', async () => {
    const { cells } = JSON.parse(await rig.must('h1', 'skep status -o json || true')) as {
      cells: { present: number };
    };
    if (cells.present < 2) throw new Error(`${cells.present} are`);
  });
  const said = await outputOf(`${until(120, page)}; echo yes`);
  notes.holds('with the agents, v1 reaches the service again', said === 'yes', said);
}

async function uninstall(notes: Notes): Promise<void> {
  await rig.must('h1', 'sh next.run --uninstall --no-drain --yes');
  const traces = `{ ip -br link; ip route; nft list tables; iptables -S; ls /etc/systemd/system; ps -eo comm; } |
    grep -E 'skepwg|skep-mesh|wireguard|198[.]18[.]' || true`;
  const left = (await rig.must('h1', traces)).trim();
  notes.holds('uninstall leaves nothing of the mesh', left === '', left);
}
