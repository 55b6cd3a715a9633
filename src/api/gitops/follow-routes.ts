/** Routes for applications deployed from a Git repository. */
import { z } from 'zod';
import { applicationNameSchema } from '../../model/application.ts';
import { commitSchema, followSettingsShape, hostKeySchema } from '../../model/follow.ts';
import { applicationPlanSchema } from '../applications/application-shapes.ts';
import { paths } from '../paths.ts';
import { followViewSchema } from './follow-shapes.ts';

const params = z.object({ name: applicationNameSchema });
const written = z.object({ revision: z.number(), follow: followViewSchema });

export const followRoutes = {
  /** Lists the applications that track a Git repository, including any not yet deployed. */
  listFollows: { ...paths.listFollows, response: z.object({ rows: z.array(followViewSchema) }) },
  /** Fetches an SSH server's host keys. The response is unauthenticated, so verify the fingerprints. */
  scanGitHost: {
    ...paths.scanGitHost,
    body: z.strictObject({ url: followSettingsShape.url }),
    response: z.object({ keys: z.array(z.object({ key: hostKeySchema, fingerprint: z.string() })) }),
  },
  /**
   * Configures and resumes Git deployments for an application. Omitted credentials, host keys and CAs are kept if
   * the Git server is unchanged. An SSH deploy key is generated if needed.
   */
  setFollow: {
    ...paths.setFollow,
    params,
    body: z.strictObject({
      ...followSettingsShape,
      /** A private key for SSH, without a passphrase. */
      key: z.string().min(1).max(16_384).optional(),
      /** HTTPS credentials. */
      token: z
        .strictObject({
          /** Defaults to the user of the previous token for this Git server, or `git`. */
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
  /** Fetches the pending commit and previews its changes. `details` contains any warnings about its files. */
  planFollow: {
    ...paths.planFollow,
    params,
    response: z.object({ commit: commitSchema, plan: applicationPlanSchema, details: z.array(z.string()) }),
  },
  /** Approves the pending commit if its plan still matches the one from `planFollow`. */
  approveFollow: {
    ...paths.approveFollow,
    params,
    body: z.strictObject({
      /** The value returned by `planFollow`. */
      commit: commitSchema,
      /** The value returned with the plan. */
      basis: z.string().max(64),
    }),
    response: written,
  },
  /** Controls Git deployments. `sync` and `resume` reconcile with the latest commit, even if it previously failed. */
  steerFollow: {
    ...paths.steerFollow,
    params,
    body: z.strictObject({
      /** The action to perform. */
      order: z.enum(['pause', 'resume', 'sync']),
    }),
    response: written,
  },
  /** Stops Git deployments and deletes the key or token. The application keeps running. */
  removeFollow: { ...paths.removeFollow, params, response: z.object({ revision: z.number() }) },
} as const;
