/** Parses the engine's two stream formats, multiplexed stdout/stderr and JSON lines, with bounded memory. */
import { SkepError } from '../../base/core/errors.ts';

export interface Frame {
  readonly stream: 'stdout' | 'stderr';
  readonly data: Uint8Array;
}

const headerBytes = 8;
/** The frame type for engine errors, such as an unreadable log. */
const engineFailure = 3;
/** Docker writes at most 32 KiB in one frame. Podman writes a whole log line. */
const maxFrameBytes = 16 * 1_048_576;
const maxJsonBytes = 1_048_576;

/** Splits a stream into frames. Throws `Internal` if it is malformed. */
export async function* demultiplex(source: AsyncIterable<Uint8Array>): AsyncGenerator<Frame> {
  const buffer = new ByteQueue();
  for await (const chunk of source) {
    buffer.push(chunk);
    for (;;) {
      const header = buffer.peek(headerBytes);
      if (header === undefined) break;
      const length = frameLength(header);
      const frame = buffer.take(headerBytes + length);
      if (frame === undefined) break;
      if (header[0] === engineFailure) {
        const reason = frame.toString('utf8', headerBytes).trim();
        throw new SkepError('Internal', `the container engine reported an error: ${reason}`);
      }
      // Stream 0 is input echoed by a terminal, so treat it as stdout.
      yield { stream: header[0] === 2 ? 'stderr' : 'stdout', data: frame.subarray(headerBytes) };
    }
  }
}

function frameLength(header: Buffer): number {
  const length = header.readUInt32BE(4);
  if ((header[0] ?? 255) <= engineFailure && length <= maxFrameBytes) return length;
  throw new SkepError(
    'Internal',
    `the container engine sent a malformed stream: header ${header.toString('hex')}`,
  );
}

/** Reads JSON lines, skipping empty ones. Throws if a line is invalid or too long. */
export async function* jsonLines(source: AsyncIterable<Uint8Array>): AsyncGenerator<unknown> {
  const decoder = new TextDecoder();
  let rest = '';
  for await (const chunk of source) {
    const lines = (rest + decoder.decode(chunk, { stream: true })).split('\n');
    rest = lines.pop() ?? '';
    if (rest.length > maxJsonBytes)
      throw new SkepError('Internal', 'the container engine sent a line that is too long');
    for (const line of lines) if (line.trim() !== '') yield parse(line);
  }
  if (rest.trim() !== '') yield parse(rest);
}

function parse(line: string): unknown {
  try {
    return JSON.parse(line) as unknown;
  } catch (error) {
    throw new SkepError('Internal', `the container engine sent invalid JSON: ${line.slice(0, 200)}`, {
      cause: error,
    });
  }
}

/** Buffers bytes, concatenating chunks only when a read spans several. */
class ByteQueue {
  #chunks: Buffer[] = [];
  #length = 0;

  push(chunk: Uint8Array): void {
    this.#chunks.push(Buffer.from(chunk.buffer, chunk.byteOffset, chunk.byteLength));
    this.#length += chunk.byteLength;
  }

  peek(bytes: number): Buffer | undefined {
    if (this.#length < bytes) return undefined;
    return this.#joined(bytes).subarray(0, bytes);
  }

  take(bytes: number): Buffer | undefined {
    const head = this.peek(bytes);
    if (head === undefined) return undefined;
    const first = this.#joined(bytes);
    this.#chunks[0] = first.subarray(bytes);
    this.#length -= bytes;
    if (this.#chunks[0].byteLength === 0) this.#chunks.shift();
    return head;
  }

  /** The first chunk, joined with others until it is long enough. */
  #joined(bytes: number): Buffer {
    const first = this.#chunks[0];
    if (first !== undefined && first.byteLength >= bytes) return first;
    const all = Buffer.concat(this.#chunks);
    this.#chunks = [all];
    return all;
  }
}
