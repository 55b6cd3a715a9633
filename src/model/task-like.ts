/** Derives a task from a service's configuration, with overrides from the caller. */
import type { z } from 'zod';
import { pickFields } from './definition.ts';
import { type DesiredLrp, updatedFieldsSchema } from './desired-lrp.ts';
import { imageToRun } from './image-name.ts';
import type { Mount } from './mount.ts';
import type { PlacementRules } from './placement.ts';
import type { SecretUse } from './secret.ts';
import { placeOf, type SecretId, usesOf } from './secret-use.ts';
import { mergedSetup } from './step-tree.ts';
import { type TaskSpec, taskSpecSchema } from './task.ts';
import { type Place, volumesOf } from './volume-use.ts';
import { workloadShape } from './workload.ts';

const { image: _image, annotation: _annotation, ...inheritedShape } = workloadShape;
type InheritedField = keyof typeof inheritedShape;

/** The fields that a task takes from its service, and that the caller can override. */
const inheritedFields = Object.keys(inheritedShape) as InheritedField[];
const inheritedMask = Object.fromEntries(inheritedFields.map((name) => [name, true])) as Record<
  InheritedField,
  true
>;

/** Omitted fields keep the service's value, and `null` clears them. */
export const likeChangeSchema = updatedFieldsSchema.pick({ ...inheritedMask, placement: true }).extend(
  taskSpecSchema.pick({
    resultFile: true,
    interactive: true,
    anonymousVolumes: true,
    timeLimitMs: true,
    completionCallbackUrl: true,
  }).shape,
);
export type LikeChange = z.infer<typeof likeChangeSchema>;

export type UnnamedTask = Omit<TaskSpec, 'guid'>;

/** The instance whose volumes the task gets. */
export interface LikePlace extends Place {
  /** Devices are exclusive, so a task next to a running instance gets none. */
  readonly isRunning: boolean;
  /** Whether it writes to a host directory, possibly through a volume with `o=bind`. */
  readonly hasLocalData?: boolean;
}

/** Builds a task that runs the service's container, without its ports, checks or terminal. */
export function taskOfService(lrp: DesiredLrp, place: LikePlace): UnnamedTask {
  const { tty: _tty, gpus, devices, ...inherited } = pickFields(lrp, inheritedFields);
  const service = networkRulesOf(lrp);

  return {
    domain: lrp.domain,
    image: imageToRun(lrp),
    ...inherited,
    ...withoutOwnNames(lrp),
    annotation: '',
    ...(!place.isRunning && { gpus, devices }),
    secrets: lrp.secrets?.map(withoutSignal),
    files: lrp.files?.map(withoutSignal),
    mounts: lrp.mounts?.map((mount) => mountAt(lrp, mount, place)),
    placement: placementAt(lrp, place),
    ...(service && { service }),
  };
}

/** The outbound access rules that a task inherits from its service. */
export function networkRulesOf({ service }: Pick<DesiredLrp, 'service'>): TaskSpec['service'] {
  const { mayReach, egress } = service ?? {};
  return (mayReach ?? egress) && { mayReach, egress };
}

/**
 * In an instance, the service's names may resolve to the instance itself. In a task, they must resolve to the service.
 */
export function withoutOwnNames({
  guid,
  service,
  hostname,
  extraHosts = [],
}: Pick<DesiredLrp, 'guid' | 'service' | 'hostname' | 'extraHosts'>) {
  const names = [guid, service?.name ?? [], service?.aliases ?? []].flat().map((name) => name.toLowerCase());
  const others = extraHosts.filter(({ address }) => address !== 'self');
  return {
    hostname: names.includes(hostname?.toLowerCase() ?? '') ? undefined : hostname,
    extraHosts: others.length > 0 ? others : undefined,
  };
}

/** Secrets with a signal are unversioned, so the task gets the latest version, like the instances. */
const withoutSignal = ({ signal: _signal, ...use }: SecretUse): SecretUse => use;

function mountAt(lrp: DesiredLrp, mount: Mount, place: Place): Mount {
  const [use] = volumesOf({ ...lrp, mounts: [mount], sidecars: [] }, place);
  if (use === undefined) return mount;
  const { each: _each, ...shared } = use.mount;
  return { ...shared, volume: use.name };
}

/** Volumes pin the task to their cell automatically, but bind mounts need a constraint. */
function placementAt(
  { placement, mounts = [] }: DesiredLrp,
  { cellId, hasLocalData = false }: LikePlace,
): PlacementRules {
  const { maxPerCell: _max, spreadBy: _spread, ...rules } = placement;
  const isLocal = placement.sticky || hasLocalData || mounts.some(({ kind }) => kind === 'host');
  const here = isLocal && cellId !== undefined && [...(rules.constraints ?? []), `node.id == ${cellId}`];
  return { ...rules, sticky: false, ...(here && { constraints: here }) };
}

/** Entries with the same key replace those of the service, and the others are added. */
function merged<T>(own: readonly T[] | undefined, given: readonly T[], keyOf: (item: T) => unknown): T[] {
  const keys = new Set(given.map(keyOf));
  return [...(own ?? []).filter((item) => !keys.has(keyOf(item))), ...given];
}

const keyOfEntry = (entry: unknown): unknown => {
  const { path, name } = Object(entry) as { readonly path?: string; readonly name?: string };
  return path ?? name ?? entry;
};

function overlay<T extends object>(own: T, given: object): T {
  const next = { ...own } as Record<string, unknown>;
  for (const [name, value] of Object.entries(given) as [string, unknown][]) {
    if (value === undefined) continue;
    const list = next[name] as readonly unknown[] | undefined;
    next[name] = Array.isArray(value) ? merged(list, value, keyOfEntry) : (value ?? undefined);
  }
  return next as T;
}

/** As with `docker compose run`: lists are merged, and another entrypoint drops the command of the service. */
export function changedTask(task: UnnamedTask, change: LikeChange): UnnamedTask {
  const { action, entrypoint, labels, placement = {}, secrets, files, ...rest } = change;
  const { args = [], ...process } = action ?? {};
  const taken = new Set([
    ...(change.env ?? []).map(({ name }) => `$${name}`),
    ...usesOf({ secrets: secrets ?? [], files: files ?? [] }).map(placeOf),
  ]);
  const uses = (kind: SecretId['kind'], own: SecretUse[] = [], given?: SecretUse[] | null) =>
    given === null ? [] : [...own.filter((use) => !taken.has(placeOf({ ...use, kind }))), ...(given ?? [])];
  const env = task.env.filter(({ name }) => !taken.has(`$${name}`));
  const main = args.length > 0 || entrypoint !== undefined ? undefined : task.main;

  return {
    ...overlay({ ...task, env, main }, rest),
    ...(rest.setup && { setup: mergedSetup(task.setup, rest.setup) }),
    action: {
      ...overlay(task.action, process),
      args: args.length > 0 || entrypoint !== undefined ? args : task.action.args,
    },
    entrypoint: entrypoint === undefined ? task.entrypoint : (entrypoint ?? undefined),
    labels: { ...task.labels, ...labels },
    placement: overlay(task.placement, placement),
    secrets: uses('secret', task.secrets, secrets),
    files: uses('file', task.files, files),
  };
}
