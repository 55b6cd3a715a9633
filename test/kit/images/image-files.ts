/** Synthetic images, and their archives in the formats that engines write. */
import { hash } from 'node:crypto';
import { buffer } from 'node:stream/consumers';
import { gzipSync } from 'node:zlib';
import { pack } from 'tar-stream';

export type ArchiveFiles = Record<string, Buffer | string>;

export interface MadeImage {
  readonly id: string;
  readonly config: Buffer;
  readonly layers: readonly Buffer[];
}

export const digestOf = (data: Buffer | string): string => `sha256:${hash('sha256', data)}`;

export function tarOf(files: ArchiveFiles, mtime = new Date()): Promise<Buffer> {
  const tar = pack();
  for (const [name, data] of Object.entries(files)) tar.entry({ name, mtime }, data);
  tar.finalize();
  return buffer(tar);
}

export function imageOf(layers: readonly Buffer[], architecture = 'amd64', more = {}): MadeImage {
  const rootfs = { type: 'layers', diff_ids: layers.map(digestOf) };
  const config = Buffer.from(JSON.stringify({ os: 'linux', architecture, config: {}, rootfs, ...more }));
  return { id: digestOf(config), config, layers };
}

/** The archive layout of Docker before version 25. */
export function oldLayout({ id, config, layers }: MadeImage, name?: string): ArchiveFiles {
  const files = Object.fromEntries(layers.map((layer, place) => [`${place}/layer.tar`, layer]));
  const manifest = {
    Config: `${id.slice(7)}.json`,
    RepoTags: name ? [name] : null,
    Layers: Object.keys(files),
  };
  return { ...files, [manifest.Config]: config, 'manifest.json': JSON.stringify([manifest]) };
}

/** Builds an OCI layout with compressed layers, whose index also lists a platform that was not saved. */
export function ociLayout(
  platforms: readonly MadeImage[],
  name: string,
  compress: (layer: Buffer) => Buffer = gzipSync,
): ArchiveFiles {
  const files: ArchiveFiles = {};
  const blob = (data: Buffer | string) => {
    files[`blobs/${digestOf(data).replace(':', '/')}`] = data;
    return { digest: digestOf(data) };
  };
  const manifests = platforms.map(({ config, layers }) =>
    blob(JSON.stringify({ config: blob(config), layers: layers.map((layer) => blob(compress(layer))) })),
  );
  const index = blob(JSON.stringify({ manifests: [{ digest: digestOf('not saved') }, ...manifests] }));
  const annotations = { 'io.containerd.image.name': name };
  return { ...files, 'index.json': JSON.stringify({ manifests: [{ ...index, annotations }] }) };
}
