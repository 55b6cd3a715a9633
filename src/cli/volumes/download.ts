/** Reads a download from a restore point, and fails unless it is complete. */

import { posix } from 'node:path';
import { Readable } from 'node:stream';
import type { DownloadHeader } from '../../api/volumes/restore-points.ts';
import { SkepError } from '../../base/core/errors.ts';
import { partsOf } from '../copy/core/paths.ts';
import { packEntries } from '../copy/pack.ts';
import type { Tally } from '../copy/progress.ts';
import { readTar, skip, type TarHeader, type TarReader } from '../copy/read-tar.ts';

export interface Download extends DownloadHeader {
  /** The path in the volume, as it was typed. */
  readonly path: string;
  readonly data: AsyncIterable<Uint8Array>;
  readonly tally: Tally;
}

const incomplete = (why: string): SkepError =>
  new SkepError('Unavailable', `the download is incomplete: ${why}`, {
    hint: 'try again, or choose another restore point with --at',
  });

/** The content of a single downloaded file. */
export async function* readContent({ file, data }: Download): AsyncGenerator<Uint8Array> {
  let bytes = 0;
  for await (const chunk of data) {
    bytes += chunk.length;
    yield chunk;
  }
  if (bytes !== file.bytes) throw incomplete(`received ${bytes} of ${file.bytes} bytes`);
}

/** Passes each entry to `take`, with `top` as the name of the downloaded file or directory. */
export async function readEntries(download: Download, top: string, take: TarReader['take']): Promise<void> {
  const { file } = download;
  const own = { name: top, mode: file.mode, uid: file.uid, gid: file.gid, mtime: new Date(file.modifiedAt) };
  if (file.type === 'file')
    return await take({ ...own, type: 'file', size: file.bytes }, readContent(download));

  if (top !== '.') await take({ ...own, type: 'directory' }, Readable.from([]));
  await readArchive(download, top, take);
}

async function readArchive(download: Download, top: string, take: TarReader['take']): Promise<void> {
  const { path, strip, data, expected, tally } = download;
  const skipped = new Set(download.skipped);
  for (const name of skipped) tally.leaveOut(posix.join(path, name));

  const relative = (name: string): string => partsOf(name).slice(strip).join('/');
  let [entries, bytes] = [0, 0];
  await readTar(data, {
    take(header, content) {
      requireUtf8(header);
      const name = relative(header.name);
      if (name === '' || skipped.has(name)) return skip(content);

      entries += 1;
      bytes += header.size ?? 0;
      const link = header.type === 'link' && { linkname: `${top}/${relative(header.linkname ?? '')}` };
      return take({ ...header, name: `${top}/${name}`, ...link }, content);
    },
    broken: incomplete,
  });

  if (expected !== undefined && (entries !== expected.entries || bytes !== expected.bytes))
    throw incomplete(
      `received ${entries} of ${expected.entries} entries and ${bytes} of ${expected.bytes} bytes`,
    );
}

function requireUtf8({ name, linkname }: TarHeader): void {
  if (!`${name}${linkname}`.includes('\uFFFD')) return;
  throw new SkepError('InvalidRequest', `the name or link target of ${name} is not valid UTF-8`, {
    hint: 'restore into a new volume instead: skep volume restore VOLUME --as NAME',
  });
}

/** Repacks the download as `skep cp -` would read it, so that it never touches this machine's disk. */
export const repack = (download: Download, top: string): AsyncIterable<Uint8Array> =>
  packEntries((add) =>
    readEntries(download, top, async (header, content) => {
      if (header.type === 'file') return await add(header, content);
      await skip(content);
      await add(header);
    }),
  );
