/** Request and response schemas for plans. */

import { z } from 'zod';
import { refusalSchema } from '../../model/actual-lrp.ts';
import { definitionNumberSchema } from '../../model/definition.ts';
import { cellIdSchema, maxInstances, processGuidSchema } from '../../model/ids.ts';
import { failoverVerdictSchema } from '../failover/verdict.ts';
import { updateShape } from '../updates/update-shapes.ts';

/** A limit on host lists, well above the size of any cluster. */
const cellsMax = 10_000;

export const planRequestSchema = z.discriminatedUnion('kind', [
  z.strictObject({
    kind: z.literal('scale'),
    /** Service name. */
    guid: processGuidSchema,
    /** Proposed number of instances. */
    instances: z.number().int().min(0).max(maxInstances),
  }),
  /** Simulates draining these hosts. */
  z.strictObject({
    kind: z.literal('drain'),
    /** Host names. */
    cells: z.array(cellIdSchema).min(1).max(cellsMax),
  }),
  /** Simulates the simultaneous failure of these hosts. */
  z.strictObject({
    kind: z.literal('loseCells'),
    /** Host names. */
    cells: z.array(cellIdSchema).min(1).max(cellsMax),
  }),
  z.strictObject({
    kind: z.literal('loseZone'),
    /** The zone whose hosts all fail. */
    zone: z.string().min(1).max(128),
  }),
  z.strictObject({
    kind: z.literal('rebalance'),
    /** Maximum number of instances to move. */
    maxMoves: z.number().int().min(1).max(10_000).default(100),
  }),
  /** Uses the same fields and validation as `startUpdate`. */
  z.strictObject({
    kind: z.literal('update'),
    /** Service name. */
    guid: processGuidSchema,
    ...updateShape,
  }),
]);
export type PlanRequest = z.infer<typeof planRequestSchema>;

/** One difference between two definitions, in words: `memory`, `128 MiB`, `256 MiB`. */
export const differenceSchema = z.object({
  /** Such as `image`, `memory` or `env LOG_LEVEL`. */
  field: z.string(),
  /** Omitted if the field was added. */
  before: z.string().optional(),
  /** Omitted if the field was removed. */
  after: z.string().optional(),
});
export type Difference = Readonly<z.infer<typeof differenceSchema>>;

/** Only plans of an update have these, except for `warnings`. */
const updatePlanShape = {
  /** The current desired version. Pass it as `ifDefinition` when applying this plan. */
  definition: definitionNumberSchema.optional(),
  /** What the update changes. Empty if nothing changes. */
  differences: z.array(differenceSchema).optional(),
  /** Instances whose old container must stop before the new one starts. */
  stopFirst: z
    .array(
      z.object({
        guid: processGuidSchema,
        index: z.number().int(),
        from: cellIdSchema,
        /**
         * `sticky`, `mounts`, `every-cell`, `order`, or why no host can fit both, such as `no-room` or `host-ports`.
         */
        code: z.string(),
        /** A human-readable reason. */
        reason: z.string(),
      }),
    )
    .optional(),
  /** Warnings to show before confirmation. */
  warnings: z.array(z.string()).optional(),
  /**
   * Directories whose data the new instances will not have. The client asks the user to confirm by typing the service
   * name.
   */
  deletes: z.array(z.string()).optional(),
  /** The hosts that did not respond, so `deletes` may be incomplete. The client refuses to continue unless overridden. */
  uncheckedHosts: z.array(z.string()).optional(),
  /**
   * Image `VOLUME`s whose data is kept, but where the new instances will not find it. The client asks the user to
   * confirm by typing the name.
   */
  startsWithout: z.array(z.string()).optional(),
  /** The volumes that the update snapshots. */
  snapshots: z.array(z.string()).optional(),
  /** True if hosts take the snapshots while the old instances are still running. */
  snapshotsEarly: z.boolean().optional(),
  /**
   * Whether the service survives the loss of any one host during the update. Omitted if it has no running instances.
   */
  survives: z.object({ cell: z.boolean(), text: z.string() }).optional(),
};

export const planSchema = z.object({
  /** A one-sentence summary of the plan. */
  summary: z.string(),
  /** Only for a simulated failure: whether each affected application would survive it. */
  applications: z.array(failoverVerdictSchema.extend({ name: z.string() })).optional(),
  /** For a drain, the volumes that would have to move. `to` is omitted if no other host can run their `instances`. */
  volumes: z
    .array(
      z.object({
        volume: z.string(),
        from: cellIdSchema,
        to: cellIdSchema.optional(),
        bytes: z.number().optional(),
        instances: z.array(z.string()),
      }),
    )
    .optional(),
  /** Which instances would start, and where. `from`: where they run now. */
  moves: z.array(
    z.object({
      guid: processGuidSchema,
      index: z.number().int(),
      from: cellIdSchema.optional(),
      to: cellIdSchema,
    }),
  ),
  /** Instances that would stop without a replacement. */
  stops: z.array(
    z.object({ guid: processGuidSchema, index: z.number().int(), from: cellIdSchema.optional() }),
  ),
  /** Instances that could not be scheduled, and why. */
  unplaced: z.array(z.object({ guid: processGuidSchema, index: z.number().int(), refusal: refusalSchema })),
  /** Number of tasks that would fail with the lost hosts, or that a drain would wait for. */
  tasks: z.number().int(),
  ...updatePlanShape,
});
export type Plan = z.infer<typeof planSchema>;

/** A precondition on the state that the user confirmed. */
export const ifShownSchema = z.object({
  /** Fails with `ResourceConflict` if the service's current instance count differs. */
  ifInstances: z.coerce.number().int().min(0).optional(),
});

const lossSchema = z.object({
  /** The host or zone. */
  name: z.string(),
  /** Number of instances that could not be rescheduled. */
  unplaced: z.number().int(),
  reason: z.string(),
  /** Some of the services that would stop entirely, with the total in `stopCount`. */
  stops: z.array(z.string()).optional(),
  stopCount: z.number().int().optional(),
});

/** Whether the cluster could lose a single host or zone and still run everything. */
export const survivesSchema = z.object({
  /** The state revision that was analysed. */
  revision: z.number(),
  cellCount: z.number().int(),
  zoneCount: z.number().int(),
  /** True if the cluster can lose any one host. False if it has only one. */
  cell: z.boolean(),
  /** Up to ten hosts that are single points of failure, worst first. */
  worstCells: z.array(lossSchema),
  /** True if the cluster can lose any one zone. False if it has only one. */
  zone: z.boolean(),
  worstZones: z.array(lossSchema),
  /** Why `cell` and `zone` are not certain, even if they are true. */
  unchecked: z.string().optional(),
});
export type Survives = z.infer<typeof survivesSchema>;
