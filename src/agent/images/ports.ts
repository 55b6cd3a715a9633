/** What a cell needs to send and receive images. */
import type { ImageCopies } from '../../api/images/image-copies.ts';
import type { ImageArchive, ImageContent, Layer, Piece } from '../../model/image-content.ts';

/** The image of this host that begins with the most layers of another one. */
export interface BaseImage {
  readonly image: string;
  readonly layers: number;
}

/** How an image is to be found. */
export interface ImageNames {
  /** As a definition names it, with a tag or a digest. */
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
  /** Gives `use` the image as a tar for `docker load`, with the tags by which a cell finds it under these names. */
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
  /** If the engine has the image, this names it and returns the engine's id. */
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

/** A layer on its way, in compressed pieces. Several transfers may write it at once, because they write the same pieces. */
export interface SpooledLayer extends Layer {
  /** How many bytes of the layer its whole pieces hold. */
  size(): Promise<number>;
  /** @param packed at most `packedMaxBytes` */
  write(piece: Piece, packed: Uint8Array): Promise<void>;
  /** The caller owns the bytes. A power cut may have damaged them. */
  read(piece: Piece): Promise<Uint8Array>;
  /** Forgets what is here. */
  empty(): Promise<void>;
  /** @param keep for a later transfer */
  close(keep: boolean): Promise<void>;
}

/** Keeps layers on disk until the engine has them, so that a transfer can resume. */
export interface LayerSpool {
  open(layer: Layer): Promise<SpooledLayer>;
  /** Throws a `disk-full` unless so much fits. */
  needRoom(bytes: number): Promise<void>;
  /** Deletes layers that nobody has written for so long. Never throws. */
  sweep(ageMs: number): Promise<void>;
}
