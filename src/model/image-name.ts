/**
 * Parses image references and builds the ones that cells pass to their engine. Loads no schemas, so any command can
 * import it.
 */

import { containersOf, type WithSidecars } from './sidecar-use.ts';

interface Named {
  readonly image: string;
  readonly imageDigest?: string | undefined;
}

/** The first component is a registry if no repository name could start with it. */
export const isRegistry = (first: string): boolean => first === 'localhost' || /[.:A-Z]/.test(first);

/** Splits `host:5000/team/app:2@sha256:…` into name, tag and digest. */
export function splitImage(image: string): {
  readonly name: string;
  readonly tag: string | undefined;
  readonly digest: string | undefined;
} {
  const at = image.indexOf('@');
  const digest = at < 0 ? undefined : image.slice(at + 1);
  const named = at < 0 ? image : image.slice(0, at);
  const colon = named.indexOf(':', named.lastIndexOf('/') + 1);
  if (colon < 0) return { name: named, tag: undefined, digest };
  return { name: named.slice(0, colon), tag: named.slice(colon + 1), digest };
}

/** Returns the canonical repository name: `nginx` becomes `docker.io/library/nginx`. */
export function repositoryOf(image: string): string {
  const [first = '', ...rest] = splitImage(image).name.split('/');
  if (rest.length === 0) return `docker.io/library/${first}`;
  if (!isRegistry(first)) return `docker.io/${[first, ...rest].join('/')}`;
  if (first !== 'docker.io' && first !== 'index.docker.io') return [first, ...rest].join('/');
  return ['docker.io', ...(rest.length === 1 ? ['library'] : []), ...rest].join('/');
}

/** Returns an image's registry host, such as `docker.io` or `registry.example.org:5000`. */
export const registryHostOf = (image: string): string =>
  (repositoryOf(image).split('/')[0] ?? '').toLowerCase();

/** Returns the canonical image reference. The tag is dropped if there is a digest. */
export function fullImageName(image: string): string {
  const id = imageIdOf(image);
  if (id !== undefined) return id;
  const { tag = 'latest', digest } = splitImage(image);
  return `${repositoryOf(image)}${digest === undefined ? `:${tag}` : `@${digest}`}`;
}

/** Returns the image ID if the reference is one. Engines only resolve IDs locally. */
export function imageIdOf(image: string): string | undefined {
  const id = /^(?:sha256:)?([a-f0-9]{64})$/.exec(image)?.[1];
  return id === undefined ? undefined : `sha256:${id}`;
}

/** Whether the name always means the same image. */
export const isExact = (image: string): boolean =>
  splitImage(image).digest !== undefined || imageIdOf(image) !== undefined;

/** Whether `skep up` generated the tag for a build. Such images are not in any registry. */
export const isBuiltName = (image: string): boolean => /:built-[a-f\d]{16}$/.test(image);

/** Returns the reference that a cell passes to its engine. */
export function imageToRun({ image, imageDigest }: Named): string {
  if (imageDigest === undefined || splitImage(image).digest !== undefined) return image;
  return `${image}@${imageDigest}`;
}

/** Like `imageToRun`, for all of an instance's containers, main container first. */
export const imagesToRun = (work: WithSidecars<Named>): string[] => containersOf<Named>(work).map(imageToRun);

/** Strips the digest for use in hints, because a pinned image gets no updates. Untagged references keep it. */
export const withoutDigest = (image: string): string => image.replace(/(:[\w.-]+)@sha256:\w+$/, '$1');
