/**
 * DRBD 8.4 holds back each request that ends while the disk is frozen, and releases those of its transfer log at the
 * thaw. An empty flush is in no log, so it never ends. The next reconnect waits for it, and blocks all other requests.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { otherVm, SmallVms, type VmName, vmNames } from '../../kit/small-vms.ts';
import type { Playable } from '../definition.ts';
import type { Notes } from '../notes.ts';

const disconnectsMax = 20;
/** LVM must not read a device that hangs. */
const lvmSettings = `--config 'devices { filter=["a|/dev/vdc|","r|.*|"] } activation { udev_sync=0 udev_rules=0 monitoring=0 } backup { backup=0 archive=0 }'`;

/** Each makes the device /run/diskN on a host. The upper device, if any, is made on the home. */
const setUps = {
  'a file': { disk: fileDisk('true') },
  'a logical volume': {
    disk: (minor: number) =>
      `lvm lvcreate -qy -Zn -Wn -L 64M -n v${minor} test ${lvmSettings} && ln -s /dev/mapper/test-v${minor} /run/disk${minor}`,
  },
  'a synchronous file, below a device without a cache': { disk: fileDisk('/real/chattr +S'), hasUpper: true },
} as const;

function fileDisk(prepare: string) {
  return (minor: number): string => `file=/data/${minor}; fallocate -l 64M $file && ${prepare} $file &&
    ln -s $(/real/losetup --direct-io=on --show -f $file) /run/disk${minor}`;
}

const resourceFile = (vms: SmallVms, minor: number): string => `resource v${minor} {
  device minor ${minor}; disk /run/disk${minor}; meta-disk internal;
  ${vmNames.map((name) => `floating ${vms.address('inner', name)}:${7500 + minor};`).join(' ')}
  net { protocol C; connect-int 1; }
  disk { fencing resource-and-stonith; }
  handlers { fence-peer "sleep 0.5; exit 4"; }
}`;

const untilConnected = (minor: number): string =>
  `until grep -q ' ${minor}: cs:Connected' /proc/drbd; do sleep 0.2; done`;

async function makeDevice(vms: SmallVms, home: VmName, minor: number, disk: string): Promise<void> {
  const up = `set -e; ${disk}; echo '${resourceFile(vms, minor)}' >>/run/drbd.conf
    drbdadm -- --force create-md v${minor}; drbdadm up v${minor}; ${untilConnected(minor)}`;
  await Promise.all(vmNames.map((host) => vms.shell(host, up, 90_000)));
  await vms.shell(
    home,
    `drbdadm -- --clear-bitmap new-current-uuid v${minor}/0 && drbdadm primary v${minor}`,
  );
}

const addUpperDevice = (minor: number): string => `set -e
  echo "0 $(cat /sys/block/drbd${minor}/size) linear /dev/drbd${minor} 0" | dmsetup create --noudevsync upper${minor}
  upper=$(ls /sys/block/drbd${minor}/holders); echo 'write through' >/sys/block/$upper/queue/write_cache; echo /dev/$upper`;

/** One process writes a block and syncs it, as a database does. Three only sync. */
const startSyncing = (device: string): string => `rm -f /run/stop
  for commands in 'pwrite -q 0 8k\\nfsync' fsync fsync fsync; do
    (while [ ! -e /run/stop ]; do yes "$(printf "$commands")" | head -n 300 | /real/xfs_io -d ${device}; done) >/dev/null 2>&1 &
  done`;

/** Returns after which disconnect the device hangs. Undefined: it never did. */
async function disconnectUntilHang(vms: SmallVms, home: VmName, minor: number): Promise<number | undefined> {
  for (let count = 1; count <= disconnectsMax; count++) {
    await sleep(300);
    await vms.shell(
      otherVm(home),
      `drbdadm -- --force disconnect v${minor}; sleep 1.5; drbdadm connect v${minor}`,
    );
    const isBack = await vms.shell(home, untilConnected(minor), 30_000).catch(() => undefined);
    if (isBack === undefined) return count;
  }
  return undefined;
}

/** Without flushes, only the file's own attribute makes a write last. */
async function countDiskFlushes(vms: SmallVms, home: VmName, device: string): Promise<number[]> {
  const read = (host: VmName) => vms.shell(host, `awk '{ print $16 }' /sys/block/vdb/stat`).then(Number);
  const before = await Promise.all(vmNames.map(read));
  await vms.shell(home, `dd if=/dev/zero of=${device} bs=8k count=100 oflag=direct`);
  return await Promise.all(vmNames.map(async (host, place) => (await read(host)) - (before[place] ?? 0)));
}

async function tryHome(notes: Notes, vms: SmallVms, home: VmName): Promise<void> {
  const kernel = (await vms.shell(home, 'uname -r')).trim();
  for (const [place, [name, setUp]] of Object.entries(setUps).entries()) {
    const minor = vmNames.indexOf(home) * 3 + place;
    await makeDevice(vms, home, minor, setUp.disk(minor));
    const hasUpper = 'hasUpper' in setUp;
    const device = hasUpper ? (await vms.shell(home, addUpperDevice(minor))).trim() : `/dev/drbd${minor}`;
    if (hasUpper) {
      const flushes = Math.min(...(await countDiskFlushes(vms, home, device)));
      notes.count(`${kernel}: flushes of each host's disk for 100 writes`, flushes, 100, true);
    }

    await vms.shell(home, startSyncing(device));
    const hangsAfter = await disconnectUntilHang(vms, home, minor);
    const stack = await vms.shell(
      home,
      `touch /run/stop; sleep 2; head -n 3 /proc/$(pidof drbd_r_v${minor})/stack`,
    );
    const detail = `after disconnect ${hangsAfter}, the receiver waits in ${stack.replaceAll(/\s+/g, ' ')}`;
    notes.holds(
      `${kernel}, on ${name}: no hang in ${disconnectsMax} disconnects`,
      hangsAfter === undefined,
      detail,
    );
  }
}

export const mirrorFlush: Playable = {
  id: 162,
  name: 'mirror-flush',
  fault: 'without Skep: the link of DRBD breaks while programs sync, on files and on logical volumes',
  outcome: 'the device takes writes again',
  async play(notes) {
    const vms = new SmallVms();
    await vms.create();
    const prepare = `echo 'global { usage-count no; cmd-timeout-short 120; }' >/run/drbd.conf
      lvm vgcreate -q test /dev/vdc ${lvmSettings}`;
    await Promise.all(vmNames.map((host) => vms.powerOn(host).then(() => vms.shell(host, prepare))));
    for (const home of vmNames) await tryHome(notes, vms, home);
  },
};
