/**
 * Secrets and files: content that the cluster keeps in versions and gives to containers. Both work alike, so the code
 * calls both secrets. Only the kind `secret` is encrypted and never shown.
 */
import { z } from 'zod';

export const secretKindSchema = z.enum(['secret', 'file']);
export type SecretKind = z.infer<typeof secretKindSchema>;

/** It becomes a part of store keys, and the name of a file. */
export const secretNameSchema = z
  .string()
  .max(128)
  .regex(
    /^\w[\w.-]*$/,
    'may only contain letters, digits, ".", "_" and "-", and must not start with "." or "-"',
  );

export const secretVersionSchema = z.number().int().min(1).max(999_999_999);

const ownerSchema = z
  .number()
  .int()
  .min(0)
  .max(2 ** 31 - 1);

export const reloadSignalSchema = z.enum(['SIGHUP', 'SIGUSR1', 'SIGUSR2', 'SIGWINCH']);

const useSchema = z
  .object({
    /** Name of the secret or file. */
    name: secretNameSchema,
    /** Defaults to the latest version. Omitted with `signal`, which always uses the latest. */
    version: secretVersionSchema.optional(),
    /** The file in the container. Default: `/run/secrets/NAME` or `/run/files/NAME`. */
    path: z
      .string()
      .max(1_024)
      // The engine separates the parts of a mount with colons.
      .regex(
        /^(\/(?!\.\.?(\/|$))[^/:\p{Cc}]+)+$/u,
        'must be the absolute path of a file, without ":" and ".."',
      )
      .optional(),
    /** The owner of the file. Default: 0. */
    uid: ownerSchema.optional(),
    /** Its group. Default: 0. */
    gid: ownerSchema.optional(),
    /** Octal. Default: `0444`, or `0440` with `uid` or `gid`. */
    mode: z
      .string()
      .regex(/^0?[0-7]{3}$/, 'must be octal, such as 0400')
      .optional(),
    /** Sets this environment variable instead of mounting a file. The engine stores it in plaintext. */
    env: z
      .string()
      .max(256)
      .regex(/^[^=\s\p{Cc}]+$/u, 'must be the name of an environment variable')
      .optional(),
    /** Substitutes `${NAME}` in the environment, command, entrypoint and checks instead of mounting a file. */
    ref: z
      .string()
      .max(256)
      .regex(/^[\w.-]+$/, 'may only contain letters, digits, ".", "_" and "-"')
      .optional(),
    /** Extracts the content, a gzipped tar archive, into a read-only directory. */
    folder: z.boolean().optional(),
    /** Applies new versions by rewriting the file and sending this signal, instead of replacing instances. */
    signal: reloadSignalSchema.optional(),
  })
  .refine(
    ({ env, path, uid, gid, mode, signal }) => !env || (path ?? uid ?? gid ?? mode ?? signal) === undefined,
    {
      message: 'env cannot be combined with path, uid, gid, mode or signal',
    },
  )
  .refine(
    ({ ref, env, path, uid, gid, mode, signal }) =>
      !ref || (env ?? path ?? uid ?? gid ?? mode ?? signal) === undefined,
    'ref cannot be combined with env, path, uid, gid, mode or signal',
  )
  .refine(
    ({ folder, ref, env, mode, signal }) => !folder || (ref ?? env ?? mode ?? signal) === undefined,
    'ref, env, mode and signal cannot be used with a directory',
  );
export type SecretUse = Readonly<z.infer<typeof useSchema>>;

export const secretUsesSchema = z.array(useSchema).max(1_024);

export const versionFactsSchema = z.object({
  number: secretVersionSchema,
  /** When somebody set it, in ms since 1970. */
  at: z.number(),
  by: z.string(),
  /** Only for files. The length of a password would help to guess it. */
  bytes: z.number().int().optional(),
  /** It has the value of this earlier version. */
  from: secretVersionSchema.optional(),
});

const versionSchema = versionFactsSchema.extend({
  /** `person`: from `skep secret set`. `commit`: from `skep up`, but git has it too. Absent: `by` tells. */
  origin: z.enum(['person', 'commit']).optional(),
  /** LRPs that do not get it by themselves, and why. */
  skips: z.array(z.object({ guid: z.string(), why: z.string() })).optional(),
});
export type SecretVersion = Readonly<z.infer<typeof versionSchema>>;

/** The values have keys of their own. */
export const secretSchema = z.object({
  v: z.literal(1),
  kind: secretKindSchema,
  name: secretNameSchema,
  /** The first application that has used it. The record of an application lists those that it has stored. */
  owner: z.string().optional(),
  /** The newest first. */
  versions: z.tuple([versionSchema], versionSchema),
});
export type Secret = Readonly<z.infer<typeof secretSchema>>;

/** What a cell asks a server. Without `version`: the newest. */
export const secretRequest = {
  params: z.object({
    kind: secretKindSchema,
    name: secretNameSchema,
    version: secretVersionSchema.optional(),
  }),
  result: z.object({
    base64: z.string(),
    /** For a secret of an application: the names of that and of its services. Logs show a value that is only a name. */
    names: z.array(z.string()).optional(),
    /** The hostnames of that application's routes. */
    domains: z.array(z.string()).optional(),
  }),
};
