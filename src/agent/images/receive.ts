/** Receives the image layers that this host lacks, verifying their hashes while streaming them to the engine. */
import { createHash } from 'node:crypto';
import { free, freeWhole } from '../../base/buffers.ts';
import { messageOf, SkepError } from '../../base/core/errors.ts';
import { damagedPiece, type ImageWire, packPiece, unpackPiece } from '../../base/image-wire.ts';
import type { Log } from '../../base/log.ts';
import {
  bytesOf,
  distinctLayers,
  type ImageContent,
  type Layer,
  type LayerPart,
  partsFor,
  piecesOf,
} from '../../model/image-content.ts';
import type { PullProgress } from '../core/pull-progress.ts';
import { causeOf } from '../core/start-error.ts';
import { Inflow } from './inflow.ts';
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

class DamagedLayer extends SkepError {
  readonly file: SpooledLayer;

  constructor(file: SpooledLayer, message: string) {
    super('Unavailable', message);
    this.file = file;
  }
}

/** True if the engine or server became unavailable. A retry can reuse the data received so far. */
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
    // Docker's containerd store also requires the layers that it holds only in compressed form. Any that this host
    // cannot supply are requested from the sender.
    await this.#takeFrom(base).catch((error: unknown) =>
      log.warn('image.base_unread', { image: base.image, reason: messageOf(error) }),
    );
    return await this.#fetchAndLoad(content.layers);
  }

  /** @param keep whether to retain the received data for the next attempt */
  async close(keep: boolean): Promise<void> {
    const files = [...this.#files.values()];
    this.#files.clear();
    await Promise.all(files.map((file) => file.close(keep)));
  }

  /** Tries twice, because a power cut may have damaged what an earlier transfer left. */
  async #fetchAndLoad(layers: readonly Layer[], isLastTry = false): Promise<string> {
    const inflow = new Inflow(await this.#missing(layers), { ...this.#options, files: this.#files });
    try {
      return await this.#load(inflow);
    } catch (error) {
      if (!(error instanceof DamagedLayer)) throw error;
      await error.file.empty();
      if (isLastTry) throw error;
      return await this.#fetchAndLoad(layers, true);
    }
  }

  /** Settles only after the inflow has ended. If both fail, throws the inflow's error. */
  async #load(inflow: Inflow): Promise<string> {
    const { engine, content, names, wire } = this.#options;
    const layers = [...this.#files.values()].map((file) => ({ ...file, read: () => checked(file, inflow) }));
    const onTaken = () => inflow.ended.then(() => this.close(false));
    try {
      return await engine.load(content, names, layers, wire.signal, onTaken);
    } catch (error) {
      const wasEarly = !inflow.isWhole;
      await inflow.ended;
      if (!wasEarly || error instanceof DamagedLayer) throw error;
    }
    // On a slow connection, the engine may restart or time out before the last piece arrives.
    return await this.#load(inflow);
  }

  async #missing(layers: readonly Layer[]): Promise<LayerPart[]> {
    const { spool, content } = this.#options;
    const options: LayerPart[] = [];
    for (const layer of distinctLayers(layers)) {
      const file = this.#files.get(layer.digest) ?? (await spool.open(layer));
      this.#files.set(layer.digest, file);
      const from = await file.size();
      if (from < layer.bytes) options.push({ ...layer, from });
    }
    if (options.length > 0) await spool.needRoom(bytesOf(options));
    return partsFor(content, options);
  }

  async #takeFrom({ image, layers }: BaseImage): Promise<void> {
    const { engine, content, wire } = this.#options;
    const parts = await this.#missing(content.layers.slice(0, layers));
    const archive = await engine.save(image, wire.signal);
    try {
      for (const piece of piecesOf(parts)) {
        const packed = packPiece(await archive.read(piece));
        await this.#files.get(piece.digest)?.write(piece, packed);
        freeWhole(packed);
      }
    } finally {
      await archive.close();
    }
  }
}

/** Hashes exactly the bytes passed to the engine. If this throws, the engine never sees the end of the image. */
async function* checked(file: SpooledLayer, inflow: Inflow): AsyncGenerator<Uint8Array> {
  const { digest, bytes } = file;
  const hash = createHash('sha256');
  for (const piece of piecesOf([{ digest, bytes, from: 0 }])) {
    await inflow.until(piece);
    const packed = await file.read(piece);
    const data = unpackPiece(packed, piece);
    if (data === undefined) throw new DamagedLayer(file, damagedPiece(piece).message);
    free(packed);
    hash.update(data);
    yield data;
  }
  if (`sha256:${hash.digest('hex')}` !== digest)
    throw new DamagedLayer(file, `layer ${digest.slice(7, 19)} does not match the digest in the image`);
}
