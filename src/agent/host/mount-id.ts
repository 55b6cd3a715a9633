/**
 * Identifies a file system from its mount until its unmount. Timestamps can be trusted only within that period, because
 * a crash can keep a file's new content and lose its new mtime and ctime; see fdatasync(2).
 */
import { createHash } from 'node:crypto';
import { readdir, readFile, realpath, stat } from 'node:fs/promises';
import { basename } from 'node:path';
import { hostBootHere } from '../../base/host-boot.ts';
import { isWithin } from '../../model/host-mounts.ts';
import { parseMounts } from '../core/mount-table.ts';

/** The IDs in mountinfo would not do: the kernel reuses them, and they change whenever systemd restarts the agent. */
export async function mountIdOf(path: string): Promise<string> {
  const real = await realpath(path);
  const mount = parseMounts(await readFile('/proc/self/mountinfo', 'utf8'))
    .filter(({ point }) => isWithin(real, point))
    .sort((a, b) => a.point.length - b.point.length)
    .at(-1);
  const facts = [hostBootHere(), mount?.device, mount && (await sysfsInodes(mount.type, mount.device))];
  return createHash('sha256').update(JSON.stringify(facts)).digest('hex').slice(0, 16);
}

/** ext4, XFS and btrfs create a sysfs directory at every mount, and it always gets a new inode number. */
async function sysfsInodes(type: string, device: string): Promise<string[]> {
  const root = `/sys/fs/${type.replace(/^ext[23]$/, 'ext4')}`;
  // btrfs reports no block device, so all its file systems count.
  const names = await realpath(`/sys/dev/block/${device}`).then(
    (disk) => [basename(disk)],
    () => readdir(root).catch(() => []),
  );
  const inodeOf = (name: string) =>
    stat(`${root}/${name}`, { bigint: true }).then(
      ({ ino }) => `${ino}`,
      () => '',
    );
  return await Promise.all(names.sort((a, b) => a.localeCompare(b)).map(inodeOf));
}
