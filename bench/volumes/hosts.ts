/** The cluster for `bench volume`: one server, and two more cells with volumes on XFS and ext4. */
import type { Volume } from '../../src/model/volume.ts';
import { foundCluster } from '../../test/kit/host-cluster.ts';
import type { Rig } from '../../test/kit/rig.ts';
import { within } from '../../test/kit/wait.ts';
import { programOnHosts, rigHere } from '../hosts/rig.ts';
import { sshBetween } from '../hosts/ssh.ts';
import type { Measurements } from '../report.ts';

export const [serverHost, xfsHost, ext4Host] = ['h1', 'h2', 'h3'];
export const longMs = 3_600_000;

const volumeFolder = '/var/lib/skep/volumes';
/** The hosts have no udev. Direct I/O keeps the blocks from being cached a second time. */
const mountXfs = `mknod /dev/loop-control c 10 237; for n in $(seq 0 127); do mknod /dev/loop$n b 7 $n; done
truncate -s 30G /var/lib/volumes.img && mkfs.xfs -q /var/lib/volumes.img && mkdir -p ${volumeFolder} &&
mount -o loop /var/lib/volumes.img ${volumeFolder} && losetup --direct-io=on $(findmnt -no SOURCE ${volumeFolder})`;

export const until = (rig: Rig, host: string, command: string): Promise<string> =>
  within(longMs, `${host}: ${command}`, () => rig.must(host, `sleep 0.5; ${command}`));

export type VolumeHosts = Awaited<ReturnType<typeof volumeHosts>>;

/** Each case has one LRP `db` with the volume `data`. */
export async function volumeHosts() {
  const rig = rigHere();
  await rig.must(xfsHost, mountXfs);
  await foundCluster({ rig, hosts: [serverHost, xfsHost, ext4Host], servers: 1, program: programOnHosts() });
  await sshBetween(rig, xfsHost, [ext4Host]);
  await sshBetween(rig, ext4Host, [serverHost]);
  const skep = (words: string, ...more: string[]) =>
    rig.run(['exec', serverHost, ...programOnHosts(), ...words.split(' '), ...more], longMs);
  const shell = (host: string, command: string) => rig.run(['exec', host, 'sh', '-ec', command], longMs);
  const volume = async () =>
    JSON.parse(await skep('volume show data -o json')) as Volume & { folder: string };
  const ofAgent = async (host: string, file: string, field: string): Promise<number> =>
    Number(await shell(host, `awk '$1 == "${field}:" { print $2 }' /proc/$(cat /run/agent.pid)/${file}`));
  return {
    rig,
    skep,
    shell,
    volume,
    folder: async () => (await volume()).folder,
    peakMb: async (host: string) => (await ofAgent(host, 'status', 'VmHWM')) / 1_024,
    /** The bytes read by the agent and its exited children, including from sockets. */
    bytesRead: (host: string) => ofAgent(host, 'io', 'rchar'),
    /** Makes or refreshes the standby copy, and returns its pause in seconds. */
    async refresh(cell: string): Promise<number> {
      await skep(`volume standby data --host ${cell} --every 1h --pause-limit 5m --now`);
      const { standby } = await volume();
      return ((standby && standby.pause?.ms) || Number.NaN) / 1_000;
    },
    /** A host's disk stays attached while this loop device is mounted, which could outlast the rig. */
    unmountXfs: () => shell(xfsHost, `umount ${volumeFolder} && rm /var/lib/volumes.img`),
    async removeAll(): Promise<void> {
      await skep('rm db --yes');
      await skep('volume rm data --yes');
      for (const host of [serverHost, xfsHost, ext4Host]) {
        await until(rig, host, `[ -z "$(ls ${volumeFolder})" ]`);
        await shell(host, 'sync');
      }
    },
  };
}

export async function secondsOf(work: () => Promise<unknown>): Promise<number> {
  const since = performance.now();
  await work();
  return (performance.now() - since) / 1_000;
}

/** Prefixes each measurement's name, for example `pause_s` to `tenth_pause_s`. */
export const prefixed = (prefix: string, figures: Measurements): Measurements =>
  Object.fromEntries(Object.entries(figures).map(([name, value]) => [`${prefix}_${name}`, value]));
