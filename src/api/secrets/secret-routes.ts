/** Routes for secrets and files. Responses never include secret values. */
import { z } from 'zod';
import {
  secretKindSchema,
  secretNameSchema,
  secretVersionSchema,
  versionFactsSchema,
} from '../../model/secret.ts';
import { paths } from '../paths.ts';

const userViewSchema = z.object({
  /** The name of the service or task. */
  guid: z.string(),
  /** The versions that it uses or may roll back to. Empty if it always uses the latest. */
  versions: z.array(z.number().int()),
  /**
   * `current`, `signal` (hosts rewrite its file), `due` (its update is about to start), `queued` (waiting for the
   * current update), `updating`, `behind` (on an older version until an operator acts) or `task`.
   */
  state: z.enum(['current', 'signal', 'due', 'queued', 'updating', 'behind', 'task']),
  /** True if `guid` is a schedule whose tasks use the secret. Its state is `task`. */
  isSchedule: z.boolean().optional(),
  /** The id of the update, while it is `updating`. */
  update: z.string().optional(),
  /** Why it is `behind`, is `queued` without an update, or got no signal for the newest version. */
  why: z.string().optional(),
  /** Warns about what a new version cannot change, such as a password already stored in a database. */
  warning: z.string().optional(),
});
export type SecretUserView = z.infer<typeof userViewSchema>;

const secretViewSchema = z.object({
  kind: secretKindSchema,
  name: z.string(),
  /** The stored versions, newest first. */
  versions: z.tuple([versionFactsSchema], versionFactsSchema),
  /** The services and tasks that currently use it. */
  users: z.array(userViewSchema),
});
export type SecretView = z.infer<typeof secretViewSchema>;

const one = {
  params: z.object({ name: secretNameSchema }),
  query: z.strictObject({
    /** Whether the name refers to a secret or a file. */
    kind: secretKindSchema.default('secret'),
  }),
};

export const secretRoutes = {
  /** Lists secrets and files by name, with their versions and the workloads that use them. */
  listSecrets: {
    ...paths.listSecrets,
    query: z.strictObject({
      /** Filters by type. */
      kind: secretKindSchema.optional(),
    }),
    response: z.object({ revision: z.number(), rows: z.array(secretViewSchema) }),
  },
  /** Returns a secret's or file's versions and the workloads that use it. */
  getSecret: { ...paths.getSecret, ...one, response: secretViewSchema },
  /** Stores a new version if the value has changed, then updates or signals the services that use it. */
  setSecret: {
    ...paths.setSecret,
    ...one,
    body: z.strictObject({
      /** The value: at most 512,000 bytes. */
      base64: z.base64('must be base64').optional(),
      /** Reuses this version's value instead of `base64`. */
      from: secretVersionSchema.optional(),
      /** Set to `false` to store the version without updating or signalling services. */
      update: z.boolean().default(true),
    }),
    response: z.object({ revision: z.number(), version: z.number().int(), isNew: z.boolean() }),
  },
  /** Deletes all versions of a secret or file. Fails with `ResourceConflict` if it is in use. */
  removeSecret: { ...paths.removeSecret, ...one, response: z.object({ revision: z.number() }) },
  /** Returns a file's contents. `version` defaults to the latest. */
  readFile: {
    ...paths.readFile,
    params: one.params,
    query: z.strictObject({
      /** The version to read. Defaults to the latest. */
      version: z.coerce.number().int().min(1).optional(),
    }),
    response: z.object({ version: z.number().int(), base64: z.string() }),
  },
} as const;
