/**
 * Reads `INODE SIZE PATH` of each file from standard input, ended by a zero byte. Writes a line with its digest, or an empty
 * one when no regular file with this size and inode is there. An empty inode fits every file.
 */
import { once } from 'node:events';
import { closeSync, openSync, readSync } from 'node:fs';
import { inLines } from '../../base/run-program.ts';
import { Checksum, chunkBytes, isWanted, pathIn, placeFlags, unlessMissing } from './file-digest.ts';

const buffer = Buffer.allocUnsafe(chunkBytes);

export async function digestMain(directory: string): Promise<void> {
  const answers: string[] = [];
  const answer = inLines((line) => {
    const [, inode, size, path = ''] = /^(\d*) (\d+) (.*)$/s.exec(line) ?? [];
    answers.push(
      `${digestOf(pathIn(directory, path), { inode: inode || undefined, size: Number(size) }) ?? ''}\n`,
    );
  }, '\0');
  for await (const chunk of process.stdin) {
    answer(chunk as Buffer);
    if (!process.stdout.write(answers.splice(0).join(''))) await once(process.stdout, 'drain');
  }
}

/** The twin of `fileDigest` that waits for the disk. */
function digestOf(path: Buffer, wanted: { inode: string | undefined; size: number }): number | undefined {
  let place: number;
  try {
    place = openSync(path, placeFlags);
  } catch (error) {
    return unlessMissing(error);
  }
  try {
    return isWanted(place, wanted) ? readAll(place, wanted.size) : undefined;
  } finally {
    closeSync(place);
  }
}

function readAll(place: number, size: number): number | undefined {
  const [file, hash] = [openSync(`/proc/self/fd/${place}`, 'r'), new Checksum()];
  try {
    for (let at = 0; at < size; ) {
      const bytesRead = readSync(file, buffer, 0, Math.min(buffer.length, size - at), at);
      if (bytesRead === 0) return undefined;
      hash.update(buffer.subarray(0, bytesRead));
      at += bytesRead;
    }
    return hash.digest();
  } finally {
    closeSync(file);
  }
}
