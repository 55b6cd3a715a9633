/**
 * How an image travels over a socket. The sender makes an `offer`. The receiver answers with `want`, and gets these
 * layers as compressed pieces. It may want more, and ends with `done`. Each end may send `error` instead.
 */
import { hash } from 'node:crypto';
import { constants, zstdCompressSync, zstdDecompressSync } from 'node:zlib';
import { z } from 'zod';
import {
  bytesOf,
  configMaxBytes,
  digestSchema,
  type ImageArchive,
  type ImageContent,
  imageConfigSchema,
  layersMax,
  type Piece,
  partsFor,
  pieceBytes,
  piecesOf,
  platformOf,
  platformText,
} from '../model/image-content.ts';
import { free, freeWhole } from './buffers.ts';
import { type Clock, within } from './clock.ts';
import { SkepError } from './core/errors.ts';
import { readJson } from './core/read-json.ts';
import type { Socket } from './socket.ts';
import { Wire } from './wire.ts';

/** The largest message is an offer. */
export const wireMaxBytes = 2 * configMaxBytes;
/** For an end that only has to read or write its disk. */
export const pieceDeadlineMs = 60_000;
/** For an end whose engine saves or loads an image, which it does in silence. */
export const engineDeadlineMs = 30 * 60_000;
/** For the server. It may be busy with other cells, and has a deadline for each of them. */
const serverDeadlineMs = 24 * 3_600_000;

const size = z.number().int().min(0);

const messageSchema = z.discriminatedUnion('kind', [
  z.object({
    kind: z.literal('offer'),
    /** In base64. */
    config: z.string(),
    sizes: z.array(size).max(layersMax),
    /** From a server: somebody pushed it. Otherwise it is a copy of an image from a registry. */
    isPushed: z.boolean().optional(),
  }),
  z.object({
    kind: z.literal('want'),
    parts: z.array(z.object({ digest: digestSchema, from: size.multipleOf(pieceBytes) })).max(layersMax),
  }),
  z.object({ kind: z.literal('done') }),
  /** The first answer to a cell that asks for an image: whether the server looks for a copy. */
  z.object({ kind: z.literal('search'), isOn: z.boolean() }),
  /** To a client that pushes: how it has ended for one cell. */
  z.object({ kind: z.literal('cell'), cellId: z.string(), bytes: size, error: z.string().optional() }),
  z.object({ kind: z.literal('error'), error: z.unknown() }),
]);
type Message = z.infer<typeof messageSchema>;
export type WireMessage<K extends Message['kind']> = Extract<Message, { kind: K }>;

export class ImageWire {
  readonly #wire: Wire<Message>;
  readonly #clock: Clock;
  readonly #peer: string;
  readonly #ended = new AbortController();
  /** Aborts when the socket has ended. */
  readonly signal: AbortSignal = this.#ended.signal;

  /** @param peer the other end, for messages */
  constructor(socket: Socket, peer: string, clock: Clock, signal?: AbortSignal) {
    this.#wire = new Wire(socket, messageSchema, {
      lost: () => this.#lost(),
      unexpected: () => this.#unexpected(),
    });
    this.#clock = clock;
    this.#peer = peer;
    const end = (): void => this.close();
    void socket.closed.then(end);
    signal?.addEventListener('abort', end, { signal: this.signal });
    if (signal?.aborted) end();
  }

  async send(message: Message | Uint8Array, deadlineMs = serverDeadlineMs): Promise<void> {
    const sent = this.#wire.send(message);
    // An end that has left may have said why.
    await this.#inTime(
      deadlineMs,
      sent.catch(async () => {
        for (;;) await this.#wire.next();
      }),
    );
  }

  /** Throws the error of the other end, and `Unavailable` for everything unexpected. */
  async receive<K extends Message['kind']>(
    kinds: readonly K[],
    deadlineMs = serverDeadlineMs,
  ): Promise<WireMessage<K>> {
    const message = await this.#inTime(deadlineMs, this.#wire.next());
    if (message instanceof Uint8Array || !kinds.includes(message.kind as K)) throw this.#unexpected();
    return message as WireMessage<K>;
  }

  /** It is still compressed. */
  async receivePiece(deadlineMs = serverDeadlineMs): Promise<Uint8Array> {
    const message = await this.#inTime(deadlineMs, this.#wire.next());
    if (message instanceof Uint8Array) return message;
    throw this.#unexpected();
  }

  /** Runs the work and closes. If the work throws, the other end learns why. */
  async use<T>(work: () => Promise<T>): Promise<T> {
    try {
      return await work();
    } catch (error) {
      this.fail(error);
      throw error;
    } finally {
      this.close();
    }
  }

  /** Tells the other end why, and closes. The socket first sends what waits. */
  fail(error: unknown): void {
    this.#wire.sendError(error).catch(() => undefined);
    this.close();
  }

  close(): void {
    this.#ended.abort(this.#lost());
    this.#wire.close();
  }

  #inTime<T>(ms: number, work: Promise<T>): Promise<T> {
    const late = () => new SkepError('Timeout', `${this.#peer} made no progress for ${ms / 1_000} s`);
    return within(this.#clock, ms, late, work);
  }

  #lost(): SkepError {
    return new SkepError('Unavailable', `the connection to ${this.#peer} was lost`);
  }

  #unexpected(): SkepError {
    return new SkepError('Unavailable', `unexpected message from ${this.#peer} during the image transfer`);
  }
}

/**
 * Throws `InvalidRequest`.
 * @param sizeOf the size of each layer that the config lists
 */
export function contentOf(
  config: Buffer,
  sizeOf: (digest: string, place: number) => number | undefined,
): ImageContent {
  const read = readJson(imageConfigSchema, config.toString());
  if (read === undefined) throw new SkepError('InvalidRequest', 'cannot read the image config');
  const layers = (read.rootfs.diff_ids ?? []).map((digest, place) => {
    const bytes = sizeOf(digest, place);
    if (bytes !== undefined) return { digest, bytes };
    throw new SkepError('InvalidRequest', `layer ${digest.slice(7, 19)} is missing or corrupt`);
  });
  const platform = platformText(platformOf(read.os, read.architecture));
  return { id: `sha256:${hash('sha256', config)}`, config, platform, layers };
}

export const offerOf = ({ config, layers }: ImageContent): WireMessage<'offer'> => ({
  kind: 'offer',
  config: Buffer.from(config).toString('base64'),
  sizes: layers.map(({ bytes }) => bytes),
});

/** Each end works out the id itself, so nobody has to believe the sender. */
export const offered = ({ config, sizes }: WireMessage<'offer'>): ImageContent =>
  contentOf(Buffer.from(config, 'base64'), (_, place) => sizes[place]);

/** zstd makes a piece at most a little larger. */
export const packedMaxBytes = pieceBytes + 2_048;
/** A whole piece fits, so zstd needs one call and no window of its own. */
const chunkSize = packedMaxBytes;
const fastest = { chunkSize, params: { [constants.ZSTD_c_compressionLevel]: 1 } };

/** Frees the data. `freeWhole` frees the result. It takes under a millisecond, and twice the CPU time in the thread pool. */
export function packPiece(data: Uint8Array): Uint8Array {
  const packed = zstdCompressSync(data, fastest);
  free(data);
  return packed;
}

/** Undefined when it is damaged. `free` frees the result. */
export function unpackPiece(packed: Uint8Array, { bytes }: Piece): Uint8Array | undefined {
  try {
    const data = zstdDecompressSync(packed, { chunkSize, maxOutputLength: bytes });
    return data.length === bytes ? Buffer.from((data.buffer as ArrayBuffer).transfer(bytes)) : undefined;
  } catch {
    return undefined;
  }
}

export const damagedPiece = ({ digest }: Piece): SkepError =>
  new SkepError('Unavailable', `layer ${digest.slice(7, 19)} was corrupted in transit`);

export interface SendWatcher {
  onProgress(bytes: number, bytesTotal: number): void;
  onCell(end: WireMessage<'cell'>): void;
}

/** Offers an image to a server, and sends what it wants until it is done. */
export async function sendImage(
  wire: ImageWire,
  image: ImageContent,
  archive: Pick<ImageArchive, 'read'>,
  watcher?: SendWatcher,
): Promise<void> {
  await wire.send(offerOf(image));
  for (;;) {
    const message = await wire.receive(['want', 'cell', 'done']);
    if (message.kind === 'done') return;
    if (message.kind === 'cell') {
      watcher?.onCell(message);
      continue;
    }
    const parts = partsFor(image, message.parts);
    const total = bytesOf(parts);
    let sent = 0;
    for (const piece of piecesOf(parts)) {
      const packed = packPiece(await archive.read(piece));
      await wire.send(packed);
      freeWhole(packed);
      sent += piece.bytes;
      watcher?.onProgress(sent, total);
    }
  }
}
