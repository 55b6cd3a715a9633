/** What a cell says about an image: what its host has under the name, and what the registry has. */

import { z } from 'zod';
import { digestSchema } from '../../model/image-watch.ts';
import { sourceSchema } from '../../model/registry.ts';

/** As a cell names its own: `linux`, `x64`. */
const platformSchema = z.object({ os: z.string().max(64), arch: z.string().max(64) });
export type Platform = Readonly<z.infer<typeof platformSchema>>;

const listMax = 256;
const textSchema = z.string().max(4_096);

export const heldImageSchema = z.object({
  /** The engine's id, which is made from the content. */
  id: textSchema,
  /** The same for one image on every engine. Absent: the cell is older, or its engine cannot tell. */
  fingerprint: textSchema.optional(),
  /** `false`: somebody built or loaded it on the host, so no registry can say more about it. */
  isFromRegistry: z.boolean(),
  /** Its digest in the named repository, according to the engine. Older agents omit it. */
  repoDigest: textSchema.optional(),
  platform: platformSchema,
  /** Directories that the image declares as a `VOLUME`. */
  volumes: z.array(textSchema).max(listMax),
  entrypoint: z.array(textSchema).max(listMax),
});
export type HeldImage = Readonly<z.infer<typeof heldImageSchema>>;

/** Absent: the host has no such image. */
export const heldAnswerSchema = z.object({ held: heldImageSchema.optional() });

export const registryImageSchema = z.object({
  digest: z.string().regex(/^sha256:[a-f0-9]{64}$/),
  /** Empty: the registry does not say. */
  platforms: z.array(platformSchema).max(listMax),
});
export type RegistryImage = Readonly<z.infer<typeof registryImageSchema>>;

/** A name with a tag and a digest. */
export const imageMaxChars = 1_024;
const sources = z.array(sourceSchema).optional();

const newsQuestionSchema = z.object({
  image: z.string().max(imageMaxChars),
  sources: z.array(sourceSchema),
  /** Find the major version of a tag such as `latest`. That takes more requests. */
  wantsMajor: z.boolean(),
  /** The digests that run. `differsFrom`: the two were compared before. */
  running: z.array(z.object({ digest: digestSchema, differsFrom: digestSchema.optional() })).optional(),
  /** Those of the cells, such as `linux/x64`. */
  platforms: z.array(z.string()).optional(),
});
export type NewsQuestion = z.infer<typeof newsQuestionSchema>;

const tagSchema = z.string().regex(/^[\w.-]{1,128}$/);

export const imageNewsSchema = z.object({
  /** What the tag means now. Absent: the registry did not say. */
  digest: digestSchema.optional(),
  major: z.string().max(64).optional(),
  /** The newest tag of the same series, if it is another one. */
  later: z.object({ tag: tagSchema, digest: digestSchema }).optional(),
  /** Without a later tag: the highest version of any series. Absent: no other tag was compared. */
  highestTag: tagSchema.optional(),
  /** The running digests from which `digest` differs only for other platforms. */
  sameAs: z.array(digestSchema).optional(),
  failure: textSchema.optional(),
  /** For so long the registry wants no request. */
  retryAfterMs: z.number().min(0).optional(),
});
export type ImageNews = z.infer<typeof imageNewsSchema>;

/** A cell asks where to pull the images of a registry, and with which logins. */
export const sourcesRequest = {
  params: z.object({ host: z.string().max(512), repository: z.string().max(1_024).optional() }),
  result: z.object({ sources }),
};

/** The streams that a server may ask a cell for. */
export const imageQuestions = [
  /** One frame about an image: what the host has under this name or, with `inRegistry`, what the registry has. */
  z.object({
    kind: z.literal('image'),
    image: z.string().max(imageMaxChars),
    inRegistry: z.boolean(),
    sources,
  }),
  /** One frame that says whether the registry has a newer image. */
  newsQuestionSchema.extend({ kind: z.literal('imageNews') }),
  /** One frame with all images of the host. */
  z.object({ kind: z.literal('images') }),
  /** One frame that says whether the image is gone. */
  z.object({ kind: z.literal('removeImage'), id: z.string().max(200) }),
  /** One frame with the images that Skep has brought and nothing names. With `ids`: those that it has removed. */
  z.object({ kind: z.literal('pruneImages'), ids: z.array(z.string().max(200)).optional() }),
  /** One empty frame, if the registry takes this login. */
  z.object({ kind: z.literal('login'), source: sourceSchema }),
] as const;
