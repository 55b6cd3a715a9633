/**
 * An engine-independent image: a config, and the layers whose hashes it lists. The config's hash therefore verifies the
 * whole image.
 */
import { z } from 'zod';

export const digestSchema = z.string().regex(/^sha256:[a-f0-9]{64}$/);
/** Well above the roughly 127 layers that engines allow. */
export const layersMax = 512;
export const configMaxBytes = 4 * 1_048_576;

export const imageConfigSchema = z.object({
  os: z.string().max(64),
  architecture: z.string().max(64),
  rootfs: z.object({ diff_ids: z.array(digestSchema).max(layersMax).nullish() }),
});

/** Hash and size of an uncompressed layer. */
export interface Layer {
  readonly digest: string;
  readonly bytes: number;
}

export interface ImageContent {
  /** The hash of `config`. */
  readonly id: string;
  readonly config: Uint8Array;
  /** In the format that cells report, such as `linux/x64`. */
  readonly platform: string;
  /** Base layer first. May contain duplicates. */
  readonly layers: readonly Layer[];
}

/** Architectures that have a different name in Node. */
const nodeNames: Readonly<Record<string, string>> = { amd64: 'x64', '386': 'ia32', ppc64le: 'ppc64' };
export const platformOf = (os = '', arch = '') => ({ os, arch: nodeNames[arch] ?? arch });
export const platformText = ({ os, arch }: { readonly os: string; readonly arch: string }): string =>
  `${os}/${arch}`;

/** Chunk size for layer transfers. Small enough to arrive over a slow link before the connection times out. */
export const pieceBytes = 256 * 1_024;

/** The rest of a layer. `from` is a multiple of `pieceBytes`. */
export interface LayerPart extends Layer {
  readonly from: number;
}

export const bytesOf = (parts: readonly (Layer | LayerPart)[]): number =>
  parts.reduce((sum, part) => sum + part.bytes - ('from' in part ? part.from : 0), 0);

export const distinctLayers = (layers: readonly Layer[]): Layer[] => [
  ...new Map(layers.map((layer) => [layer.digest, layer])).values(),
];

/**
 * Returns the layer parts that satisfy all requests. Sender and receivers compute the same order, so chunks need no
 * header.
 */
export function partsFor(
  { layers }: Pick<ImageContent, 'layers'>,
  options: readonly Pick<LayerPart, 'digest' | 'from'>[],
): LayerPart[] {
  const byLayer = Map.groupBy(options, ({ digest }) => digest);
  return distinctLayers(layers).flatMap((layer) => {
    const from = Math.min(...(byLayer.get(layer.digest) ?? []).map((request) => request.from));
    return from < layer.bytes ? [{ ...layer, from }] : [];
  });
}

export interface Piece {
  readonly digest: string;
  readonly at: number;
  readonly bytes: number;
}

export function* piecesOf(parts: readonly LayerPart[]): Generator<Piece> {
  for (const { digest, from, bytes } of parts) {
    for (let at = from; at < bytes; at += pieceBytes)
      yield { digest, at, bytes: Math.min(pieceBytes, bytes - at) };
  }
}

export interface SavedImage extends ImageContent {
  readonly names: readonly string[];
}

/** A validated `docker save` archive, with random access. */
export interface ImageArchive {
  /** The images in the archive. Never empty. */
  readonly images: readonly SavedImage[];
  /** Reads a piece. The caller owns the returned bytes and may free them. */
  read(piece: Piece): Promise<Uint8Array>;
  close(): Promise<void>;
}
