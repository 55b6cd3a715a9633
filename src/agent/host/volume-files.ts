/** Reads and writes the files of a set for backups, exports and imports, with GNU tar and find. */
import { isUtf8 } from 'node:buffer';
import { Readable } from 'node:stream';
import type { Clock } from '../../base/clock.ts';
import { inLines, type ProgramOptions, runProgram } from '../../base/run-program.ts';
import type { VolumeFiles } from '../volumes/backups/ports.ts';
import { tickMs, totalsOf } from '../volumes/core/listing.ts';
import { programFailure, tarFlags } from '../volumes/core/tar-text.ts';
import { directoryTree } from './directory-tree.ts';
import { listDirectory } from './list-directory.ts';
import { mountIdOf } from './mount-id.ts';
import { renewCtime } from './saved-digests.ts';
import { shiftOwners } from './shift-owners.ts';
import { unpack } from './tar-import.ts';
import { runTreeProgram } from './tree-program.ts';

type Run = (command: readonly string[], options: Omit<ProgramOptions, 'clock'>) => Promise<void>;

const treeOf = (folder: string, run: Run, signal: AbortSignal) =>
  directoryTree(folder, {
    find: (args, onOutput) => run(['find', ...args], { onOutput, signal }),
    // The client's tar reader does not support sparse entries.
    pack(cwd, onOutput, names) {
      const entries = names ? ['--no-recursion', '--null', '--files-from=-'] : ['.'];
      const command = ['tar', '--create', '--file=-', '--format=posix', '--numeric-owner', ...entries];
      return run(command, { input: names && Readable.from(names), cwd, onOutput, signal });
    },
  });

export function volumeFiles(clock: Clock): VolumeFiles {
  const run: Run = async ([program = '', ...args], options) => {
    const end = await runProgram(program, args, { ...options, clock });
    if (end.status !== 0) throw programFailure(program, end);
  };
  const after = (at: number): string => `@${(at - tickMs) / 1_000}`;
  return {
    async flush(folder, signal) {
      // Ensures that files marked earlier are older than the returned time.
      await clock.sleep(2 * tickMs, signal);
      const at = clock.now();
      const end = await runTreeProgram('sync', ['--file-system', folder], { clock, signal });
      if (end.status !== 0) throw programFailure('sync', end);
      return at;
    },
    mountIdOf,
    async markWritten(folder, since, signal) {
      const find = [`${folder}/`, '-ignore_readdir_race', '-type', 'f', '-newerct', after(since)];
      const found: string[] = [];
      const split = inLines((line) => found.push(line), '\0');
      const onOutput = async (chunk: Buffer): Promise<void> => {
        split(chunk);
        for (const line of found.splice(0)) {
          const gap = line.indexOf(' ');
          await renewCtime(folder, { inode: line.slice(0, gap), path: line.slice(gap + 1) });
        }
      };
      const end = await runProgram('find', [...find, '-printf', '%i %P\\0'], { clock, signal, onOutput });
      // A directory may vanish while find is in it.
      const stderr = end.stderr.replace(/^.*No such file or directory\n/gm, '');
      if (end.status !== 0 && (stderr !== '' || end.status !== 1))
        throw programFailure('find', { ...end, stderr });
    },
    async oddLinks(folder, signal) {
      const links: string[] = [];
      let path: Buffer | undefined;
      const onOutput = inLines((text) => {
        const bytes = Buffer.from(text, 'latin1');
        if (path !== undefined && !isUtf8(bytes) && links.length < 3) links.push(`/${path}`);
        path = path === undefined ? bytes : undefined;
      }, '\0');
      await runProgram('find', [`${folder}/`, '-type', 'l', '-printf', '%P\\0%l\\0'], {
        clock,
        signal,
        onOutput,
      });
      return links;
    },
    count: async (folder, signal) =>
      totalsOf((await listDirectory(clock, folder, { isLive: true }, signal)).listing),
    tree: (folder, signal) => treeOf(folder, run, signal),
    pack: (folder, onOutput, signal) =>
      run(['tar', '--create', '--format=posix', '--sparse', '--record-size=64K', ...tarFlags, '.'], {
        cwd: folder,
        onOutput,
        signal,
      }),
    unpack: (folder, archive, signal) => unpack(folder, archive, { clock, signal }),
    shiftOwners,
  };
}
