/** Reads and writes the files of a set for backups, exports and imports, with GNU tar, find and rsync. */
import { constants } from 'node:fs';
import { open } from 'node:fs/promises';
import { pipeline, Readable } from 'node:stream';
import { createGunzip } from 'node:zlib';
import type { Clock } from '../../base/clock.ts';
import { messageOf, SkepError } from '../../base/core/errors.ts';
import { inLines, type ProgramEnd, type ProgramOptions, runProgram } from '../../base/run-program.ts';
import type { VolumeFiles } from '../backups/ports.ts';

/** The kernel gives files the time of its last tick. */
const tickMs = 20;
/** rsync ends with this when files have vanished, which is normal while the containers run. */
const vanished = 24;
const tarFlags = ['--numeric-owner', '--xattrs', '--xattrs-include=*', '--acls', '--file=-'];
const rsyncFlags = [
  '-aHAXS',
  '--numeric-ids',
  '--delete',
  '--inplace',
  '--no-whole-file',
  '--modify-window=-1',
];

type Run = (command: readonly string[], options: Omit<ProgramOptions, 'clock'>) => Promise<void>;

export function volumeFiles(clock: Clock): VolumeFiles {
  const run: Run = async ([program = '', ...args], options) => {
    const end = await runProgram(program, args, { ...options, clock });
    if (end.status !== 0 && end.status !== vanished) throw failureOf(program, end);
  };
  const after = (at: number): string => `@${(at - tickMs) / 1_000}`;
  return {
    async flush(folder, signal) {
      // What was marked before must be older than the result.
      await clock.sleep(2 * tickMs, signal);
      const at = clock.now();
      await run(['sync', '--file-system', folder], { signal });
      return at;
    },
    async markWritten(folder, since, signal) {
      const find = [folder, '-ignore_readdir_race', '-type', 'f', '-newerct', after(since)];
      const found: string[] = [];
      const split = inLines((line) => found.push(line), '\0');
      const onOutput = async (chunk: Buffer): Promise<void> => {
        split(chunk);
        for (const line of found.splice(0)) await renewChangeTime(line);
      };
      const end = await runProgram('find', [...find, '-printf', '%i %p\\0'], { clock, signal, onOutput });
      // A folder may vanish while find is in it.
      const said = end.said.replace(/^.*No such file or directory\n/gm, '');
      if (end.status !== 0 && (said !== '' || end.status !== 1)) throw failureOf('find', { ...end, said });
    },
    async mirror(from, to, since, signal) {
      const age = ['-exec', 'touch', '-d', '@0', '{}', '+'];
      if (since !== undefined)
        await run(['find', to, '-type', 'f', '-newermt', after(since), ...age], { signal });
      await run(['rsync', ...rsyncFlags, `${from}/`, `${to}/`], { signal });
    },
    pack: (folder, onOutput, signal) =>
      run(['tar', '--create', '--format=posix', '--sparse', '--record-size=64K', ...tarFlags, '.'], {
        cwd: folder,
        onOutput,
        signal,
      }),
    unpack: (folder, archive, signal) => unpack(run, folder, archive, signal),
  };
}

function failureOf(program: string, { status, said }: ProgramEnd): SkepError {
  const lines = said.split('\n').filter((line) => line !== '' && !line.includes('Removing leading'));
  const full = lines.find((line) => /No space left|quota exceeded|Wrote only/i.test(line));
  const reason = full ?? lines[0] ?? `${program} has ended with status ${status}`;
  return new SkepError(full === undefined ? 'Unavailable' : 'InsufficientResources', reason.slice(0, 500));
}

/** The container can swap the file for a link at any moment, so only the inode that was found is touched. */
async function renewChangeTime(line: string): Promise<void> {
  const path = Buffer.from(line.slice(line.indexOf(' ') + 1), 'latin1');
  const file = await open(path, constants.O_RDONLY | constants.O_NOFOLLOW | constants.O_NONBLOCK).catch(
    () => undefined,
  );
  try {
    const facts = await file?.stat({ bigint: true });
    if (facts !== undefined && line.startsWith(`${facts.ino} `))
      await file?.chmod(Number(facts.mode) & 0o7777);
  } finally {
    await file?.close();
  }
}

/**
 * GNU tar refuses names with "..", and makes links that lead outside only after all files. So nothing escapes from an
 * empty folder. But it takes an archive that ends between two entries, and only its listing shows the difference.
 */
async function unpack(run: Run, folder: string, archive: AsyncIterable<Uint8Array>, signal: AbortSignal) {
  let last = '';
  const onOutput = inLines((line) => {
    if (line.startsWith('block ')) last = line;
  });
  const flags = [
    '--same-owner',
    '--same-permissions',
    '--verbose',
    '--block-number',
    '--warning=no-timestamp',
  ];
  const refusal = (why: string) =>
    new SkepError('InvalidRequest', `the archive is no complete tar or tar.gz: ${why}`);
  let hasEnded = false;
  async function* whole(): AsyncGenerator<Uint8Array> {
    yield* unzipped(archive);
    hasEnded = true;
  }
  const chunks = whole();
  // tar may end before its input does. So it must not close that, and the rest is read here.
  const input = { [Symbol.asyncIterator]: () => ({ next: () => chunks.next() }) };
  try {
    await run(['tar', '--extract', ...tarFlags, ...flags], { cwd: folder, input, onOutput, signal });
    for await (const _padding of chunks) continue;
  } catch (error) {
    const isOfArchive = !(error instanceof SkepError) || error.message.startsWith('tar: ');
    if (!isOfArchive || (error instanceof SkepError && error.code === 'InsufficientResources')) throw error;
    throw refusal(messageOf(error).replace(/^tar: /, ''));
  }
  if (!hasEnded || !/^block \d+: \*\* Block of NULs \*\*$/.test(last)) throw refusal('its end is missing');
}

async function* unzipped(archive: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  const chunks = archive[Symbol.asyncIterator]();
  let head = Buffer.alloc(0);
  let next: IteratorResult<Uint8Array> | undefined;
  while (head.length < 2 && (next = await chunks.next()).done !== true)
    head = Buffer.concat([head, next.value]);
  async function* whole(): AsyncGenerator<Uint8Array> {
    yield head;
    yield* { [Symbol.asyncIterator]: () => chunks };
  }
  if (head[0] !== 0x1f || head[1] !== 0x8b) yield* whole();
  else yield* pipeline(Readable.from(whole()), createGunzip(), () => undefined);
}
