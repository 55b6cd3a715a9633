/** The parts of an image's name, and what a cell asks its engine for. It loads no schema, so every command may use it. */

import { containersOf, type WithSidecars } from './sidecar-use.ts';

interface Named {
  readonly image: string;
  readonly imageDigest?: string | undefined;
}

/** The first part names a registry when no image name could begin with it. */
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

/**
 * The same text for all spellings of one repository: `nginx` is `docker.io/library/nginx`.
 */
export function repositoryOf(image: string): string {
  const [first = '', ...rest] = splitImage(image).name.split('/');
  if (rest.length === 0) return `docker.io/library/${first}`;
  if (!isRegistry(first)) return `docker.io/${[first, ...rest].join('/')}`;
  if (first !== 'docker.io' && first !== 'index.docker.io') return [first, ...rest].join('/');
  return ['docker.io', ...(rest.length === 1 ? ['library'] : []), ...rest].join('/');
}

/** `docker.io`, `registry.example.org:5000`. */
export const registryHostOf = (image: string): string =>
  (repositoryOf(image).split('/')[0] ?? '').toLowerCase();

/** The same text for all spellings of one image. A tag says nothing beside a digest. */
export function fullImageName(image: string): string {
  const id = imageIdOf(image);
  if (id !== undefined) return id;
  const { tag = 'latest', digest } = splitImage(image);
  return `${repositoryOf(image)}${digest === undefined ? `:${tag}` : `@${digest}`}`;
}

/** The id, if this is one and no name. An engine looks only on its own host for it. */
export function imageIdOf(image: string): string | undefined {
  const id = /^(?:sha256:)?([a-f0-9]{64})$/.exec(image)?.[1];
  return id === undefined ? undefined : `sha256:${id}`;
}

/** Whether the name always means the same image. */
export const isExact = (image: string): boolean =>
  splitImage(image).digest !== undefined || imageIdOf(image) !== undefined;

/** Whether `skep up` has made up the tag for a build. No registry has such an image. */
export const isBuiltName = (image: string): boolean => /:built-[a-f\d]{16}$/.test(image);

/** The image as a cell asks its engine for it. */
export function imageToRun({ image, imageDigest }: Named): string {
  if (imageDigest === undefined || splitImage(image).digest !== undefined) return image;
  return `${image}@${imageDigest}`;
}

/** The same for all containers of an instance, the main one first. */
export const imagesToRun = (work: WithSidecars<Named>): string[] => containersOf<Named>(work).map(imageToRun);

/** For advice: an image that is named by its digest gets no more updates. One without a tag keeps it. */
export const withoutDigest = (image: string): string => image.replace(/(:[\w.-]+)@sha256:\w+$/, '$1');
