/**
 * A dedicated file system that a test can fill, freeze or break. It is backed by a sparse file, which `close` removes.
 */
import { execFileSync } from 'node:child_process';
import {
  closeSync,
  fdatasyncSync,
  mkdirSync,
  mkdtempSync,
  openSync,
  rmSync,
  statSync,
  truncateSync,
  writeSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { eventually } from '../wait.ts';

export interface SmallDisk {
  /** The mount point. */
  readonly path: string;
  /** Fills the disk completely, including the last block of `path` if given. */
  fill(path?: string): void;
  /** Removes a file, by default the one that `fill` created. */
  free(path?: string): void;
  /** Blocks all writes until `thaw`. */
  freeze(): void;
  thaw(): void;
  /** Throws if a file on the disk is open for writing. */
  remount(how: 'ro' | 'rw'): void;
  /** Discards every change that has not reached the disk, and mounts it again. */
  cutPower(): Promise<void>;
  /**
   * Overwrites the start of a file as a database does, and cuts the power. Returns whether the file kept its old
   * timestamps, which it does unless the journal happened to be committed in between.
   */
  cutPowerAfterWrite(file: string, text: string): Promise<boolean>;
  /** Unmounts once the disk is no longer busy. A killed process takes a moment to release it. */
  close(): Promise<void>;
}

const run = (command: string, ...args: string[]): void =>
  void execFileSync(command, args, { stdio: ['ignore', 'ignore', 'pipe'] });

/** XFS needs 300 MB at least. */
export function smallDisk(megabytes: number, type: 'ext4' | 'xfs' = 'ext4'): SmallDisk {
  const folder = mkdtempSync(join(tmpdir(), 'skep-disk-'));
  const image = join(folder, 'image');
  const path = join(folder, 'mounted');
  const filler = join(path, 'filler');
  let isFrozen = false;
  mkdirSync(path);
  closeSync(openSync(image, 'w'));
  truncateSync(image, megabytes * 2 ** 20);
  run(`mkfs.${type}`, '-q', ...(type === 'ext4' ? ['-m', '0'] : []), image);
  run('mount', '-o', 'loop', image, path);
  const thaw = (): void => {
    if (isFrozen) run('fsfreeze', '-u', path);
    isFrozen = false;
  };
  const unmount = () => eventually('the disk is free', async () => run('umount', path));
  const cutPower = async (): Promise<void> => {
    // ext4 implements the same ioctl.
    run('xfs_io', '-x', '-c', 'shutdown', path);
    await unmount();

    // Another test's mount namespace may still hold the dead file system, so mount a copy.
    run('cp', image, `${image}.copy`);
    run('mv', `${image}.copy`, image);
    run('mount', '-o', type === 'xfs' ? 'loop,nouuid' : 'loop', image, path);
  };
  return {
    path,
    fill(path) {
      fillWith(filler);
      if (path !== undefined) writeUntilFull(path, '\n');
    },
    free: (path = filler) => rmSync(path),
    freeze() {
      run('fsfreeze', '-f', path);
      isFrozen = true;
    },
    thaw,
    remount: (how) => run('mount', '-o', `remount,${how}`, path),
    cutPower,
    async cutPowerAfterWrite(file, text) {
      const before = timestampsOf(file);
      run('sync', '--file-system', path);
      const descriptor = openSync(file, 'r+');
      writeSync(descriptor, text, 0);
      fdatasyncSync(descriptor);
      closeSync(descriptor);
      await cutPower();
      return timestampsOf(file) === before;
    },
    async close() {
      thaw();
      await unmount();
      rmSync(folder, { recursive: true });
    },
  };
}

function timestampsOf(file: string): string {
  const { mtimeNs, ctimeNs } = statSync(file, { bigint: true });
  return `${mtimeNs} ${ctimeNs}`;
}

/** Allocates most of the space with fallocate, and writes the rest. */
function fillWith(path: string): void {
  for (let megabytes = 1_024; megabytes >= 1; megabytes /= 2) {
    for (;;) {
      try {
        run('fallocate', '-o', String(sizeOf(path)), '-l', `${megabytes}M`, path);
      } catch {
        break;
      }
    }
  }
  writeUntilFull(path, '\0'.repeat(4_096));
}

function writeUntilFull(path: string, text: string): void {
  const file = openSync(path, 'a');
  try {
    for (;;) writeSync(file, text);
  } catch {
    // The disk is full.
  } finally {
    closeSync(file);
  }
}

const sizeOf = (path: string): number => statSync(path, { throwIfNoEntry: false })?.size ?? 0;
