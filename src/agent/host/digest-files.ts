/**
 * Computes file digests. Large batches go to two child processes, where synchronous reads handle a small file in a
 * sixth of the time and a slow disk blocks nothing else.
 */
import { allEnded } from '../../base/all-ended.ts';
import type { Cancellable } from '../../base/clock.ts';
import { SkepError } from '../../base/core/errors.ts';
import { inLines, runProgram } from '../../base/run-program.ts';
import { fileDigest, forEachFile, pathIn } from './file-digest.ts';

/** With fewer files, spawning a process costs more than it saves. */
export const manyFiles = 1_000;
const filesInAWrite = 500;

interface File {
  /** A relative path, with one character per byte. */
  readonly path: string;
  readonly inode: string;
  readonly size: number;
}

interface Source {
  readonly directory: string;
  /** False if the directory holds clones of the files. */
  readonly hasSameInodes: boolean;
}

/** @param take gets an undefined `digest` if there is no regular file with the expected size and inode */
export async function digestFiles<T extends File>(
  from: Source,
  batches: AsyncGenerator<Iterable<T>>,
  call: Cancellable,
  take: (file: T, digest: number | undefined) => void,
): Promise<void> {
  const writes = regroup(batches);
  const first: T[] = [];
  for (let next = await writes.next(); next.done !== true; next = await writes.next()) {
    if (first.push(...next.value) < manyFiles) continue;
    // One process keeps working while the other waits for the disk.
    const halves = [first.splice(filesInAWrite), first];
    await allEnded(halves.map((half) => digestInProcess(from, half, writes, call, take)));
    return;
  }
  await forEachFile(first, async (file) => {
    const wanted = { size: file.size, inode: from.hasSameInodes ? file.inode : undefined };
    take(file, await fileDigest(pathIn(from.directory, file.path), wanted, call.signal));
  });
}

async function* regroup<T>(batches: AsyncGenerator<Iterable<T>>): AsyncGenerator<T[]> {
  let files: T[] = [];
  for await (const batch of batches)
    for (const file of batch) {
      if (files.push(file) < filesInAWrite) continue;
      yield files;
      files = [];
    }
  yield files;
}

/** See digest-main.ts for the protocol. Backpressure on the pipes limits the number of pending files. */
async function digestInProcess<T extends File>(
  { directory, hasSameInodes }: Source,
  first: T[],
  rest: AsyncGenerator<T[]>,
  call: Cancellable,
  take: (file: T, digest: number | undefined) => void,
): Promise<void> {
  const waiting = new Map<number, T>();
  let [asked, answered] = [0, 0];
  const ask = (file: T): string => {
    waiting.set(asked++, file);
    return `${hasSameInodes ? file.inode : ''} ${file.size} ${file.path}\0`;
  };
  async function* input(): AsyncGenerator<Uint8Array> {
    yield Buffer.from(first.map(ask).join(''), 'latin1');
    for await (const files of rest) yield Buffer.from(files.map(ask).join(''), 'latin1');
  }
  const onOutput = inLines((line) => {
    const file = waiting.get(answered);
    waiting.delete(answered++);
    if (file !== undefined) take(file, line === '' ? undefined : Number(line));
  });
  const { digestProgram } = await import('./digest-program.ts');
  const args = ['--max-semi-space-size=1', '--no-warnings', digestProgram, directory];
  const { status, stderr } = await runProgram(process.execPath, args, { ...call, input: input(), onOutput });
  if (status === 0 && waiting.size === 0) return;
  const why = /^\w*Error: (.*)/m.exec(stderr)?.[1] ?? 'the process reading the files was killed';
  throw new SkepError('Unavailable', `cannot read the files of ${directory}: ${why}`);
}
