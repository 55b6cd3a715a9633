/** Provides volume disks on the hosts for the database scenarios. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { must, rootOf, shell } from './rig.ts';

const volumeFolder = '/var/lib/skep/volumes';

/** The two non-server hosts, by the file system of their volumes. Only XFS has reflinks. */
export const homes = { XFS: 'h4', ext4: 'h5' } as const;

/** Creates the loop devices by hand, since the hosts have no udev, and mounts the volume disk. */
const mountHook = `#!/bin/sh
mknod /dev/loop-control c 10 237
for number in $(seq 0 127); do mknod /dev/loop$number b 7 $number; done
mount -o loop /var/lib/volumes.img ${volumeFolder}
`;

/** The disks persist, and are mounted at every boot. */
export async function mountDisks(): Promise<void> {
  for (const [type, host] of Object.entries(homes)) {
    if ((await shell(host, `mountpoint ${volumeFolder}`)).code === 0) continue;
    writeFileSync(join(rootOf(host) ?? '', 'etc/rig-boot.d/disk'), mountHook, { mode: 0o755 });
    const make = `truncate -s 6G /var/lib/volumes.img && mkfs.${type.toLowerCase()} -q /var/lib/volumes.img`;
    await must(host, `${make} && mkdir -p ${volumeFolder} && /etc/rig-boot.d/disk`);
  }
}
