/** Measures, copies and restores the host directories that containers bind mount. */

import { mkdir, readdir, readFile, rm } from 'node:fs/promises';
import { join } from 'node:path';
import type { Cancellable, Clock } from '../../base/clock.ts';
import { errnoOf } from '../../base/core/errno.ts';
import { SkepError } from '../../base/core/errors.ts';
import { runProgram } from '../../base/run-program.ts';
import { isWithin } from '../../model/host-mounts.ts';
import { parseMounts } from '../core/mount-table.ts';
import { readOnlyPlaces } from '../core/volume-doctor.ts';
import type { BindDirectories } from '../volumes/backups/ports.ts';
import { isOnNetworkDisk } from '../volumes/core/restic-text.ts';
import { programFailure } from '../volumes/core/tar-text.ts';
import { DiskCopy } from './disk-copy.ts';

/** A restore is prepared inside the directory, which may be a mount point. */
const stagingName = '.skep-restore';

async function run([program = '', ...args]: readonly string[], call: Cancellable): Promise<string> {
  let output = '';
  const end = await runProgram(program, args, {
    ...call,
    onOutput: (chunk) => void (output += chunk),
  });
  // du fails if a file vanishes, but still prints the total.
  if (end.status !== 0 && output === '') throw programFailure(program, end);
  return output;
}

async function hasFiles(path: string, call: Cancellable): Promise<boolean> {
  const others = (await readdir(path)).filter((name) => name !== stagingName);
  if (others.length === 0) return false;
  const firstFile = ['-name', stagingName, '-prune', '-o', '!', '-type', 'd', '-print', '-quit'];
  return (await run(['find', `${path}/`, ...firstFile], call)) !== '';
}

async function refuseFiles(path: string, call: Cancellable): Promise<void> {
  if (await hasFiles(path, call))
    throw new SkepError('ResourceExists', `${path} already has files, so nothing was restored into it`, {
      hint: 'move them away, or restore to another directory with --to',
    });
}

async function restore(path: string, fill: (folder: string) => Promise<void>, call: Cancellable) {
  const [staging, data] = [join(path, stagingName), join(path, stagingName, 'data')];
  // Docker creates missing parents with this mode too.
  await run(['sh', '-c', 'umask 022 && mkdir -p "$1"', 'sh', path], call);
  await refuseFiles(path, call);
  try {
    await rm(staging, { recursive: true, force: true });
    await mkdir(data, { recursive: true, mode: 0o700 });
    await fill(data);
    await run(['sync', '--file-system', path], call);
    await refuseFiles(path, call);

    // Docker leaves empty mount points behind, which the restored directories replace.
    const entries = [
      '-mindepth',
      '1',
      '-maxdepth',
      '1',
      '-exec',
      'mv',
      '--no-clobber',
      '-t',
      path,
      '{}',
      '+',
    ];
    await run(
      ['find', path, '-mindepth', '1', '!', '-path', `*/${stagingName}*`, '-type', 'd', '-empty', '-delete'],
      call,
    );
    await run(['find', data, ...entries], call);
    if ((await readdir(data)).length > 0)
      throw new SkepError('ResourceConflict', `${path} changed during the restore, which is incomplete`);
    await run(['cp', '--archive', '--attributes-only', `${data}/.`, path], call);
  } finally {
    await rm(staging, { recursive: true, force: true });
  }
  await run(['sync', '--file-system', path], call);
}

export function bindDirectories(clock: Clock): BindDirectories {
  return {
    async networkMounts(path) {
      const mountinfo = await readFile('/proc/self/mountinfo', 'utf8');
      const inside = parseMounts(mountinfo)
        .map(({ point }) => point)
        .filter((point) => isWithin(point, path) && isOnNetworkDisk(mountinfo, point));
      return { isOnNetwork: isOnNetworkDisk(mountinfo, path), inside };
    },
    hasFiles: (path, signal) => hasFiles(path, { clock, signal }),
    size: async (path, signal) =>
      Number.parseInt(await run(['du', '-sxB1', `${path}/`], { clock, signal }), 10),
    copyInPasses: (from, to) => new DiskCopy(clock, from, to, false),
    restore: (path, fill, signal) =>
      restore(path, fill, { clock, signal }).catch((error: unknown) => {
        if (errnoOf(error) !== 'EROFS' && !/Read-only file system/.test(`${error}`)) throw error;
        throw new SkepError('InvalidRequest', `${path} is read-only. ${readOnlyPlaces}`, {
          hint: 'restore to another directory with --to, and move the files yourself',
        });
      }),
  };
}
