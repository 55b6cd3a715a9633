/**
 * Reads `docker save` archives in the legacy or OCI layout. The image list may come last, so all files are first
 * spooled to one temporary file. Layers are looked up by hash, so no path from the archive is ever opened.
 */
import { posix } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { extract } from 'tar-stream';
import { z } from 'zod';
import { errnoOf } from '../../base/core/errno.ts';
import { messageOf, SkepError } from '../../base/core/errors.ts';
import type { ImageArchive, SavedImage } from '../../model/image-content.ts';
import { ArchiveFiles, type Bytes, blobAt, type KnownLayers, NoFile, unpacked } from './archive-files.ts';

/**
 * Throws `InvalidRequest` if the archive is corrupt.
 * @param what names the archive in messages
 * @param folder the directory for the temporary file
 * @param known layers to skip in an OCI archive. New layers are added to it
 */
export async function readArchive(
  source: Bytes,
  what: string,
  folder: string,
  known: KnownLayers = new Map(),
): Promise<ImageArchive> {
  const files = new ArchiveFiles(folder, known);
  try {
    await addAll(files, source, known);
    return files.archive(
      await imagesOf(files).catch((error: unknown) => {
        throw new NoImage(messageOf(error));
      }),
    );
  } catch (error) {
    await files.close();
    if (errnoOf(error) === 'ENOSPC' || error instanceof NoFile) {
      const hint = 'free up space, or set TMPDIR to another directory';
      throw new SkepError(
        'InsufficientResources',
        `cannot unpack ${what} in ${folder}: ${messageOf(error)}`,
        { hint },
      );
    }
    const hint = 'create a new archive: docker save -o FILE IMAGE';
    throw new SkepError('InvalidRequest', `cannot read ${what}: ${plainly(messageOf(error))}`, {
      hint,
      cause: error,
    });
  }
}

/** Whether `readArchive` read the entire archive but found no complete image. */
export const lacksParts = (error: unknown): boolean =>
  error instanceof SkepError && error.cause instanceof NoImage;

class NoImage extends Error {}

function plainly(reason: string): string {
  if (/unexpected end/i.test(reason)) return 'it is truncated, or not a tar archive';
  return /invalid tar header/i.test(reason)
    ? 'it is damaged, or not a tar archive (plain, gzip or zstd)'
    : reason;
}

async function addAll(files: ArchiveFiles, source: Bytes, known: KnownLayers): Promise<void> {
  const tar = extract();
  // A pipeline error also surfaces in the loop below.
  pipeline(unpacked(source), tar).catch(() => undefined);
  for await (const entry of tar) {
    const { type, name } = entry.header;
    const layer = known.get(blobAt(name) ?? '');
    if (type === 'file' && !(layer && known.has(layer.digest))) await files.add(name, entry);
    else entry.resume();
  }
}

const dockerManifestSchema = z.array(
  z.object({ Config: z.string(), RepoTags: z.array(z.string()).nullish() }),
);

const descriptorSchema = z.object({
  digest: z.string(),
  annotations: z.record(z.string(), z.string()).optional(),
});
/** An index, or the manifest of one image. */
const ociSchema = z.object({
  manifests: z.array(descriptorSchema).max(1_000).nullish(),
  config: descriptorSchema.optional(),
});

/**
 * Docker writes both manifest.json and the OCI index. Only the index has all of an image's platforms, and only
 * manifest.json is always complete.
 */
async function imagesOf(files: ArchiveFiles): Promise<SavedImage[]> {
  const images: SavedImage[] = [];
  for (const { Config, RepoTags } of (await files.json(
    files.byPath.get('manifest.json'),
    dockerManifestSchema,
  )) ?? []) {
    const hash = /[a-f0-9]{64}/.exec(Config)?.[0];
    const config =
      hash === undefined ? files.byPath.get(posix.normalize(Config)) : files.byDigest.get(`sha256:${hash}`);
    images.push(await files.image(config, RepoTags ?? []));
  }
  for (const { digest, annotations = {} } of (await files.json(files.byPath.get('index.json'), ociSchema))
    ?.manifests ?? []) {
    const name =
      annotations['io.containerd.image.name'] ?? annotations['org.opencontainers.image.ref.name'] ?? '';
    // Some tools write only the tag there.
    const names = /[:/]/.test(name) ? [name] : [];
    const found = await ociImages(files, digest, names);
    images.push(...found.filter(({ id }) => names.length > 0 || images.every((known) => known.id !== id)));
  }
  if (images.length === 0) throw new Error('it contains no image');
  return images;
}

/** An index also lists platforms whose layers were not saved, so one complete image is enough. */
async function ociImages(
  files: ArchiveFiles,
  digest: string,
  names: readonly string[],
  depth = 0,
): Promise<SavedImage[]> {
  const { manifests, config } = (await files.json(files.byDigest.get(digest), ociSchema)) ?? {};
  if (config !== undefined) return [await files.image(files.byDigest.get(config.digest), names)];
  const images: SavedImage[] = [];
  let failure: unknown = new Error(`manifest ${digest.slice(7, 19)} is missing or damaged`);
  for (const one of depth < 2 ? (manifests ?? []) : []) {
    try {
      if (files.byDigest.has(one.digest))
        images.push(...(await ociImages(files, one.digest, names, depth + 1)));
    } catch (error) {
      failure = error;
    }
  }
  // Build tools store attestations alongside an image, under the platform "unknown".
  const real = images.filter(({ platform }) => !platform.startsWith('unknown/'));
  if (real.length === 0) throw failure;
  return real;
}
