/** The desired state of a long-running process (LRP), which users know as a service: what to run, and how many instances. */

import { z } from 'zod';
import { autoscaledSchema, autoscaleSchema, withinRange } from './autoscale.ts';
import { updatedOptionsShape } from './container-options.ts';
import { defaultDomain, defaults } from './defaults.ts';
import { type Defined, definedBy, definitionShape, withoutDefinition } from './definition.ts';
import { type CellId, cellIdSchema, domainNameSchema, maxInstances, processGuidSchema } from './ids.ts';
import { imageReferenceSchema } from './image-reference.ts';
import { watchImageSchema } from './image-watch.ts';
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

const shape = definitionShape;
/** The fields that an update can change. Omitted fields keep their value instead of getting a default. */
export const updatedFieldsSchema = z.strictObject({
  image: imageReferenceSchema.optional(),
  pull: shape.pull.nullable(),
  action: shape.action.unwrap().optional(),
  // Null: none.
  setup: shape.setup.nullable(),
  main: shape.main.nullable(),
  // Null: the image's own.
  entrypoint: shape.entrypoint.nullable(),
  env: shape.env.unwrap().optional(),
  // Null or an empty list: none.
  secrets: shape.secrets.nullable(),
  files: shape.files.nullable(),
  mounts: shape.mounts.nullable(),
  memoryMb: shape.memoryMb.unwrap().optional(),
  diskMb: shape.diskMb.unwrap().optional(),
  cpuWeight: shape.cpuWeight.unwrap().optional(),
  cpuMilli: shape.cpuMilli.unwrap().optional(),
  maxPids: shape.maxPids.unwrap().optional(),
  privileged: shape.privileged.unwrap().optional(),
  ...updatedOptionsShape,
  labels: shape.labels.unwrap().optional(),
  ports: shape.ports.unwrap().optional(),
  // Null: none.
  expose: shape.expose.nullable(),
  checks: shape.checks.unwrap().optional(),
  healthcheck: shape.healthcheck.nullable(),
  readinessChecks: shape.readinessChecks.unwrap().optional(),
  startTimeoutMs: shape.startTimeoutMs.unwrap().optional(),
  stopGraceMs: shape.stopGraceMs.unwrap().optional(),
  // Null: it is restarted when it ends.
  completes: shape.completes.nullable(),
  restart: shape.restart.nullable(),
  noRestart: shape.noRestart.nullable(),
  // Replaces all of them. Null or an empty list: none.
  sidecars: shape.sidecars.nullable(),
  logLinesPerSecond: shape.logLinesPerSecond.nullable(),
  logBytesPerSecond: shape.logBytesPerSecond.nullable(),
  placement: shape.placement.unwrap().optional(),
  priority: shape.priority.unwrap().optional(),
  fixedPorts: shape.fixedPorts.unwrap().optional(),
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
});
export type DesiredLrpUpdate = z.infer<typeof desiredLrpUpdateSchema>;

export const desiredLrpSchema = z.object({
  ...specShape,
  imageDigest,
  v: z.literal(1),
  /**
   * Only with `everyCell`: the cell that each index belongs to. Null: the index is free. Absent: nobody has looked yet, so
   * all instances stay.
   */
  cells: z.array(cellIdSchema.nullable()).optional(),
  /** When and why autoscaling chose `instances`. With 0 instances, the LRP sleeps. Absent: somebody else chose it. */
  autoscaled: autoscaledSchema.optional(),
  /** It is the copy of the LRP `of` in a rehearsal, and reaches only the other copies. In the drill of a cluster, `of` is its own name. No client can set this. */
  rehearsal: z.object({ id: z.string(), of: processGuidSchema }).optional(),
  /** The number of the definition that should run. The fields above are those of this definition. */
  generation: z.number().int().min(1),
  /** The last update, to this definition, was told to keep no snapshot of the volumes. The next update removes it. */
  noSnapshotFor: z.number().int().min(1).optional(),
  /** Drawn at random when the record is made. `modificationIndex` rises with every write. */
  epoch: z.string().min(1),
  modificationIndex: z.number().int().min(0),
  createdAt: z.number(),
  updatedAt: z.number(),
  /** Set when somebody removed the LRP. Its instances stop, then the record is deleted. */
  removedAt: z.number().optional(),
});
export type DesiredLrp = Readonly<z.infer<typeof desiredLrpSchema>>;

/** Builds a new record from a validated spec. With `everyCell`, the scheduler sets the instance count. */
export function desireLrp(spec: DesiredLrpSpec, now: number, epoch: string): DesiredLrp {
  // 1 is the default.
  const first = spec.autoscale && spec.instances === 1 ? withinRange(spec.autoscale, 1) : spec.instances;
  const instances = spec.everyCell === true ? 0 : first;
  const times = { createdAt: now, updatedAt: now };
  return { ...spec, instances, v: 1, generation: 1, epoch, modificationIndex: 0, ...times };
}

/** Names the definition that runs. It differs after a change, and after the LRP was removed and created again. */
export function definitionOf({ epoch, generation }: DesiredLrp): string {
  return `${epoch}/${generation}`;
}

/** Whether this LRP has or had the definition, and not one with the same name that was removed before. */
export function isDefinitionOf({ epoch }: DesiredLrp, definition: string | undefined): boolean {
  return definition === undefined || definition.startsWith(`${epoch}/`);
}

/** Applies an update. An empty update also raises the modification index, as in Diego. */
export function updateLrp(lrp: DesiredLrp, update: DesiredLrpUpdate, now: number): DesiredLrp {
  const { service: before, autoscale: _policy, autoscaled: _step, watchImage: watched, ...rest } = lrp;
  const { watchImage = watched } = update;
  const service = (update.service === undefined ? before : update.service) ?? {};
  return {
    ...rest,
    ...(Object.keys(service).length === 0 ? {} : { service }),
    ...scaledBy(lrp, update),
    ...(watchImage && { watchImage }),
    routes: update.routes ?? lrp.routes,
    annotation: update.annotation ?? lrp.annotation,
    modificationIndex: lrp.modificationIndex + 1,
    updatedAt: now,
  };
}

/** A new range moves the number of instances into it, and may end a sleep. What somebody has stopped stays stopped. */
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
 * The LRP with one instance on every cell, or with a number of them again. That is as many as before. The brain finds out
 * which cells fit.
 */
export function switchEveryCell(lrp: DesiredLrp, everyCell: boolean): DesiredLrp {
  const { everyCell: _before, cells: _cells, ...rest } = lrp;
  return everyCell ? { ...rest, everyCell } : rest;
}

/** The LRP with another definition. */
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

/** The LRP as an update to its definition leaves it. The same object when nothing changes. */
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

/** The only cell on which this instance may run. Undefined: the auction chooses one. */
export const cellOfIndex = ({ cells }: DesiredLrp, index: number): CellId | undefined =>
  cells?.[index] ?? undefined;

/** An LRP with one instance on every cell gets other cells. */
export function assignCells(lrp: DesiredLrp, cells: readonly (CellId | null)[], now: number): DesiredLrp {
  const instances = cells.filter((cellId) => cellId !== null).length;
  const modificationIndex = lrp.modificationIndex + 1;
  return { ...lrp, cells: [...cells], instances, modificationIndex, updatedAt: now };
}

/** The wanted indexes in words: `0 to 4`, `0 to 2, 5`, `none`. */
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
