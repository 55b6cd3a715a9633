/** Handles `-` in `skep cp`: streams a tar archive unchanged, while checking that it is complete. */
import { once } from 'node:events';
import { PassThrough, pipeline } from 'node:stream';
import { createGunzip } from 'node:zlib';
import { messageOf, SkepError } from '../../base/core/errors.ts';
import type { Cli } from '../session/cli.ts';
import { inputOf, writeToStdout } from '../session/pipes.ts';
import type { Packing } from './pack.ts';
import type { Tally } from './progress.ts';
import { readTar, type TarHeader } from './read-tar.ts';
import { brokenArchive } from './unpack.ts';

/** Appended to a truncated archive. No tar program accepts it as a header. */
const cutMark = Buffer.alloc(1_024, 'skep: this archive is incomplete\n');

async function count(tally: Tally, { type }: TarHeader, content: AsyncIterable<Uint8Array>): Promise<void> {
  for await (const chunk of content) tally.bytes += chunk.length;
  if (type !== 'directory') tally.files += 1;
}

async function* through(
  chunks: AsyncIterable<Uint8Array>,
  write: (chunk: Uint8Array) => Promise<unknown> | undefined,
): AsyncGenerator<Uint8Array> {
  for await (const chunk of chunks) {
    await write(chunk);
    yield chunk;
  }
}

export function toOutput(cli: Cli, tar: AsyncIterable<Uint8Array>, tally: Tally): Promise<void> {
  return readTar(
    through(tar, (chunk) => writeToStdout(cli, chunk)),
    {
      take: (header, content) => count(tally, header, content),
      broken: brokenArchive,
      onCutBetweenFiles: () => void cli.io.stdout.write(cutMark),
    },
  );
}

const brokenInput = (why: string): SkepError =>
  new SkepError('InvalidRequest', `standard input is not a valid tar or tar.gz archive: ${why}`);

/** The stream fails at the end if the archive is incomplete. The caller must abort the signal afterwards. */
export function fromInput(
  cli: Cli,
  { tally, admit, signal }: Pick<Packing, 'tally' | 'admit'> & { readonly signal: AbortSignal },
  archive: AsyncIterable<Uint8Array> = unzipped(inputOf(cli, signal)),
): AsyncIterable<Uint8Array> {
  const tar = new PassThrough({ signal }).on('error', () => undefined);
  const write = (chunk: Uint8Array) => (tar.write(chunk) ? undefined : once(tar, 'drain'));
  const take = (header: TarHeader, content: AsyncIterable<Uint8Array>): Promise<void> => {
    admit(header.name);
    return count(tally, header, content);
  };
  readTar(through(archive, write), { take, broken: brokenInput }).then(
    () => tar.end(),
    (error: unknown) => tar.destroy(error as Error),
  );
  return tar;
}

async function* unzipped(input: PassThrough): AsyncGenerator<Uint8Array> {
  await once(input, 'readable');
  const first = input.read() as Buffer | null;
  if (first === null) return;
  input.unshift(first);
  const isZipped = first[0] === 0x1f && first[1] === 0x8b;
  try {
    yield* (isZipped ? pipeline(input, createGunzip(), () => undefined) : input) as AsyncIterable<Uint8Array>;
  } catch (error) {
    throw String((error as { code?: unknown }).code).startsWith('Z_') ? brokenInput(messageOf(error)) : error;
  }
}
