/** Reads a tar, and notices when it is cut. tar itself takes an archive that ends between two files for whole. */
import { Readable } from 'node:stream';
import { extract, type Headers } from 'tar-stream';
import { messageOf, SkepError } from '../../base/core/errors.ts';

const blockBytes = 512;
/** Two blocks of zeros end an archive. */
const endBytes = 2 * blockBytes;

export type TarHeader = Headers & { readonly pax?: Readonly<Record<string, string>> | null };

export interface TarReader {
  /** Must read the content to its end. */
  take(header: TarHeader, content: AsyncIterable<Uint8Array>): Promise<void>;
  /** The error for an archive that is cut or damaged. */
  broken(why: string): SkepError;
  /** Called before that error, or the error of the source, if no file is cut. */
  onCutBetweenFiles?(): void;
}

export async function skip(content: AsyncIterable<Uint8Array>): Promise<void> {
  for await (const _chunk of content) continue;
}

/** tar-stream says the second when the cut came before the content was asked for. */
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
  // The parser still gets all that came before a failure, so that it knows where the cut is.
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
      // tar-stream would wait for ever for the end of such an entry.
      if (!Number.isSafeInteger(size) || size < 0 || (type === 'directory' && size > 0))
        throw reader.broken('invalid entry size');
      const { offset } = entry as unknown as { readonly offset: number };
      entryEnd = offset + blockBytes * (1 + Math.ceil(size / blockBytes));
      await reader.take(withPaxValues(entry.header), entry);
    }
  } catch (error) {
    // Other errors are those of `take`.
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
