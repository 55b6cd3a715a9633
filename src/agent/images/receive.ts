/** Receives the layers of an image that this host lacks, checks their hashes, and gives them to the engine. */
import { createHash } from 'node:crypto';
import { free, freeWhole } from '../../base/buffers.ts';
import { messageOf, SkepError } from '../../base/core/errors.ts';
import { type ImageWire, unpackPiece } from '../../base/image-wire.ts';
import type { Log } from '../../base/log.ts';
import {
  bytesOf,
  distinctLayers,
  type ImageContent,
  type Layer,
  type LayerPart,
  partsFor,
  pieceBytes,
  piecesOf,
} from '../../model/image-content.ts';
import { causeOf } from '../core/start-error.ts';
import type { PullProgress } from './core/pull-progress.ts';
import type { BaseImage, ImageEngine, ImageNames, LayerSpool, SpooledLayer } from './ports.ts';

export interface ArrivalOptions {
  readonly engine: ImageEngine;
  readonly spool: LayerSpool;
  readonly log: Log;
  readonly wire: ImageWire;
  readonly content: ImageContent;
  readonly names: ImageNames;
  readonly onProgress?: ((progress: PullProgress) => void) | undefined;
}

class DamagedLayer extends SkepError {}

/** The engine or the server has gone away. A later try can use what has arrived. */
export const isInterruption = (error: unknown): boolean =>
  error instanceof SkepError && error.code === 'Unavailable' && !(error instanceof DamagedLayer);

export class Arrival {
  readonly #options: ArrivalOptions;
  readonly #files = new Map<string, SpooledLayer>();

  constructor(options: ArrivalOptions) {
    this.#options = options;
  }

  /** Returns the engine's id. After a `disk-full` you may call it again. */
  async receive(): Promise<string> {
    const { engine, content, wire, log } = this.#options;
    const base = await engine.baseOf(content, wire.signal);
    try {
      return await this.#fetchAndLoad(content.layers.slice(base?.layers));
    } catch (error) {
      const isFinal =
        wire.signal.aborted ||
        isInterruption(error) ||
        error instanceof DamagedLayer ||
        causeOf(error).code === 'disk-full';
      if (base === undefined || isFinal) throw error;
    }
    // Docker's containerd store wants the layers that it has only in compressed form. What this host cannot supply is asked for.
    await this.#takeFrom(base).catch((error: unknown) =>
      log.warn('image.base_unread', { image: base.image, reason: messageOf(error) }),
    );
    return await this.#fetchAndLoad(content.layers);
  }

  /** @param keep what has arrived, for the next try */
  async close(keep: boolean): Promise<void> {
    const files = [...this.#files.values()];
    this.#files.clear();
    await Promise.all(files.map((file) => file.close(keep)));
  }

  /** Tries twice, because a power cut may have damaged what an earlier transfer left. */
  async #fetchAndLoad(layers: readonly Layer[], isLastTry = false): Promise<string> {
    const { engine, content, names, wire } = this.#options;
    await this.#fetch(await this.#missing(layers));
    const files = [...this.#files.values()].map((file) => ({ ...file, read: () => checked(file) }));
    try {
      return await engine.load(content, names, files, wire.signal, () => this.close(false));
    } catch (error) {
      if (isLastTry || !(error instanceof DamagedLayer)) throw error;
      return await this.#fetchAndLoad(layers, true);
    }
  }

  async #missing(layers: readonly Layer[]): Promise<LayerPart[]> {
    const { spool, content } = this.#options;
    const options: LayerPart[] = [];
    for (const layer of distinctLayers(layers)) {
      const file = this.#files.get(layer.digest) ?? (await spool.open(layer));
      this.#files.set(layer.digest, file);
      const size = await file.size();
      if (size < layer.bytes) options.push({ ...layer, from: size - (size % pieceBytes) });
    }
    if (options.length > 0) await spool.needRoom(bytesOf(options));
    return partsFor(content, options);
  }

  async #fetch(parts: LayerPart[]): Promise<void> {
    if (parts.length === 0) return;
    const { wire, onProgress } = this.#options;
    const progress = { layers: parts.length, layersDone: 0, bytes: 0, bytesTotal: bytesOf(parts) };
    try {
      await wire.send({ kind: 'want', parts });
      for (const piece of piecesOf(parts)) {
        const file = this.#files.get(piece.digest);
        const packed = await wire.receivePiece();
        const data = unpackPiece(packed, piece);
        free(packed);
        await file?.write(data, piece.at);
        freeWhole(data);
        progress.bytes += piece.bytes;
        if (piece.at + piece.bytes === file?.bytes) progress.layersDone += 1;
        onProgress?.({ ...progress });
      }
    } catch (error) {
      // More pieces may be on their way, so nothing else can be asked on this connection.
      wire.fail(error);
      throw error;
    }
  }

  async #takeFrom({ image, layers }: BaseImage): Promise<void> {
    const { engine, content, wire } = this.#options;
    const parts = await this.#missing(content.layers.slice(0, layers));
    const archive = await engine.save(image, wire.signal);
    try {
      for (const piece of piecesOf(parts))
        await this.#files.get(piece.digest)?.write(await archive.read(piece), piece.at);
    } finally {
      await archive.close();
    }
  }
}

/** Hashes the very bytes that the engine gets. If this throws, the engine never sees the end of the image. */
async function* checked(file: SpooledLayer): AsyncGenerator<Uint8Array> {
  const hash = createHash('sha256');
  for await (const data of file.read()) {
    hash.update(data);
    yield data;
  }
  if (`sha256:${hash.digest('hex')}` === file.digest) return;
  await file.empty();
  throw new DamagedLayer(
    'Unavailable',
    `layer ${file.digest.slice(7, 19)} does not have the hash that the image names`,
  );
}
