/**
 * What an LRP runs. A definition has a number and never changes, so that two of them can run side by side while the
 * instances are replaced. The LRP names the number that should run, and each instance names the one that it runs.
 */
import { z } from 'zod';
import { checkSchema, healthcheckSchema } from './check.ts';
import { defaults } from './defaults.ts';
import { processGuidSchema } from './ids.ts';
import { logRateSchema } from './log-limit.ts';
import { fixedPortsSchema, placementSchema, prioritySchema } from './placement.ts';
import { exposedPortsSchema } from './service.ts';
import { sidecarsSchema } from './sidecar.ts';
import { workloadShape } from './workload.ts';

const { annotation: _ofTheLrp, ...containerShape } = workloadShape;

export const restartLimits = { delayMinMs: 1_000, days: 30, attempts: 1_000_000 } as const;
const longestMs = restartLimits.days * 86_400_000;

const restartPolicySchema = z.strictObject({
  /** Time between each end and the next start, in ms. Absent: two restarts at once, then growing pauses. */
  delayMs: z.number().int().min(restartLimits.delayMinMs).max(longestMs).optional(),
  /** Skep gives up when so many restarts in a row have failed. Absent: after 200 crashes, but never with `delayMs`. */
  maxAttempts: z.number().int().min(1).max(restartLimits.attempts).optional(),
  /** A restart has succeeded when the instance has run for so long, in ms. Absent: five minutes. */
  windowMs: z.number().int().min(1).max(longestMs).optional(),
});
export type RestartPolicy = Readonly<z.infer<typeof restartPolicySchema>>;

export const definitionShape = {
  ...containerShape,
  /** The exact image, as its registry named it. All cells run this one, even when the name gets a new image. */
  imageDigest: z
    .string()
    .regex(/^sha256:[a-f0-9]{64}$/)
    .optional(),
  /** Ports of the container to publish. Each gets a free port of the host. */
  ports: z
    .array(z.number().int().min(1).max(65_535))
    .max(64)
    .overwrite((ports) => [...new Set(ports)])
    .default([]),
  /** More ports of the container, which only the containers and hosts of the cluster reach. */
  expose: exposedPortsSchema.optional(),
  /** Health checks. Skep restarts an instance that keeps failing one. */
  checks: z.array(checkSchema).max(16).default([]),
  /** One more health check, with Docker's meaning. `{}`: the image's own. Absent: that of the image is not used. */
  healthcheck: healthcheckSchema.optional(),
  /** Readiness checks. An instance that fails one keeps running, but does not count as ready. */
  readinessChecks: z.array(checkSchema).max(16).default([]),
  /** How long an instance may take to become healthy, in ms. After that it counts as crashed. 0: no limit, but with `dockerDefaults` that of its `healthcheck`. */
  startTimeoutMs: z.number().int().min(0).max(86_400_000).default(defaults.startTimeoutMs),
  /** Time between the stop signal and SIGKILL, in ms. */
  stopGraceMs: z.number().int().min(0).max(3_600_000).default(defaults.stopGraceMs),
  /**
   * An instance that exits with status 0 is complete, and runs again only with another definition. `must`: it is meant to
   * end, so it is not repeated without asking when its cell is lost. `may`: it is replaced as usual until it has ended.
   */
  completes: z.enum(['must', 'may']).optional(),
  /** When a failed instance starts again. With `completes: must`, only an LRP that has this is repeated after a failure. */
  restart: restartPolicySchema.optional(),
  /** `true`, with `completes: may`: an instance that fails is not restarted. It is still replaced when its cell is lost. */
  noRestart: z.boolean().optional(),
  /** More containers of each instance, which share its network. docs/reference/sidecars.md lists their fields. */
  sidecars: sidecarsSchema.optional(),
  /** Skep keeps and shows so many log lines of each container in a second, and drops the rest. Absent: no limit. */
  logLinesPerSecond: logRateSchema,
  /** The same for the bytes of those lines. Absent: no limit. */
  logBytesPerSecond: logRateSchema,
  placement: placementSchema,
  /** Higher is placed first. */
  priority: prioritySchema,
  fixedPorts: fixedPortsSchema,
};

export const definitionNumberSchema = z.number().int().min(1);

export const definitionSchema = z.object({
  ...definitionShape,
  v: z.literal(1),
  guid: processGuidSchema,
  number: definitionNumberSchema,
  /** That of its LRP. An LRP that was removed and created again has other definitions. */
  epoch: z.string().min(1),
  /** When somebody wrote it, in ms since 1970. */
  at: z.number(),
  /** Who wrote it. Empty: nobody knows any more. */
  by: z.string(),
  /** What its author said about it. */
  message: z.string().default(''),
  /** Why the LRP returned from it to the one before. This is not part of what runs. `neverRan`: it had no container. */
  failed: z.object({ at: z.number(), text: z.string(), neverRan: z.boolean().optional() }).optional(),
});
export type Definition = Readonly<z.infer<typeof definitionSchema>>;

/** The fields that say what runs. */
export type Defined = Pick<Definition, keyof typeof definitionShape>;
export const definedFields = Object.keys(definitionShape) as readonly (keyof Defined)[];

/** How many definitions of an LRP are kept, with the one that runs. */
export const definitionsKept = 20;

/** Only the fields that say what runs. */
export function definedBy(source: Defined): Defined {
  const fields = definedFields.flatMap((name) => (source[name] === undefined ? [] : [[name, source[name]]]));
  return Object.fromEntries(fields) as Defined;
}

/** What has a definition, without what it runs. A field that is absent in another definition must not stay. */
export function withoutDefinition<T extends Defined>(source: T): Omit<T, keyof Defined> {
  const names: readonly string[] = definedFields;
  return Object.fromEntries(Object.entries(source).filter(([name]) => !names.includes(name))) as Omit<
    T,
    keyof Defined
  >;
}
