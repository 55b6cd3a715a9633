/** Packs and unpacks tar.gz archives in memory. Does not use the tar binary, so it works the same on macOS. */
import { posix } from 'node:path';
import { Readable, Writable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { promisify } from 'node:util';
import { gunzip, gzip } from 'node:zlib';
import { pack } from 'tar-stream';
import { SkepError } from '../../base/core/errors.ts';
import { readTar } from '../copy/read-tar.ts';
import type { Remote } from '../ssh/ssh.ts';

/** Keyed by relative path. */
export type Files = Map<string, { readonly bytes: Buffer; readonly isProgram: boolean }>;

const maxBytes = 1_024 ** 3;
const downloadDeadlineMs = 30 * 60_000;

export async function unpackFiles(archive: Buffer): Promise<Files> {
  const files: Files = new Map();
  await readTar(Readable.from([await promisify(gunzip)(archive, { maxOutputLength: maxBytes })]), {
    async take({ name, type, mode = 0 }, content) {
      const bytes = await buffer(content);
      const path = posix.normalize(name);
      if (type === 'file' && !/^(\.\.)?\//.test(path))
        files.set(path, { bytes, isProgram: (mode & 0o100) !== 0 });
    },
    broken: (why) => new SkepError('Internal', `corrupt archive: ${why}`),
  });
  return files;
}

/** The output is deterministic, so a later run can resume an upload. */
export async function packFiles(files: Files): Promise<Buffer> {
  const tar = pack();
  const packed = buffer(tar);
  for (const [name, { bytes, isProgram }] of [...files].sort(([a], [b]) => (a < b ? -1 : 1)))
    tar.entry({ name, mode: isProgram ? 0o755 : 0o644, mtime: new Date(0) }, bytes);
  tar.finalize();
  return await promisify(gzip)(await packed);
}

/** @param script prints a tar.gz */
export async function downloadFiles(remote: Remote, script: string): Promise<Files> {
  const chunks: Buffer[] = [];
  let bytes = 0;
  const output = new Writable({
    write(chunk: Buffer, _encoding, done) {
      chunks.push(chunk);
      bytes += chunk.length;
      done(
        bytes > maxBytes
          ? new SkepError('TooLarge', 'the download exceeds the size limit for a Skep release')
          : undefined,
      );
    },
  });
  await remote.must(script, { output, deadlineMs: downloadDeadlineMs });
  return await unpackFiles(Buffer.concat(chunks));
}
