/** Writes the requested layer pieces to their spool files, where a reader can consume them as they arrive. */
import { free } from '../../base/buffers.ts';
import { damagedPiece, type ImageWire, packedMaxBytes } from '../../base/image-wire.ts';
import { bytesOf, type LayerPart, type Piece, piecesOf } from '../../model/image-content.ts';
import type { PullProgress } from '../core/pull-progress.ts';
import type { SpooledLayer } from './ports.ts';

interface InflowOptions {
  readonly wire: ImageWire;
  readonly files: ReadonlyMap<string, SpooledLayer>;
  readonly onProgress?: ((progress: PullProgress) => void) | undefined;
}

/** Never waits for the reader, so a slow engine does not delay other cells receiving the same push. */
export class Inflow {
  /** Rejects, and closes the connection, if a piece fails to arrive. */
  readonly ended: Promise<void>;
  /** Bytes received so far for each incomplete layer. */
  readonly #arrived: Map<string, number>;
  #step = Promise.withResolvers<void>();
  #hasFailed = false;

  constructor(parts: LayerPart[], options: InflowOptions) {
    this.#arrived = new Map(parts.map(({ digest, from }) => [digest, from]));
    this.ended = this.#fetch(parts, options).catch((error: unknown) => {
      // More pieces may be in flight, so the connection cannot be reused.
      options.wire.fail(error);
      this.#hasFailed = true;
      this.#step.resolve();
      throw error;
    });
    // The caller awaits it later.
    this.ended.catch(() => undefined);
  }

  get isWhole(): boolean {
    return this.#arrived.size === 0;
  }

  /** Resolves when the piece is in its file. */
  async until({ digest, at }: Piece): Promise<void> {
    while ((this.#arrived.get(digest) ?? Infinity) <= at)
      await (this.#hasFailed ? this.ended : this.#step.promise);
  }

  async #fetch(parts: LayerPart[], { wire, files, onProgress }: InflowOptions): Promise<void> {
    if (parts.length === 0) return;
    const progress = { layers: parts.length, bytes: 0, bytesTotal: bytesOf(parts) };
    await wire.send({ kind: 'want', parts });
    for (const piece of piecesOf(parts)) {
      const { digest, at, bytes } = piece;
      const [file, packed] = [files.get(digest), await wire.receivePiece()];
      if (packed.length > packedMaxBytes) throw damagedPiece(piece);
      await file?.write(piece, packed);
      free(packed);
      if (at + bytes === file?.bytes) this.#arrived.delete(digest);
      else this.#arrived.set(digest, at + bytes);
      this.#step.resolve();
      this.#step = Promise.withResolvers();
      progress.bytes += bytes;
      onProgress?.({ ...progress, layersDone: parts.length - this.#arrived.size });
    }
  }
}
