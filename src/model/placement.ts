/** Placement constraints and spread rules for LRPs and tasks. */
import { z } from 'zod';
import { constraintRule, parseConstraint } from './constraint.ts';
import { processGuidSchema } from './ids.ts';

const word = z.string().min(1, 'must not be empty').max(128);
export const labelNameSchema = word.regex(
  /^[a-zA-Z0-9][a-zA-Z0-9._/-]*$/,
  'may only contain letters, digits, ".", "_", "/" and "-", and must start with a letter or digit',
);

/** Rules for choosing a host. */
export const placementSchema = z
  .strictObject({
    /** Operating system, such as `linux`. */
    os: word.optional(),
    /** CPU: `x64` or `arm64`. */
    arch: word.optional(),
    /** Placement tags. The host must have all of them, and they must include all its required tags. */
    tags: z.array(word).max(64).default([]),
    /** OCI runtime of the engine, such as `runsc`. */
    runtime: word.optional(),
    /** Volume drivers that the host must have. */
    volumeDrivers: z.array(word).max(16).default([]),
    /** Keeps each instance on the host where it last ran, with its data. */
    sticky: z.boolean().default(false),
    /** Host label to spread instances across, before zones. */
    spreadBy: labelNameSchema.optional(),
    /** Uses only hosts that are running this service. */
    sameCellAs: processGuidSchema.optional(),
    /** Excludes hosts that are running any of these services. */
    notWith: z.array(processGuidSchema).max(64).default([]),
    /** Maximum number of instances per host. */
    maxPerCell: z.number().int().min(1).max(10_000).optional(),
    /** Swarm-style constraints, such as `node.role == manager` or `node.labels.disk != hdd`. All must match. */
    constraints: z
      .array(
        z
          .string()
          .max(512, { abort: true })
          .refine((text) => parseConstraint(text) !== undefined, `must be ${constraintRule}`),
      )
      .max(64)
      .optional(),
  })
  .prefault({});
export type PlacementRules = Readonly<z.infer<typeof placementSchema>>;

/**
 * Scheduling priority. Higher values are placed first and, with preemption enabled, can evict lower-priority instances.
 */
export const prioritySchema = z.number().int().min(-1_000).max(1_000).default(0);

/** Fixed host ports. Each host can run only one instance per port. */
export const fixedPortsSchema = z
  .array(
    z.strictObject({
      /** Container port to publish. */
      containerPort: z.number().int().min(1).max(65_535),
      /** Fixed host port. Only one instance per host can use it. */
      hostPort: z.number().int().min(1).max(65_535),
      /** Set to `udp` for UDP. Default: TCP. */
      protocol: z.literal('udp').optional(),
    }),
  )
  .max(256)
  .default([]);
