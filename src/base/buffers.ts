/**
 * For gigabytes that pass through. Node makes a new buffer for each read. Left to V8, they cause a collection of the whole
 * heap every few dozen megabytes, and each new one lies in memory that the kernel must clear first.
 */
import type { IncomingMessage } from 'node:http';
import { finished, type Readable } from 'node:stream';
import type { Clock, Timer } from './clock.ts';

/** Smaller buffers are not worth the call. */
const freeMinBytes = 4_096;

/**
 * Gives the memory of the bytes back at once, and leaves them empty. Only their last user may call it, after its write
 * has ended. Bytes stay if they share their buffer with more than the first byte of their frame.
 */
export function free(bytes: Uint8Array): void {
  const { buffer, byteOffset, length } = bytes;
  if (length >= freeMinBytes && byteOffset <= 1 && byteOffset + length === buffer.byteLength)
    (buffer as ArrayBuffer).transfer(0);
}

/** Like `free`, for what zlib returns. That is the beginning of a larger buffer, which nobody else uses. */
export function freeWhole({ buffer }: Uint8Array): void {
  // Small buffers share Node's pool.
  if (buffer.byteLength > Buffer.poolSize) (buffer as ArrayBuffer).transfer(0);
}

/**
 * Frees every buffer that these reads cover completely. Node puts several TLS reads into one buffer, including reads
 * from other sockets, so a partly covered buffer may still be in use.
 */
export function freeCovered(reads: readonly Uint8Array[]): void {
  const covered = new Map<ArrayBufferLike, number>();
  for (const { buffer, length } of reads) covered.set(buffer, (covered.get(buffer) ?? 0) + length);

  for (const [buffer, bytes] of covered)
    if (bytes >= freeMinBytes && bytes === buffer.byteLength) (buffer as ArrayBuffer).transfer(0);
}

/** Each chunk lasts only until the reader asks for the next. */
export async function* freeing(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  for await (const chunk of chunks) {
    yield chunk;
    free(chunk);
  }
}

const gatherBytes = 256 * 1024;
const [fewBytes, momentMs] = [4_096, 10];

/**
 * Reads a socket or a pipe. A chunk is all that has come while the reader was busy, up to about 256 KB.
 * The stream stays open when the reader leaves.
 * @param minBytes each chunk but the last waits until it has so many
 * @param clock for a program that may expect an answer: few bytes then do not wait, and many only for a moment
 */
export async function* gathered(stream: Readable, minBytes = 1, clock?: Clock): AsyncGenerator<Uint8Array> {
  const parts: Buffer[] = [];
  let bytes = 0;
  let end: { readonly error: Error | null | undefined } | undefined;
  let wake = (): void => undefined;
  let isDue = false;
  let timer: Timer | undefined;
  const due = (): void => {
    isDue = true;
    wake();
  };
  const take = (part: Buffer): void => {
    parts.push(part);
    bytes += part.length;
    if (bytes >= Math.max(minBytes, gatherBytes)) stream.pause();
    if (bytes >= minBytes || (clock !== undefined && bytes < fewBytes)) due();
    else timer ??= clock?.after(momentMs, due);
  };
  const stopWatching = finished(stream, { writable: false }, (error) => {
    end = { error };
    wake();
  });
  stream.on('data', take).resume();
  try {
    for (;;) {
      if (bytes > 0 && (isDue || end !== undefined)) {
        const chunk = joined(parts.splice(0));
        timer?.cancel();
        [bytes, isDue, timer] = [0, false, undefined];
        stream.resume();
        yield chunk;
      } else if (end === undefined) await new Promise<void>((resolve) => (wake = resolve));
      else if (end.error) throw end.error;
      else return;
    }
  } finally {
    stream.pause().off('data', take);
    stopWatching();
    timer?.cancel();
  }
}

/** Like `gathered`, for the answer to a request. Node copies a body out of the reads of its socket, so this frees those. */
export function gatheredBody(response: IncomingMessage, minBytes: number): AsyncGenerator<Uint8Array> {
  const { socket } = response;
  socket.on('data', free);
  // The next request may get the same socket.
  response.prependOnceListener('end', () => socket.off('data', free));
  return gathered(response, minBytes);
}

function joined(parts: readonly Buffer[]): Buffer {
  if (parts.length === 1) return parts[0] as Buffer;
  const whole = Buffer.concat(parts);
  for (const part of parts) free(part);
  return whole;
}
