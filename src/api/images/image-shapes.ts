/** Schemas for what a cell reports about an image, both locally and in the registry. */

import { z } from 'zod';
import { digestSchema } from '../../model/image-watch.ts';
import { postgresImageSchema } from '../../model/postgres-upgrade.ts';
import { sourceSchema } from '../../model/registry.ts';

/** A platform in the form that hosts report, such as `linux` and `x64`. */
const platformSchema = z.object({ os: z.string().max(64), arch: z.string().max(64) });
export type Platform = Readonly<z.infer<typeof platformSchema>>;

const listMax = 256;
const textSchema = z.string().max(4_096);

export const heldImageSchema = z.object({
  /** The engine's content-derived image ID. */
  id: textSchema,
  /** Identifies the image across engines. Omitted if the engine cannot provide it. */
  fingerprint: textSchema.optional(),
  /** False if the image was built or loaded locally, so no registry has information about it. */
  isFromRegistry: z.boolean(),
  /** True if the host lacks the tag, and has a copy from another host instead. */
  isCopy: z.boolean().optional(),
  /** Its digest in the named repository, according to the engine. */
  repoDigest: textSchema.optional(),
  platform: platformSchema,
  /** Directories that the image declares as a `VOLUME`. */
  volumes: z.array(textSchema).max(listMax),
  entrypoint: z.array(textSchema).max(listMax),
  /** True if the image exposes a port. */
  hasPorts: z.boolean().optional(),
  /** True if the image has a `HEALTHCHECK`. */
  hasHealthcheck: z.boolean().optional(),
  /** Omitted unless the image contains PostgreSQL. */
  postgres: postgresImageSchema.optional(),
});
export type HeldImage = Readonly<z.infer<typeof heldImageSchema>>;

/** `held` is omitted if the host does not have the image. */
export const heldAnswerSchema = z.object({ held: heldImageSchema.optional() });

export const registryImageSchema = z.object({
  digest: z.string().regex(/^sha256:[a-f0-9]{64}$/),
  /** Empty if the registry does not report platforms. */
  platforms: z.array(platformSchema).max(listMax),
});
export type RegistryImage = Readonly<z.infer<typeof registryImageSchema>>;

/** The maximum length of an image reference, including its tag and digest. */
export const imageMaxChars = 1_024;
const sources = z.array(sourceSchema).optional();

const newsQuestionSchema = z.object({
  image: z.string().max(imageMaxChars),
  sources: z.array(sourceSchema),
  /** Also finds the major version behind a tag such as `latest`, which takes extra requests. */
  wantsMajor: z.boolean(),
  /** The running digests. `differsFrom` is a digest that was already compared and found to differ. */
  running: z.array(z.object({ digest: digestSchema, differsFrom: digestSchema.optional() })).optional(),
  /** The hosts' platforms, such as `linux/x64`. */
  platforms: z.array(z.string()).optional(),
});
export type NewsQuestion = z.infer<typeof newsQuestionSchema>;

const tagSchema = z.string().regex(/^[\w.-]{1,128}$/);

export const imageNewsSchema = z.object({
  /** The digest that the tag currently points to, if the registry reported it. */
  digest: digestSchema.optional(),
  major: z.string().max(64).optional(),
  /** The newest tag in the same series, if it differs from the current one. */
  later: z.object({ tag: tagSchema, digest: digestSchema }).optional(),
  /** If there is no later tag, the highest version in any series. Omitted if no other tag was compared. */
  highestTag: tagSchema.optional(),
  /** The running digests from which `digest` differs only for other platforms. */
  sameAs: z.array(digestSchema).optional(),
  failure: textSchema.optional(),
  /** How long the registry asked clients to wait before retrying. */
  retryAfterMs: z.number().min(0).optional(),
});
export type ImageNews = z.infer<typeof imageNewsSchema>;

/** A cell's request for the sources and credentials to pull a registry's images with. */
export const sourcesRequest = {
  params: z.object({ host: z.string().max(512), repository: z.string().max(1_024).optional() }),
  result: z.object({ sources }),
};

/** The image requests that a server can send to a host. */
export const imageQuestions = [
  /** Looks up an image on the host or, with `inRegistry`, in the registry. The response is one frame. */
  z.object({
    kind: z.literal('image'),
    image: z.string().max(imageMaxChars),
    inRegistry: z.boolean(),
    sources,
  }),
  /** Checks whether the registry has a newer image. The response is one frame. */
  newsQuestionSchema.extend({ kind: z.literal('imageNews') }),
  /** Lists all images on the host. The response is one frame. */
  z.object({ kind: z.literal('images') }),
  /** Removes an image. The response is one frame that reports whether it is gone. */
  z.object({ kind: z.literal('removeImage'), id: z.string().max(200) }),
  /**
   * One frame with the unreferenced images that Skep put on the host. With `ids`, removes them and lists those removed.
   */
  z.object({ kind: z.literal('pruneImages'), ids: z.array(z.string().max(200)).optional() }),
  /** One empty frame if the registry accepts the credentials. */
  z.object({ kind: z.literal('login'), source: sourceSchema }),
] as const;
