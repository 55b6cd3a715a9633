/** Reads one file from a container, whether it runs or not. */
import { posix } from 'node:path';
import type { Readable } from 'node:stream';
import { extract, type Headers } from 'tar-stream';
import { SkepError } from '../../base/core/errors.ts';
import type { Engine } from './engine.ts';

/** The maximum symlink chain length. */
const maxLinks = 8;
/** Long enough to read the largest result file from a busy disk. */
const readDeadlineMs = 120_000;
const triesMax = 3;
const retryMs = 200;

export interface ReadFileOptions {
  readonly maxBytes: number;
  readonly signal: AbortSignal;
}

type Entry =
  | { readonly kind: 'file'; readonly content: Uint8Array }
  | { readonly kind: 'link'; readonly target: string };

/**
 * Follows symbolic links.
 * @throws TooLarge when the file has more than `maxBytes`, before it is read; ResourceNotFound; InvalidRequest when it
 * is not a file
 */
export async function readContainerFile(
  engine: Engine,
  id: string,
  path: string,
  options: ReadFileOptions,
): Promise<Uint8Array> {
  let at = posix.resolve('/', path);
  for (let links = 0; links <= maxLinks; links++) {
    const entry = await readSettled(engine, id, at, options);
    if (entry.kind === 'file') return entry.content;
    at = posix.resolve(posix.dirname(at), entry.target);
  }
  throw new SkepError(
    'InvalidRequest',
    `cannot read ${path}: more than ${maxLinks} levels of symbolic links`,
  );
}

/** Retries the read, because Podman 4 sends an empty archive while it unmounts a container that has just exited. */
async function readSettled(
  engine: Engine,
  id: string,
  path: string,
  options: ReadFileOptions,
): Promise<Entry> {
  for (let tries = 1; ; tries++) {
    const entry = await readEntry(engine, id, path, options);
    if (entry !== undefined) return entry;
    if (tries === triesMax)
      throw new SkepError(
        'ResourceNotFound',
        `cannot read ${path}: the container engine returned an empty archive`,
      );
    await engine.clock.sleep(retryMs, options.signal);
  }
}

function readEntry(
  engine: Engine,
  id: string,
  path: string,
  options: ReadFileOptions,
): Promise<Entry | undefined> {
  const what = `read ${path} from container ${id.slice(0, 12)}`;
  return engine.call(
    { what, signal: options.signal, deadlineMs: readDeadlineMs },
    async (docker, abortSignal) => {
      const archive = (await docker
        .getContainer(id)
        .getArchive({ path, abortSignal })) as unknown as Readable;
      const stop = (): void => void archive.destroy();
      abortSignal.addEventListener('abort', stop, { once: true });
      try {
        return await firstEntry(archive, path, options.maxBytes);
      } finally {
        abortSignal.removeEventListener('abort', stop);
        archive.destroy();
      }
    },
  );
}

async function firstEntry(archive: Readable, path: string, maxBytes: number): Promise<Entry | undefined> {
  const tar = extract();
  archive.on('error', (error) => tar.destroy(error));
  archive.pipe(tar);
  for await (const entry of tar) {
    const { header } = entry;
    const target = linkTarget(header);
    if (target !== undefined) return { kind: 'link', target };
    refuse(header, path, maxBytes);
    const parts: Uint8Array[] = [];
    for await (const part of entry) parts.push(part as Uint8Array);
    return { kind: 'file', content: Buffer.concat(parts) };
  }
  return undefined;
}

function linkTarget(header: Headers): string | undefined {
  return header.type === 'symlink' && header.linkname ? header.linkname : undefined;
}

function refuse(header: Headers, path: string, maxBytes: number): void {
  if (header.type !== 'file' && header.type !== 'contiguous-file') {
    throw new SkepError('InvalidRequest', `cannot read ${path}: it is a ${header.type}, not a regular file`);
  }
  if ((header.size ?? 0) > maxBytes) {
    throw new SkepError(
      'TooLarge',
      `cannot read ${path}: it is ${header.size} bytes, and the limit is ${maxBytes}`,
    );
  }
}
