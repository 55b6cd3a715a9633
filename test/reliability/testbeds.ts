/** What rows run on. All of them use the rig of hosts/rig.ts, one after the other. */
import type { Rig } from '../kit/rig.ts';
import type { Testbed } from './definition.ts';
import { hosts } from './hosts/cluster.ts';
import { bareRig, clientNetwork, rigScript, usualRig } from './hosts/rig.ts';
import { vmHost } from './quiet/hosts.ts';

/** For the rig, and for Skep on hosts that see the programs of this machine. */
const usual =
  `docker.io iproute2 iptables ebtables e2fsprogs curl busybox-static procps openssl etcd-server nftables
  dnsmasq-base conntrack haproxy keepalived rsync restic xfsprogs`.split(/\s+/);
const bare = [...usual, 'debootstrap', 'openssh-client'];

async function enterClientNetwork(rig: Rig): Promise<string[]> {
  // The first bare hosts need the time of debootstrap.
  await rig.run(['up', String(hosts.length)], 1_200_000);
  // With the weight of one process, a busy machine starves five hosts beyond what any lease bears.
  await rig.run(['weigh', String(hosts.length * 4)]);
  return ['nsenter', `--net=${clientNetwork}`];
}

export const fiveHosts: Testbed = {
  name: 'five hosts',
  packages: [...usual, 'etcd-client'],
  isShared: true,
  enter: () => enterClientNetwork(usualRig),
};

export const fiveBareHosts: Testbed = {
  name: 'five bare hosts',
  packages: [...bare, 'etcd-client'],
  isShared: true,
  enter: () => enterClientNetwork(bareRig),
};

export const fiveEmptyHosts: Testbed = { ...fiveBareHosts, name: 'five empty hosts', isShared: false };

/** For rows that want a Docker beside them. This machine may have none running. */
export const insideOneHost: Testbed = {
  name: 'inside one host',
  packages: usual,
  // These rows check their own cluster before they stop it.
  quietHosts: [],
  async enter() {
    await usualRig.run(['up', '1']);
    return ['env', `RIG=${usualRig.name}`, 'bash', rigScript, 'exec', 'h1'];
  },
};

export const ownHosts: Testbed = { name: 'own hosts', packages: usual };
export const ownBareHosts: Testbed = { name: 'own bare hosts', packages: bare };
export const ownVm: Testbed = {
  name: 'own QEMU host',
  packages: [...bare, 'qemu-system-x86'],
  quietHosts: [vmHost],
};
/** Each start of that host takes minutes. */
export const sharedVm: Testbed = { ...ownVm, name: 'QEMU host', isShared: true };
export const thisMachine: Testbed = { name: 'this machine', packages: usual };
