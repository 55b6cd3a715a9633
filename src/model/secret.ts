/**
 * Secrets and files: versioned content that the cluster provides to containers. They work the same way, so the code
 * calls both secrets. Only the `secret` kind is encrypted and never displayed.
 */
import { z } from 'zod';

export const secretKindSchema = z.enum(['secret', 'file']);
export type SecretKind = z.infer<typeof secretKindSchema>;

/** Used in store keys and as a file name. */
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
    /** The group of the file. Default: 0. */
    gid: ownerSchema.optional(),
    /** File mode in octal. Default: `0444`, or `0440` with `uid` or `gid`. */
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
  /** When it was set, in ms since 1970. */
  at: z.number(),
  by: z.string(),
  /** Only set for files, because a password's length makes it easier to guess. */
  bytes: z.number().int().optional(),
  /** The earlier version whose value it restores. */
  from: secretVersionSchema.optional(),
});

const versionSchema = versionFactsSchema.extend({
  /**
   * `person`: set with `skep secret set`. `commit`: set by `skep up`, but also in Git. If omitted, it is inferred from
   * `by`.
   */
  origin: z.enum(['person', 'commit']).optional(),
  /** Services that do not receive this version automatically, and why. */
  skips: z.array(z.object({ guid: z.string(), why: z.string() })).optional(),
});
export type SecretVersion = Readonly<z.infer<typeof versionSchema>>;

/** A secret's metadata. The values are stored in separate records. */
export const secretSchema = z.object({
  v: z.literal(1),
  kind: secretKindSchema,
  name: secretNameSchema,
  /** The first application to use it. Secrets that an application stored are listed in its own record. */
  owner: z.string().optional(),
  /** The stored versions, newest first. */
  versions: z.tuple([versionSchema], versionSchema),
});
export type Secret = Readonly<z.infer<typeof secretSchema>>;

/** A cell's request for a secret's value. `version` defaults to the latest. */
export const secretRequest = {
  params: z.object({
    kind: secretKindSchema,
    name: secretNameSchema,
    version: secretVersionSchema.optional(),
  }),
  result: z.object({
    base64: z.string(),
    /**
     * For an application's secret, the application and service names. Logs do not redact a value that equals one of
     * them.
     */
    names: z.array(z.string()).optional(),
    /** The hostnames of that application's routes. */
    domains: z.array(z.string()).optional(),
  }),
};
