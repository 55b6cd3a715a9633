/** The environments that scenarios run on. They take turns using the rig in hosts/rig.ts. */
import type { Rig } from '../kit/rig.ts';
import type { Testbed } from './definition.ts';
import { hosts } from './hosts/cluster.ts';
import { bareRig, clientNetwork, rigScript, usualRig } from './hosts/rig.ts';
import { vmHost } from './quiet/hosts.ts';

/** Packages for the rig, and for Skep on hosts that share this machine's programs. */
const usual =
  `docker.io iproute2 iptables ebtables e2fsprogs curl busybox-static procps openssl etcd-server nftables
  dnsmasq-base conntrack haproxy keepalived rsync restic xfsprogs`.split(/\s+/);
const bare = [...usual, 'debootstrap', 'openssh-client'];

async function enterClientNetwork(rig: Rig): Promise<string[]> {
  // Creating bare hosts for the first time runs debootstrap, which is slow.
  await rig.run(['up', String(hosts.length)], 1_200_000);
  // With the CPU weight of one process, five hosts on a busy machine would starve until their leases expire.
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

/** For scenarios that need a local Docker, which this machine may not be running. */
export const insideOneHost: Testbed = {
  name: 'inside one host',
  packages: usual,
  // These scenarios check their own cluster before they stop it.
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
/** Shared, because this host takes minutes to boot. */
export const sharedVm: Testbed = { ...ownVm, name: 'QEMU host', isShared: true };
export const thisMachine: Testbed = { name: 'this machine', packages: usual };
