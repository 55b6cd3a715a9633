/** Reads this host's memory and disk size without spawning processes. */
import { statfs } from 'node:fs/promises';
import { arch, platform } from 'node:os';
import { dirname } from 'node:path';
import { mem } from 'systeminformation';
import { type Clock, withDeadline } from '../../base/clock.ts';
import { messageOf, SkepError } from '../../base/core/errors.ts';
import type { Host, HostFacts } from '../host.ts';

const bytesPerMb = 1_048_576;
/** A network file system or failing disk may hang forever. */
const readDeadlineMs = 10_000;

/** Docker's default data directory. */
export const usualContainersPath = '/var/lib/docker';

export function hostFacts({ clock }: { readonly clock: Clock }): Host {
  return {
    facts({ signal, containersPath = usualContainersPath }) {
      const late = (): Error =>
        new SkepError(
          'Unavailable',
          `timed out reading the host's memory size and the disk size of ${containersPath} after ${readDeadlineMs / 1_000} s`,
          { hint: "check whether 'df' hangs on this host" },
        );
      return withDeadline(clock, readDeadlineMs, signal, late, () => read(containersPath));
    },
  };
}

async function read(containersPath: string): Promise<HostFacts> {
  return {
    memoryMb: Math.floor((await memoryBytes()) / bytesPerMb),
    diskMb: Math.floor((await fileSystemBytes(containersPath)) / bytesPerMb),
    os: platform(),
    arch: arch(),
  };
}

/** Throws `Unavailable` if the kernel does not report the size. */
async function memoryBytes(): Promise<number> {
  const { total } = await mem();
  if (total > 0) return total;
  throw new SkepError('Unavailable', "cannot read this host's memory size", {
    hint: 'check the output of: free -m',
  });
}

/**
 * Returns the size of the file system that contains `path`, or its nearest existing parent. Throws `Unavailable` if it
 * cannot be read.
 */
async function fileSystemBytes(path: string): Promise<number> {
  try {
    const { blocks, bsize } = await statfs(path);
    return blocks * bsize;
  } catch (error) {
    const above = dirname(path);
    if ((error as NodeJS.ErrnoException).code === 'ENOENT' && above !== path)
      return await fileSystemBytes(above);
    throw new SkepError('Unavailable', `cannot read the disk size: ${messageOf(error)}`, {
      hint: `check the output of: df ${path}`,
      cause: error,
    });
  }
}
