/**
 * What an LRP runs. Definitions are numbered and immutable, so two can run side by side during an update. The LRP
 * stores the desired number, and each instance stores the number it runs.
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
  /** Delay before each restart, in ms. By default, two immediate restarts are followed by exponential backoff. */
  delayMs: z.number().int().min(restartLimits.delayMinMs).max(longestMs).optional(),
  /** Maximum consecutive failed restarts. Default: 200 crashes, or unlimited with `delayMs`. */
  maxAttempts: z.number().int().min(1).max(restartLimits.attempts).optional(),
  /** Uptime after which a restart counts as successful, in ms. Default: five minutes. */
  windowMs: z.number().int().min(1).max(longestMs).optional(),
});
export type RestartPolicy = Readonly<z.infer<typeof restartPolicySchema>>;

export const definitionShape = {
  ...containerShape,
  /** The image's registry digest. All hosts run this image, even if the tag later moves. */
  imageDigest: z
    .string()
    .regex(/^sha256:[a-f0-9]{64}$/)
    .optional(),
  /** Container ports to publish on automatically assigned host ports. */
  ports: z
    .array(z.number().int().min(1).max(65_535))
    .max(64)
    .overwrite((ports) => [...new Set(ports)])
    .default([]),
  /** Container ports reachable only within the cluster. */
  expose: exposedPortsSchema.optional(),
  /** Health checks. Skep restarts an instance that keeps failing one. */
  checks: z.array(checkSchema).max(16).default([]),
  /** A Docker-style health check. Use `{}` for the image's own, which is otherwise ignored. */
  healthcheck: healthcheckSchema.optional(),
  /** Readiness checks. An instance that fails one keeps running, but does not count as ready. */
  readinessChecks: z.array(checkSchema).max(16).default([]),
  /**
   * Timeout for becoming healthy, in ms, after which it counts as crashed. 0 means unlimited, or the `healthcheck`
   * limit for a Compose service without writable data.
   */
  startTimeoutMs: z.number().int().min(0).max(86_400_000).default(defaults.startTimeoutMs),
  /** Time between the stop signal and SIGKILL, in ms. */
  stopGraceMs: z.number().int().min(0).max(3_600_000).default(defaults.stopGraceMs),
  /**
   * Treats exit status 0 as completion, so it reruns only with a new definition. After a host failure, an unfinished
   * instance is replaced with `may`, but needs confirmation with `must`.
   */
  completes: z.enum(['must', 'may']).optional(),
  /** Restart policy. With `completes: must`, failures are retried only if this is set. */
  restart: restartPolicySchema.optional(),
  /** With `completes: may`, disables restarts after a failure. The instance is still replaced if its host is lost. */
  noRestart: z.boolean().optional(),
  /** Extra containers that share each instance's network. See docs/reference/sidecars.md for their fields. */
  sidecars: sidecarsSchema.optional(),
  /** Maximum log lines per second per container. Excess lines are dropped. Unlimited by default. */
  logLinesPerSecond: logRateSchema,
  /** Maximum log bytes per second per container. Unlimited by default. */
  logBytesPerSecond: logRateSchema,
  placement: placementSchema,
  /** Scheduling priority. Higher values are scheduled first. */
  priority: prioritySchema,
  fixedPorts: fixedPortsSchema,
};

export const definitionNumberSchema = z.number().int().min(1);

export const definitionSchema = z.object({
  ...definitionShape,
  v: z.literal(1),
  guid: processGuidSchema,
  number: definitionNumberSchema,
  /** The service's epoch. A service that is removed and recreated gets new definitions. */
  epoch: z.string().min(1),
  /** When it was created, in ms since 1970. */
  at: z.number(),
  /** Who created it. Empty if unknown. */
  by: z.string(),
  /** The author's message. */
  message: z.string().default(''),
  /**
   * Why the service was rolled back from this definition. Metadata only. `neverRan` means that no container was
   * created.
   */
  failed: z.object({ at: z.number(), text: z.string(), neverRan: z.boolean().optional() }).optional(),
});
export type Definition = Readonly<z.infer<typeof definitionSchema>>;

/** The fields that define what runs. */
export type Defined = Pick<Definition, keyof typeof definitionShape>;
export const definedFields = Object.keys(definitionShape) as readonly (keyof Defined)[];

/** Number of definitions retained per LRP, including the current one. */
export const definitionsKept = 20;

/** Copies the named fields, except those that are undefined. */
export const pickFields = <T extends object, K extends keyof T>(from: T, fields: readonly K[]): Pick<T, K> =>
  Object.fromEntries(
    fields.flatMap((name) => (from[name] === undefined ? [] : [[name, from[name]]])),
  ) as Pick<T, K>;

/** Picks the fields that define what runs. */
export const definedBy = (source: Defined): Defined => pickFields(source, definedFields);

/** Strips all definition fields, so that none carries over to a definition that omits it. */
export function withoutDefinition<T extends Defined>(source: T): Omit<T, keyof Defined> {
  const names: readonly string[] = definedFields;
  return Object.fromEntries(Object.entries(source).filter(([name]) => !names.includes(name))) as Omit<
    T,
    keyof Defined
  >;
}
