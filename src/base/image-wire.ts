/**
 * The image transfer protocol. The sender makes an `offer`. The receiver replies with `want` and gets those layers as
 * compressed pieces. It may request more, and finishes with `done`. Either side may send `error` instead.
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

/** The message size limit, chosen to fit an offer, which is the largest message. */
export const wireMaxBytes = 2 * configMaxBytes;
/** The deadline for a peer that only has to read or write its disk. */
export const pieceDeadlineMs = 60_000;
/** The deadline for a peer whose engine is saving or loading an image, which reports no progress. */
export const engineDeadlineMs = 30 * 60_000;
/** The deadline for the server, which may be busy with other cells and enforces its own deadline for each. */
const serverDeadlineMs = 24 * 3_600_000;

const size = z.number().int().min(0);

const messageSchema = z.discriminatedUnion('kind', [
  z.object({
    kind: z.literal('offer'),
    /** The image config, in base64. */
    config: z.string(),
    sizes: z.array(size).max(layersMax),
    /** Set by a server if a user pushed the image. Otherwise it is a copy of a registry image. */
    isPushed: z.boolean().optional(),
  }),
  z.object({
    kind: z.literal('want'),
    parts: z.array(z.object({ digest: digestSchema, from: size.multipleOf(pieceBytes) })).max(layersMax),
  }),
  z.object({ kind: z.literal('done') }),
  /** The first response to a cell's image request: whether the server is searching for a copy. */
  z.object({ kind: z.literal('search'), isOn: z.boolean() }),
  /** Reports one cell's result to a pushing client. */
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

  /** @param peer the peer's name, for error messages */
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
    // If sending fails, look for an error that the peer sent before disconnecting.
    await this.#inTime(
      deadlineMs,
      sent.catch(async () => {
        for (;;) await this.#wire.next();
      }),
    );
  }

  /** Rethrows the peer's error, and throws `Unavailable` for an unexpected message. */
  async receive<K extends Message['kind']>(
    kinds: readonly K[],
    deadlineMs = serverDeadlineMs,
  ): Promise<WireMessage<K>> {
    const message = await this.#inTime(deadlineMs, this.#wire.next());
    if (message instanceof Uint8Array || !kinds.includes(message.kind as K)) throw this.#unexpected();
    return message as WireMessage<K>;
  }

  /** Returns the next piece, still compressed. */
  async receivePiece(deadlineMs = serverDeadlineMs): Promise<Uint8Array> {
    const message = await this.#inTime(deadlineMs, this.#wire.next());
    if (message instanceof Uint8Array) return message;
    throw this.#unexpected();
  }

  /** Runs `work` and closes the connection. Sends any error to the peer. */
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

  /** Sends the error to the peer and closes. The socket flushes pending data first. */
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
 * Parses an image config. Throws `InvalidRequest` if it is invalid.
 * @param sizeOf returns the size of each layer that the config lists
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

/** Each side computes the image ID itself instead of trusting the sender. */
export const offered = ({ config, sizes }: WireMessage<'offer'>): ImageContent =>
  contentOf(Buffer.from(config, 'base64'), (_, place) => sizes[place]);

/** Allows for zstd making a piece slightly larger. */
export const packedMaxBytes = pieceBytes + 2_048;
/** Large enough for a whole chunk, so zstd needs only one call and no separate window buffer. */
const chunkSize = packedMaxBytes;
const fastest = { chunkSize, params: { [constants.ZSTD_c_compressionLevel]: 1 } };

/**
 * Frees `data`. Free the result with `freeWhole`. Runs synchronously: it takes under 1 ms, and would use twice the CPU
 * time in the thread pool.
 */
export function packPiece(data: Uint8Array): Uint8Array {
  const packed = zstdCompressSync(data, fastest);
  free(data);
  return packed;
}

/** Returns undefined if the piece is corrupt. Free the result with `free`. */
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

/** Offers an image to a server and sends the requested layers until the server is done. */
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
