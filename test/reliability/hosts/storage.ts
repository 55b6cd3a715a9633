/** What the rows with databases need on the hosts: images of real servers, and a disk for the volumes. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { run } from '../../kit/e2e-cluster.ts';
import { must, rig, rootOf, shell } from './rig.ts';

const imageScript = fileURLToPath(new URL('../../../scripts/debian-image.sh', import.meta.url));
const volumeFolder = '/var/lib/skep/volumes';

export const imageOf = (name: string): string => `skep-test/${name}:1`;

export async function loadImage(name: string, hosts: readonly string[]): Promise<void> {
  // The network of the run has no way to Debian's packages. That of its outer half has.
  const words = [`--net=/proc/${process.ppid}/ns/net`, 'sh', imageScript, name];
  const env = { ...process.env, DOCKER_HOST: `unix://${rootOf('h1')}/run/docker.sock` };
  const { code, stdout, stderr } = await run('nsenter', words, { env, deadlineMs: 600_000 });
  if (code !== 0) throw new Error(`the image ${name} could not be made: ${stderr.slice(-1_000)}`);
  for (const host of hosts) {
    const found = await shell(host, `docker image inspect ${imageOf(name)}`);
    if (found.code !== 0) await rig('load', stdout.trim(), host);
  }
}

/** The two hosts that are no servers, with the file system of their volumes. Only XFS has reflinks. */
export const homes = { XFS: 'h4', ext4: 'h5' } as const;

/** The hosts have no udev. */
const mountHook = `#!/bin/sh
mknod /dev/loop-control c 10 237
for number in $(seq 0 127); do mknod /dev/loop$number b 7 $number; done
mount -o loop /var/lib/volumes.img ${volumeFolder}
`;

/** The disks stay, and the hosts mount them at each boot. */
export async function mountDisks(): Promise<void> {
  for (const [type, host] of Object.entries(homes)) {
    if ((await shell(host, `mountpoint ${volumeFolder}`)).code === 0) continue;
    writeFileSync(join(rootOf(host) ?? '', 'etc/rig-boot.d/disk'), mountHook, { mode: 0o755 });
    const make = `truncate -s 6G /var/lib/volumes.img && mkfs.${type.toLowerCase()} -q /var/lib/volumes.img`;
    await must(host, `${make} && mkdir -p ${volumeFolder} && /etc/rig-boot.d/disk`);
  }
}
