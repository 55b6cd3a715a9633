/** Reads a tar archive and detects truncation. tar itself accepts an archive that is truncated between two files. */
import { Readable } from 'node:stream';
import { extract, type Headers } from 'tar-stream';
import { messageOf, SkepError } from '../../base/core/errors.ts';

const blockBytes = 512;
/** Two blocks of zeros end an archive. */
const endBytes = 2 * blockBytes;

export type TarHeader = Headers & { readonly pax?: Readonly<Record<string, string>> | null };

export interface TarReader {
  /** Must consume all of the content. */
  take(header: TarHeader, content: AsyncIterable<Uint8Array>): Promise<void>;
  /** Creates the error for a truncated or corrupt archive. */
  broken(why: string): SkepError;
  /** Called before that error, or the source's error, is thrown if the archive ends between files. */
  onCutBetweenFiles?(): void;
}

export async function skip(content: AsyncIterable<Uint8Array>): Promise<void> {
  for await (const _chunk of content) continue;
}

/** tar-stream gives the second message if the archive ends before the content is read. */
const isEarlyEnd = (error: unknown): boolean =>
  /^(Unexpected end|Stream was destroyed)/.test(messageOf(error));

/** Large IDs and out-of-range times exist only in PAX records, which tar-stream does not apply. */
function withPaxValues(header: TarHeader): TarHeader {
  const { uid, gid, mtime } = header.pax ?? {};
  return {
    ...header,
    ...(uid && { uid: Number(uid) }),
    ...(gid && { gid: Number(gid) }),
    ...(mtime && { mtime: new Date(Number(mtime) * 1_000) }),
  };
}

export async function readTar(source: AsyncIterable<Uint8Array>, reader: TarReader): Promise<void> {
  let [bytes, entryEnd] = [0, 0];
  let tail: Uint8Array = new Uint8Array();
  let failure: unknown;
  // Defer source errors so that the parser sees all earlier data and can locate the truncation.
  async function* counted(): AsyncGenerator<Uint8Array> {
    try {
      for await (const chunk of source) {
        bytes += chunk.length;
        tail = Buffer.concat([tail.subarray(-endBytes), chunk.subarray(-endBytes)]);
        yield chunk;
      }
    } catch (error) {
      failure = error;
    }
  }
  const tar = extract({ allowUnknownFormat: true });
  const input = Readable.from(counted(), { highWaterMark: 2 });
  let damage: unknown;
  tar.on('error', (error) => (damage = error));
  input.pipe(tar);
  try {
    for await (const entry of tar) {
      const { type, size = 0 } = entry.header;
      // tar-stream would hang on such an entry.
      if (!Number.isSafeInteger(size) || size < 0 || (type === 'directory' && size > 0))
        throw reader.broken('invalid entry size');
      const { offset } = entry as unknown as { readonly offset: number };
      entryEnd = offset + blockBytes * (1 + Math.ceil(size / blockBytes));
      await reader.take(withPaxValues(entry.header), entry);
    }
  } catch (error) {
    // Any other error came from `take`.
    if (failure === undefined && error !== damage && !isEarlyEnd(error)) throw error;
    damage ??= error;
  } finally {
    input.destroy();
  }
  const hasEnd = bytes >= entryEnd + endBytes && tail.subarray(-endBytes).every((byte) => byte === 0);
  if (failure === undefined && damage === undefined && hasEnd) return;
  if (bytes >= entryEnd) reader.onCutBetweenFiles?.();
  const isCut = damage === undefined || isEarlyEnd(damage);
  throw (
    (failure as Error | undefined) ?? reader.broken(isCut ? 'unexpected end of archive' : 'invalid header')
  );
}
