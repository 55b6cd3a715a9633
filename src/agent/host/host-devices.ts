/** Finds this host's GPUs and checks that its configured devices exist. */
import { existsSync } from 'node:fs';
import { readdir, readFile, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { messageOf } from '../../base/core/errors.ts';
import { gpu } from '../../model/devices.ts';
import type { Device, DeviceFile, HostDevices } from '../core/devices.ts';

interface NamedDevice {
  readonly name: string;
  readonly path: string;
  readonly containerPath?: string | undefined;
  readonly shares: number;
}

const amdVendor = '0x1002';

/**
 * Never opens a device, because the agent's service is not allowed to.
 * @param root the directory that contains /proc, /sys and /dev
 */
export function hostDevices(named: () => readonly NamedDevice[], root = '/'): () => Promise<HostDevices> {
  const nvidia = join(root, 'proc/driver/nvidia/gpus');
  // Each card is read only once, because reading wakes it up.
  const known = new Map<string, readonly Device[]>();
  const nvidiaAt = async (card: string): Promise<readonly Device[]> => {
    const found =
      known.get(card) ?? nvidiaGpu(card, await readFile(join(nvidia, card, 'information'), 'utf8'));
    known.set(card, found);
    return found;
  };
  return async () => {
    const cards = await readdir(nvidia).catch(() => []);
    // On a host with an NVIDIA card, an AMD GPU is usually just the integrated one.
    const gpus = cards.length === 0 ? [() => amdGpus(root)] : cards.map((card) => () => nvidiaAt(card));
    const parts = await Promise.all([
      ...gpus.map((find) => orProblem(gpu, find)),
      ...named().map(({ name, path, containerPath, shares }) =>
        orProblem(name, async () => [
          { name, id: path, shares, files: [await fileAt(root, path, containerPath)] },
        ]),
      ),
    ]);
    return {
      found: parts.flatMap(({ found }) => found),
      problems: parts.flatMap(({ problems }) => problems),
    };
  };
}

async function orProblem(name: string, find: () => Promise<readonly Device[]>): Promise<HostDevices> {
  try {
    return { found: await find(), problems: [] };
  } catch (error) {
    return { found: [], problems: [{ name, problem: messageOf(error).slice(0, 300) }] };
  }
}

async function fileAt(root: string, path: string, containerPath = path): Promise<DeviceFile> {
  const file = await stat(join(root, path)).catch((error: NodeJS.ErrnoException) => {
    throw error.code === 'ENOENT' ? new Error(`${path} does not exist`) : error;
  });
  if (!file.isCharacterDevice() && !file.isBlockDevice()) throw new Error(`${path} is not a device file`);
  return { path, containerPath, gid: file.gid };
}

/** The driver shows question marks for the UUID until some program has used the card. */
function nvidiaGpu(card: string, information: string): Device[] {
  if (/^(GPU Excluded|Blacklisted):\s+Yes/m.test(information)) return [];
  const id = /^GPU UUID:\s+(GPU-[\da-f-]+)\s*$/m.exec(information)?.[1];
  if (id === undefined) throw new Error(`the driver has not set up GPU ${card} (start nvidia-persistenced)`);
  return [{ name: gpu, id, shares: 1, files: [] }];
}

/** Each GPU has its render node, and all share /dev/kfd. */
async function amdGpus(root: string): Promise<Device[]> {
  if (!existsSync(join(root, 'dev/kfd'))) return [];
  const folder = join(root, 'sys/class/drm');
  const found: Device[] = [];
  for (const node of (await readdir(folder)).filter((name) => name.startsWith('renderD'))) {
    // A virtual card has no vendor.
    const vendor = await readFile(join(folder, node, 'device/vendor'), 'utf8').catch(() => '');
    if (vendor.trim() !== amdVendor) continue;
    const id = `/dev/dri/${node}`;
    found.push({ name: gpu, id, shares: 1, files: [await fileAt(root, id), await fileAt(root, '/dev/kfd')] });
  }
  return found;
}
