/** The desired state of a long-running process (LRP), which users know as a service: what to run, and how many instances. */

import { z } from 'zod';
import { autoscaledSchema, autoscaleSchema, withinRange } from './autoscale.ts';
import { defaultDomain, defaults } from './defaults.ts';
import { type Defined, definedBy, definitionShape, withoutDefinition } from './definition.ts';
import { type CellId, cellIdSchema, domainNameSchema, maxInstances, processGuidSchema } from './ids.ts';
import { imageReferenceSchema } from './image-reference.ts';
import { watchImageSchema } from './image-watch.ts';
import { containerPathSchema } from './mount.ts';
import { serviceSettingsSchema } from './service.ts';
import { utf8Length, workloadShape } from './workload.ts';

const instancesSchema = z
  .number()
  .int('must be a whole number')
  .min(0, 'must be 0 or more')
  .max(maxInstances, `must be at most ${maxInstances}`);

const routesSchema = z
  .record(z.string().min(1), z.unknown())
  .refine((routes) => utf8Length(JSON.stringify(routes)) <= defaults.routesMaxBytes, {
    message: `must be at most ${defaults.routesMaxBytes} bytes`,
  });

const sharedMountsSchema = z.array(containerPathSchema).max(64);

const { imageDigest, ...askedShape } = definitionShape;

const specShape = {
  /** Service name, with up to 128 letters, digits, `_` and `-`. */
  guid: processGuidSchema,
  /** The application (`--app`). Its services reach each other by name; others need `mayReach` or a shared network. */
  domain: domainNameSchema.default(defaultDomain),
  /** Desired number of instances. With `everyCell`, this is the number of eligible hosts. */
  instances: instancesSchema.default(1),
  /** Runs one instance on every eligible host, including hosts that join later. */
  everyCell: z.boolean().optional(),
  /** Adjusts `instances` to the load, unless the service was manually scaled to 0. */
  autoscale: autoscaleSchema.optional(),
  /** Checks the registry for newer images in the same series, and reports or deploys them. */
  watchImage: watchImageSchema.optional(),
  /** Container paths of the mounts that several instances may write to. Other local data allows only one writer. */
  sharedMounts: sharedMountsSchema.optional(),
  ...askedShape,
  annotation: workloadShape.annotation,
  /** DNS names, published ports and access rules. */
  service: serviceSettingsSchema.optional(),
  /** Opaque metadata for an external router, up to 131,072 bytes of JSON. */
  routes: routesSchema.default({}),
};

/** The service to create. Unknown fields are rejected, to catch typos. */
export const desiredLrpSpecSchema = z.strictObject({ ...specShape, image: imageReferenceSchema });
export type DesiredLrpSpec = z.infer<typeof desiredLrpSpecSchema>;
/** A spec before defaults are applied. */
export type DesiredLrpInput = z.input<typeof desiredLrpSpecSchema>;

type Updated<Field> = Field extends z.ZodOptional
  ? z.ZodNullable<Field>
  : Field extends { unwrap(): infer Inner extends z.ZodType }
    ? z.ZodOptional<Inner>
    : never;

const { image: _image, ...changeableShape } = askedShape;

/** In an update, `null` clears an optional field. A field with a default can only be replaced. */
const updatedShape = Object.fromEntries(
  Object.entries(changeableShape).map(([name, field]) => [
    name,
    field instanceof z.ZodOptional ? field.nullable() : field.unwrap().optional(),
  ]),
) as { [Name in keyof typeof changeableShape]: Updated<(typeof changeableShape)[Name]> };

/** The fields that an update can change. Omitted fields keep their value instead of getting a default. */
export const updatedFieldsSchema = z.strictObject({
  image: imageReferenceSchema.optional(),
  ...updatedShape,
});
export type UpdatedFields = z.infer<typeof updatedFieldsSchema>;

/** Settings that can change without replacing instances. */
export const desiredLrpUpdateSchema = z.strictObject({
  /** Desired number of instances. */
  instances: instancesSchema.optional(),
  /** Replaces the external router metadata. */
  routes: routesSchema.optional(),
  annotation: workloadShape.annotation.unwrap().optional(),
  /** Replaces the entire value. Use `null` to clear it. */
  service: serviceSettingsSchema.nullable().optional(),
  /** Replaces the entire value. Use `null` to disable autoscaling. */
  autoscale: autoscaleSchema.nullable().optional(),
  /** Replaces the entire value. Use `null` to stop checking for newer images. */
  watchImage: watchImageSchema.nullable().optional(),
  /** Replaces the list of mounts that several instances may write to. Use `null` to clear it. */
  sharedMounts: sharedMountsSchema.nullable().optional(),
});
export type DesiredLrpUpdate = z.infer<typeof desiredLrpUpdateSchema>;

export const desiredLrpSchema = z.object({
  ...specShape,
  imageDigest,
  v: z.literal(1),
  /**
   * With `everyCell`, the host for each index, or `null` for a free index. Omitted until hosts are assigned, in which
   * case all instances are kept.
   */
  cells: z.array(cellIdSchema.nullable()).optional(),
  /**
   * When and why autoscaling set `instances`. With 0 instances, the service is asleep. Omitted if the count was set
   * manually.
   */
  autoscaled: autoscaledSchema.optional(),
  /**
   * Marks a rehearsal copy of the service `of`, which can only reach other copies. In a cluster drill, `of` is its own
   * name. Read-only.
   */
  rehearsal: z.object({ id: z.string(), of: processGuidSchema }).optional(),
  /** Instance counts that the service has had on a volume or host directory, and may return to. Read-only. */
  formerWriters: z.array(z.object({ source: z.string(), instances: instancesSchema })).optional(),
  /** The desired definition number. The fields above come from this definition. */
  generation: z.number().int().min(1),
  /** Set to the definition number if the last update skipped volume snapshots. Cleared by the next update. */
  noSnapshotFor: z.number().int().min(1).optional(),
  /** Random ID generated when the record is created. `modificationIndex` increases with every write. */
  epoch: z.string().min(1),
  modificationIndex: z.number().int().min(0),
  createdAt: z.number(),
  updatedAt: z.number(),
  /** When the service was removed. The record is deleted once its instances have stopped. */
  removedAt: z.number().optional(),
});
export type DesiredLrp = Readonly<z.infer<typeof desiredLrpSchema>>;

/** Builds a new record from a validated spec. With `everyCell`, the scheduler sets the instance count. */
export function desireLrp(spec: DesiredLrpSpec, now: number, epoch: string): DesiredLrp {
  // An instance count of 1 is the default, so it is clamped to the autoscaling range.
  const first = spec.autoscale && spec.instances === 1 ? withinRange(spec.autoscale, 1) : spec.instances;
  const instances = spec.everyCell === true ? 0 : first;
  const times = { createdAt: now, updatedAt: now };
  return { ...spec, instances, v: 1, generation: 1, epoch, modificationIndex: 0, ...times };
}

/** Identifies the current definition. Changes after an update, or if the LRP is removed and recreated. */
export function definitionOf({ epoch, generation }: DesiredLrp): string {
  return `${epoch}/${generation}`;
}

/** Whether the definition belongs to this LRP, as opposed to a removed one with the same name. */
export function isDefinitionOf({ epoch }: DesiredLrp, definition: string | undefined): boolean {
  return definition === undefined || definition.startsWith(`${epoch}/`);
}

/** Applies an update. An empty update also raises the modification index, as in Diego. */
export function updateLrp(lrp: DesiredLrp, update: DesiredLrpUpdate, now: number): DesiredLrp {
  const {
    service: before,
    autoscale: _policy,
    autoscaled: _step,
    watchImage: watched,
    sharedMounts: shared,
    ...rest
  } = lrp;
  const { watchImage = watched, sharedMounts = shared } = update;
  const service = (update.service === undefined ? before : update.service) ?? {};
  return {
    ...rest,
    ...(Object.keys(service).length === 0 ? {} : { service }),
    ...scaledBy(lrp, update),
    ...(watchImage && { watchImage }),
    ...(sharedMounts?.length ? { sharedMounts } : {}),
    routes: update.routes ?? lrp.routes,
    annotation: update.annotation ?? lrp.annotation,
    modificationIndex: lrp.modificationIndex + 1,
    updatedAt: now,
  };
}

/** A new autoscale range clamps the instance count and may wake the LRP. A manually stopped LRP stays stopped. */
function scaledBy(
  { instances, autoscaled, autoscale: before }: DesiredLrp,
  { instances: named, autoscale = before }: DesiredLrpUpdate,
): Pick<DesiredLrp, 'instances' | 'autoscale' | 'autoscaled'> {
  const chosen = named ?? (instances === 0 && autoscaled === undefined ? 0 : undefined);
  if (!autoscale) return { instances: chosen ?? Math.max(1, instances) };
  if (chosen !== undefined) return { autoscale, instances: chosen };
  const fits = instances >= autoscale.min && instances <= autoscale.max;
  if (fits) return { autoscale, instances, ...(autoscaled && { autoscaled }) };
  return { autoscale, instances: withinRange(autoscale, instances) };
}

/**
 * Switches between one instance per cell and a fixed count, keeping the current count. The brain selects the eligible
 * cells.
 */
export function switchEveryCell(lrp: DesiredLrp, everyCell: boolean): DesiredLrp {
  const { everyCell: _before, cells: _cells, ...rest } = lrp;
  return everyCell ? { ...rest, everyCell } : rest;
}

/** Returns the LRP with its definition replaced. */
export function redefineLrp(lrp: DesiredLrp, defined: Defined, generation: number, now: number): DesiredLrp {
  const { modificationIndex } = lrp;
  const own = withoutDefinition(lrp);
  return {
    ...own,
    ...definedBy(defined),
    generation,
    modificationIndex: modificationIndex + 1,
    updatedAt: now,
  };
}

/** Records whether the update to the current definition skips snapshots. Returns the same object if nothing changes. */
export function withSnapshotWaiver(lrp: DesiredLrp, isWaived: boolean): DesiredLrp {
  const { noSnapshotFor, ...rest } = lrp;
  if (noSnapshotFor === (isWaived ? lrp.generation : undefined)) return lrp;
  return isWaived ? { ...rest, noSnapshotFor: lrp.generation } : rest;
}

/** Marks an LRP as removed: none of its instances should run. */
export function removeLrp(lrp: DesiredLrp, now: number): DesiredLrp {
  return { ...lrp, removedAt: now, modificationIndex: lrp.modificationIndex + 1, updatedAt: now };
}

/** How many instances should run now. Their indexes may have gaps. */
export function wantedInstances(lrp: DesiredLrp): number {
  return lrp.removedAt === undefined ? lrp.instances : 0;
}

/** Whether the index should have an instance now. */
export function isWanted(lrp: DesiredLrp, index: number): boolean {
  if (lrp.removedAt !== undefined) return false;
  return lrp.cells === undefined ? index < lrp.instances : cellOfIndex(lrp, index) !== undefined;
}

/** The indexes that should have an instance now. */
export function* wantedIndexes(lrp: DesiredLrp): Generator<number> {
  const end = lrp.cells?.length ?? lrp.instances;
  for (let index = 0; index < end; index++) if (isWanted(lrp, index)) yield index;
}

/** Returns the only cell that this instance may run on, or undefined if the auction chooses. */
export const cellOfIndex = ({ cells }: DesiredLrp, index: number): CellId | undefined =>
  cells?.[index] ?? undefined;

/** Sets the cells of an `everyCell` LRP. */
export function assignCells(lrp: DesiredLrp, cells: readonly (CellId | null)[], now: number): DesiredLrp {
  const instances = cells.filter((cellId) => cellId !== null).length;
  const modificationIndex = lrp.modificationIndex + 1;
  return { ...lrp, cells: [...cells], instances, modificationIndex, updatedAt: now };
}

/** Formats the desired indexes: `0 to 4`, `0 to 2, 5` or `none`. */
export function indexesText(lrp: DesiredLrp): string {
  const ranges: { readonly from: number; to: number }[] = [];
  for (const index of wantedIndexes(lrp)) {
    const last = ranges.at(-1);
    if (last !== undefined && last.to === index - 1) last.to = index;
    else ranges.push({ from: index, to: index });
  }
  if (ranges.length === 0) return 'none';
  return ranges.map(({ from, to }) => (from === to ? `${from}` : `${from} to ${to}`)).join(', ');
}
