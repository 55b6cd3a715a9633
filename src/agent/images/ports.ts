/** What a cell needs to send and receive images. */
import type { ImageCopies } from '../../api/images/image-copies.ts';
import type { ImageArchive, ImageContent, Layer, Piece } from '../../model/image-content.ts';

/** The local image that shares the most leading layers with a given image. */
export interface BaseImage {
  readonly image: string;
  readonly layers: number;
}

/** The names to register an image under. */
export interface ImageNames {
  /** The image reference from the definition, with a tag or a digest. */
  readonly copyOf: string;
  /** A tag that moves to this image. */
  readonly tag?: string | undefined;
}

export interface LayerData extends Layer {
  /** The reader owns each chunk, and may free it. */
  read(): AsyncIterable<Uint8Array>;
}

/** `save` and `load` of the container engine. */
export interface ImageEngine {
  copies(images: readonly string[], signal: AbortSignal): Promise<ImageCopies>;
  save(image: string, signal: AbortSignal): Promise<ImageArchive>;
  /** Passes the image to `use` as a `docker load` tar, tagged so that a cell can find it under `names`. */
  pack(
    image: string,
    names: readonly string[],
    use: (content: ImageContent, tar: AsyncIterable<Uint8Array>) => Promise<void>,
    signal: AbortSignal,
  ): Promise<void>;
  /** Loads what `pack` has written, unless the engine has the image, and tags it. */
  unpack(
    image: { readonly id: string; readonly names: readonly string[] },
    tar: () => AsyncIterable<Uint8Array>,
    signal: AbortSignal,
  ): Promise<void>;
  baseOf(content: ImageContent, signal: AbortSignal): Promise<BaseImage | undefined>;
  /** Tags the image and returns its engine ID, or returns undefined if the engine lacks it. */
  name(content: ImageContent, names: ImageNames, signal: AbortSignal): Promise<string | undefined>;
  /**
   * Returns the engine's id.
   * @param layers may still be arriving. Those of the base image may be left out, but not every engine accepts that
   * @param onTaken runs before the disk is synced, so files that it deletes need never be written
   */
  load(
    content: ImageContent,
    names: ImageNames,
    layers: readonly LayerData[],
    signal: AbortSignal,
    onTaken?: () => Promise<void>,
  ): Promise<string>;
}

/**
 * A layer in transit, stored as compressed pieces. Concurrent transfers are safe because they write identical pieces.
 */
export interface SpooledLayer extends Layer {
  /** Returns the number of layer bytes covered by complete pieces. */
  size(): Promise<number>;
  /** @param packed at most `packedMaxBytes` */
  write(piece: Piece, packed: Uint8Array): Promise<void>;
  /** The caller owns the bytes. A power cut may have damaged them. */
  read(piece: Piece): Promise<Uint8Array>;
  /** Discards all stored pieces. */
  empty(): Promise<void>;
  /** @param keep whether to retain the pieces for a later transfer */
  close(keep: boolean): Promise<void>;
}

/** Keeps layers on disk until the engine has them, so that a transfer can resume. */
export interface LayerSpool {
  open(layer: Layer): Promise<SpooledLayer>;
  /** Throws `disk-full` unless the disk has space for `bytes`. */
  needRoom(bytes: number): Promise<void>;
  /** Deletes layers that have not been written to for `ageMs`. Never throws. */
  sweep(ageMs: number): Promise<void>;
}
