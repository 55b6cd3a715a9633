/** Routes for applications that follow a repository. */
import { z } from 'zod';
import { applicationNameSchema } from '../../model/application.ts';
import { commitSchema, followSettingsShape, hostKeySchema } from '../../model/follow.ts';
import { applicationPlanSchema } from '../applications/application-shapes.ts';
import { paths } from '../paths.ts';
import { followViewSchema } from './follow-shapes.ts';

const params = z.object({ name: applicationNameSchema });
const written = z.object({ revision: z.number(), follow: followViewSchema });

export const followRoutes = {
  /** The applications that follow a repository, also those that have not run yet. */
  listFollows: { ...paths.listFollows, response: z.object({ rows: z.array(followViewSchema) }) },
  /** Asks an SSH server for its keys. Nothing proves that the answer comes from that server: compare the fingerprints. */
  scanGitHost: {
    ...paths.scanGitHost,
    body: z.strictObject({ url: followSettingsShape.url }),
    response: z.object({ keys: z.array(z.object({ key: hostKeySchema, fingerprint: z.string() })) }),
  },
  /**
   * Lets an application follow a branch, or replaces the settings. It ends a pause. For the same git server, a login,
   * host keys and a CA that are left out stay. Over SSH, Skep makes a deploy key if there is none.
   */
  setFollow: {
    ...paths.setFollow,
    params,
    body: z.strictObject({
      ...followSettingsShape,
      /** A private key for SSH, without a passphrase. */
      key: z.string().min(1).max(16_384).optional(),
      /** The login for HTTPS. */
      token: z
        .strictObject({
          /** Absent: the user of the earlier token for this git server, or `git`. */
          user: z
            .string()
            .regex(/^[!-9;-~]{1,256}$/, 'must be a name without spaces or colons')
            .optional(),
          value: z.string().regex(/^[!-~]{1,4096}$/, 'must be a single line without spaces'),
        })
        .optional(),
      /** The public keys of the SSH server. */
      hostKeys: z.array(hostKeySchema).min(1).max(16).optional(),
      /** A private CA for HTTPS, as PEM. */
      ca: z.string().max(65_536).optional(),
    }),
    response: written,
  },
  /** Fetches the commit that waits, and says what it would change now. `details` are the warnings about its files. */
  planFollow: {
    ...paths.planFollow,
    params,
    response: z.object({ commit: commitSchema, plan: applicationPlanSchema, details: z.array(z.string()) }),
  },
  /** Lets the leader apply the commit that waits, if its plan is still that of `planFollow`. */
  approveFollow: {
    ...paths.approveFollow,
    params,
    body: z.strictObject({
      /** From the answer of `planFollow`. */
      commit: commitSchema,
      /** From its plan. */
      basis: z.string().max(64),
    }),
    response: written,
  },
  /** `sync` and `resume` compare the newest commit with what runs, also if it has failed before. */
  steerFollow: {
    ...paths.steerFollow,
    params,
    body: z.strictObject({
      /** What to do. */
      order: z.enum(['pause', 'resume', 'sync']),
    }),
    response: written,
  },
  /** Ends the following, and deletes the key or the token. The application runs on. */
  removeFollow: { ...paths.removeFollow, params, response: z.object({ revision: z.number() }) },
} as const;
