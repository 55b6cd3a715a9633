/** Where an LRP or a task may run, and how instances are spread over cells. */
import { z } from 'zod';
import { constraintRule, parseConstraint } from './constraint.ts';
import { processGuidSchema } from './ids.ts';

const word = z.string().min(1, 'must not be empty').max(128);
export const labelNameSchema = word.regex(
  /^[a-zA-Z0-9][a-zA-Z0-9._/-]*$/,
  'may only contain letters, digits, ".", "_", "/" and "-", and must start with a letter or digit',
);

/** On which cells it may run. */
export const placementSchema = z
  .strictObject({
    /** Operating system, such as `linux`. */
    os: word.optional(),
    /** CPU: `x64` or `arm64`. */
    arch: word.optional(),
    /** Placement tags. A cell must have all of them, and these must include every tag that the cell requires. */
    tags: z.array(word).max(64).default([]),
    /** OCI runtime of the engine, such as `runsc`. */
    runtime: word.optional(),
    /** Volume drivers. The cell must have all of them. */
    volumeDrivers: z.array(word).max(16).default([]),
    /** `true`: an instance runs only on the cell that it ran on last, because its data is there. */
    sticky: z.boolean().default(false),
    /** Label of cells. Instances are spread over its values first, then over zones. */
    spreadBy: labelNameSchema.optional(),
    /** Name of an LRP. Only cells that run an instance of it. */
    sameCellAs: processGuidSchema.optional(),
    /** Names of LRPs. Never a cell that runs an instance of one of them. */
    notWith: z.array(processGuidSchema).max(64).default([]),
    /** How many instances of the LRP one cell may run. */
    maxPerCell: z.number().int().min(1).max(10_000).optional(),
    /** Conditions as in Swarm, such as `node.role == manager` or `node.labels.disk != hdd`. A cell must meet all. */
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

/** Higher is placed first. With preemption on, it may also stop instances of lower priority. */
export const prioritySchema = z.number().int().min(-1_000).max(1_000).default(0);

/** Ports of the host that an LRP must have. One cell can run one instance with such a port. */
export const fixedPortsSchema = z
  .array(
    z.strictObject({
      /** Port of the container that needs a fixed port of the host. */
      containerPort: z.number().int().min(1).max(65_535),
      /** That port of the host. One cell can run one such instance. */
      hostPort: z.number().int().min(1).max(65_535),
      /** `udp`. Absent: TCP. */
      protocol: z.literal('udp').optional(),
    }),
  )
  .max(256)
  .default([]);
