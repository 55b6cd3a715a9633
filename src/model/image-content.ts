/**
 * An image apart from any engine or registry: a config, and the layers whose hashes the config lists. So the hash of the
 * config proves the whole image.
 */
import { z } from 'zod';

export const digestSchema = z.string().regex(/^sha256:[a-f0-9]{64}$/);
/** Engines allow about 127. */
export const layersMax = 512;
export const configMaxBytes = 4 * 1_048_576;

export const imageConfigSchema = z.object({
  os: z.string().max(64),
  architecture: z.string().max(64),
  rootfs: z.object({ diff_ids: z.array(digestSchema).max(layersMax).nullish() }),
});

/** Hash and size of a layer that is not compressed. */
export interface Layer {
  readonly digest: string;
  readonly bytes: number;
}

export interface ImageContent {
  /** The hash of `config`. */
  readonly id: string;
  readonly config: Uint8Array;
  /** As a cell names its own: `linux/x64`. */
  readonly platform: string;
  /** The lowest first. One may appear twice. */
  readonly layers: readonly Layer[];
}

/** The CPUs that Node names differently. */
const nodeNames: Readonly<Record<string, string>> = { amd64: 'x64', '386': 'ia32', ppc64le: 'ppc64' };
export const platformOf = (os = '', arch = '') => ({ os, arch: nodeNames[arch] ?? arch });
export const platformText = ({ os, arch }: { readonly os: string; readonly arch: string }): string =>
  `${os}/${arch}`;

/** Layers travel in pieces of this size. Over a slow line, a piece must arrive before the connection counts as dead. */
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

/** What must travel to meet all wishes. All ends work it out in this order, so a piece needs no header. */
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

/** What `docker save` wrote, checked and ready to be read in any order. */
export interface ImageArchive {
  /** Not empty. */
  readonly images: readonly SavedImage[];
  /** The caller owns the bytes, and may free them. */
  read(piece: Piece): Promise<Uint8Array>;
  close(): Promise<void>;
}
