/** What a plan can be asked for, and its answer. */

import { z } from 'zod';
import { refusalSchema } from '../../model/actual-lrp.ts';
import { definitionNumberSchema } from '../../model/definition.ts';
import { cellIdSchema, maxInstances, processGuidSchema } from '../../model/ids.ts';
import { failoverVerdictSchema } from '../failover/verdict.ts';
import { updateShape } from '../updates/update-shapes.ts';

/** Many more than a cluster can have. */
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
  /** Absent: the field is new. */
  before: z.string().optional(),
  /** Absent: the field is gone. */
  after: z.string().optional(),
});
export type Difference = Readonly<z.infer<typeof differenceSchema>>;

/** Only plans of an update have these, except for `warnings`. */
const updatePlanShape = {
  /** The definition that should run now. Send it as `ifDefinition` when somebody agrees to this plan. */
  definition: definitionNumberSchema.optional(),
  /** What the update changes. Empty: nothing. */
  differences: z.array(differenceSchema).optional(),
  /** Instances whose old container must stop before the new one starts. */
  stopFirst: z
    .array(
      z.object({
        guid: processGuidSchema,
        index: z.number().int(),
        from: cellIdSchema,
        /** `sticky`, `mounts`, `every-cell`, `order`, or why no cell takes both, such as `no-room` and `host-ports`. */
        code: z.string(),
        /** The same for people. */
        reason: z.string(),
      }),
    )
    .optional(),
  /** What somebody should know before they agree. */
  warnings: z.array(z.string()).optional(),
  /** Directories without whose data the new instances start. The client then asks for the LRP's name. */
  deletes: z.array(z.string()).optional(),
  /** `VOLUME`s of the image whose data stays where the new instances do not look. The client then asks for the name. */
  startsWithout: z.array(z.string()).optional(),
  /** The volumes of which the update keeps a snapshot. */
  snapshots: z.array(z.string()).optional(),
  /** `true`: the cells make those snapshots while the old instances run. */
  snapshotsEarly: z.boolean().optional(),
  /** Whether the LRP keeps running when any one cell is lost during the update. Absent: nothing of it runs. */
  survives: z.object({ cell: z.boolean(), text: z.string() }).optional(),
};

export const planSchema = z.object({
  /** One sentence. */
  summary: z.string(),
  /** Only for a simulated failure: whether each affected application would survive it. */
  applications: z.array(failoverVerdictSchema.extend({ name: z.string() })).optional(),
  /** Only for a drain: the volumes that would have to move. Without `to`, no other cell takes their `instances`. */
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
  /** What would find no place, and why. */
  unplaced: z.array(z.object({ guid: processGuidSchema, index: z.number().int(), refusal: refusalSchema })),
  /** Tasks that would fail when a cell is lost, or that a drain would wait for. */
  tasks: z.number().int(),
  ...updatePlanShape,
});
export type Plan = z.infer<typeof planSchema>;

/** What somebody was shown before they decided. */
export const ifShownSchema = z.object({
  /** Fails with `ResourceConflict` if the service's current instance count differs. */
  ifInstances: z.coerce.number().int().min(0).optional(),
});

const lossSchema = z.object({
  /** The cell or the zone. */
  name: z.string(),
  /** How many instances would find no place. */
  unplaced: z.number().int(),
  reason: z.string(),
  /** Some LRPs of which nothing would run any more, and how many there are. Absent: the server is older. */
  stops: z.array(z.string()).optional(),
  stopCount: z.number().int().optional(),
});

/** Which single cell or zone the cluster could lose and still run everything. */
export const survivesSchema = z.object({
  /** The revision of the state that this is about. */
  revision: z.number(),
  cellCount: z.number().int(),
  zoneCount: z.number().int(),
  /** `true`: any single cell may be lost. `false` when there is only one. */
  cell: z.boolean(),
  /** The cells that must not be lost, the worst first. At most ten. */
  worstCells: z.array(lossSchema),
  /** `true`: any single zone may be lost. `false` when there is only one. */
  zone: z.boolean(),
  worstZones: z.array(lossSchema),
});
export type Survives = z.infer<typeof survivesSchema>;
