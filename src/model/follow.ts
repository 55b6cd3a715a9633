/** An application that follows a branch or a tag of a git repository. Its key or token is sealed under another key. */
import { z } from 'zod';
import { applicationNameSchema } from './application.ts';

export const followsMax = 200;

export const commitSchema = z.string().regex(/^[\da-f]{40}$/, 'must be a full 40-character commit hash');
export const shortCommit = (commit: string): string => commit.slice(0, 7);

/** Git's own rules, without the signs that nobody needs. */
const branchSchema = z
  .string()
  .max(200)
  .regex(/^(?!.*(\.\.|\/[/.]|[/.]$|\.lock$))\w[\w.+@/-]*$/, 'must be a branch name, such as main');

const pathSchema = z
  .string()
  .max(1_024)
  .regex(
    /^(?![/~]|(.*\/)?\.\.(\/|$))\P{Cc}+$/u,
    'must be a path inside the repository, such as shop/compose.yaml',
  );

/** `TYPE BASE64`, as in known_hosts. */
export const hostKeySchema = z
  .string()
  .max(4_096)
  .regex(/^[a-z][\w@.-]+ [A-Za-z\d+/]+=*$/, 'must be a public key, including its type');

export const followSettingsShape = {
  /** SSH or HTTPS repository URL. */
  url: z.string().max(2_048),
  /** A branch, or a tag if there is no such branch. */
  branch: branchSchema.default('main'),
  /** A directory containing a Compose file, or a list of files in which later ones override earlier ones. */
  paths: z.array(pathSchema).min(1).max(16).default(['.']),
  /** Repository files to use instead of `.env`. */
  envFiles: z.array(pathSchema).max(16).default([]),
  /** Compose profiles to enable. */
  profiles: z
    .array(z.string().regex(/^[\w.*-]{1,63}$/, 'must be a profile name'))
    .max(64)
    .default([]),
  /** Polling interval. */
  everyMs: z
    .number()
    .int()
    .min(5_000, 'must be at least 5 seconds')
    .max(86_400_000, 'must be at most 1 day')
    .default(60_000),
  /** Requires commits that add or change a service to pass a rehearsal. */
  rehearse: z.boolean().default(false),
  /** Deploys the first commit without approval, unless it affects data or drops a value. */
  approvesFirst: z.boolean().optional(),
};

const commitShape = { commit: commitSchema, subject: z.string() };

/** The newest commit that the leader has seen, and what has become of it. */
export const headSchema = z.object({
  ...commitShape,
  /** `waiting`: for a person. `refused`: nothing was changed. `failed`: its apply or its rehearsal has failed. */
  state: z.enum(['waiting', 'rehearsing', 'applying', 'applied', 'refused', 'failed']),
  /** Since when it has this state. */
  since: z.number(),
  /** Why it waits, or what has failed. It quotes no value of a file. */
  text: z.string().optional(),
  /** `true`: it waits only because it is the first commit. */
  isHarmless: z.boolean().optional(),
  /** Refusals and warnings. They may quote the files, so viewers do not get them. */
  details: z.array(z.string()).default([]),
  /** Of the application that its files describe. A commit with the same digest is no news. */
  digest: z.string().optional(),
  /** The name of its rehearsal. */
  rehearsal: z.string().optional(),
  /** The revision that its apply makes. */
  revision: z.number().int().optional(),
});
export type Head = Readonly<z.infer<typeof headSchema>>;

/** What ran when Skep had finished with a commit. Whatever differs from it, somebody has changed since. */
const baselineSchema = z.object({
  revision: z.number().int(),
  services: z.array(
    z.object({
      name: z.string(),
      epoch: z.string(),
      definition: z.number().int(),
      /** As texts that can be compared. */
      settings: z.record(z.string(), z.string()),
    }),
  ),
  /** By route: when it was stored. */
  routes: z.record(z.string(), z.number()),
});
export type Baseline = Readonly<z.infer<typeof baselineSchema>>;

export const followSchema = z.object({
  v: z.literal(1),
  name: applicationNameSchema,
  ...followSettingsShape,
  /** `true`: `branch` names a tag. A later branch of that name does not take its place. */
  isTag: z.boolean().optional(),
  login: z.enum(['key', 'token', 'none']),
  /** Of the deploy key. */
  publicKey: z.string().optional(),
  hostKeys: z.array(hostKeySchema),
  /** A private CA, as PEM. */
  ca: z.string().optional(),
  at: z.number(),
  by: z.string(),
  /** Drawn anew with each order of a person. The leader stores nothing that it has found out before that. */
  turn: z.string(),
  /** `true`: a person wants the newest commit compared with what runs, also if it is no news. */
  isDue: z.boolean(),
  /** The time of the last restore of the store that a person has seen. 0: none. */
  restoredAt: z.number(),
  paused: z
    .object({ at: z.number(), by: z.string(), cause: z.enum(['asked', 'rollback', 'down', 'restore']) })
    .optional(),
  /** A person has agreed to this plan for these files. */
  approval: z.object({ digest: z.string(), basis: z.string(), by: z.string() }).optional(),
  /** Why the last look came to no result. Skep tries again by itself. */
  failure: z.object({ since: z.number(), text: z.string() }).optional(),
  head: headSchema.optional(),
  /** The last commit that was in force, with the revision that ran then. */
  current: z.object({ ...commitShape, revision: z.number().int() }).optional(),
  baseline: baselineSchema.optional(),
  /** Volumes whose directory a commit has changed. `filled` is the digest of what they have instead. */
  staleVolumes: z.array(z.object({ name: z.string(), folder: z.string(), filled: z.string() })).optional(),
});
export type Follow = Readonly<z.infer<typeof followSchema>>;
export type PauseCause = NonNullable<Follow['paused']>['cause'];
