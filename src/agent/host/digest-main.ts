/**
 * Reads NUL-terminated `INODE SIZE PATH` records from stdin. Writes a line with each file's digest, or an empty line if
 * there is no regular file with that size and inode. An empty inode matches any file.
 */
import { once } from 'node:events';
import { closeSync, openSync, readSync } from 'node:fs';
import { ignoreBadPath } from '../../base/core/errno.ts';
import { inLines } from '../../base/run-program.ts';
import { Checksum, chunkBytes, isWanted, pathIn, placeFlags } from './file-digest.ts';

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

/** The synchronous version of `fileDigest`. */
function digestOf(path: Buffer, wanted: { inode: string | undefined; size: number }): number | undefined {
  let place: number;
  try {
    place = openSync(path, placeFlags);
  } catch (error) {
    return ignoreBadPath(error);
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
