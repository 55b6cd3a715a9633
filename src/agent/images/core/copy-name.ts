/**
 * An engine knows an image's digest only if it pulled the image. Images that were pushed or copied from another cell
 * get a tag that encodes the original name: `web:skep-4f2a…` for `web@sha256:4f2a…`, and `web:skep-copy-of-2` for
 * `web:2`.
 */
import { imageIdOf, splitImage } from '../../../model/image-name.ts';

const tagMaxChars = 128;

/** Returns undefined for an image ID, which needs no name, or if the tag would be too long. */
export function copyName(image: string): string | undefined {
  const { name, tag = 'latest', digest } = splitImage(image);
  const own = digest === undefined ? `skep-copy-of-${tag}` : `skep-${digest.slice('sha256:'.length)}`;
  return imageIdOf(image) !== undefined || own.length > tagMaxChars ? undefined : `${name}:${own}`;
}

/** The inverse of `copyName`. Other names are returned unchanged. */
export const originalName = (name: string): string =>
  name.replace(/:skep-([a-f0-9]{64})$/, '@sha256:$1').replace(':skep-copy-of-', ':');

export const isCopyName = (name: string): boolean => originalName(name) !== name;
