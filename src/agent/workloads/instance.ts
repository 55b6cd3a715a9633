/**
 * A cell's state for one instance, and the input to core/instance-step.ts. Only the instance's worker changes its
 * containers.
 */

import { instanceName } from '../../model/ids.ts';
import { nextCrashCount } from '../../model/restart-policy.ts';
import { hasSteps } from '../../model/step-tree.ts';
import type { CellContext } from '../cell-context.ts';
import type { Container } from '../core/container.ts';
import type { WorkerStep } from '../core/instance-activity.ts';
import type { InstanceView } from '../core/instance-step.ts';
import { byTurn, type PartView } from '../core/sidecars.ts';
import type { HealthMonitor } from './health-monitor.ts';
import { freshUnit, type Unit } from './unit-workers.ts';

type Changeable<T> = { -readonly [K in keyof T]: T[K] };

/** One container of an instance. */
export interface Part extends Changeable<PartView> {
  looked: boolean;
  monitor: HealthMonitor | undefined;
}

/** Also serves as the `Part` of its main container. */
export interface Instance extends Changeable<InstanceView>, Unit {
  monitor: HealthMonitor | undefined;
  sidecars?: Map<string, Part> | undefined;
  /** True once in-flight requests have been drained, so the containers may stop. */
  hasFinished?: boolean;
  /** On the monotonic clock, like `launchedAt`. */
  healthySince: number | undefined;
  /** When the launch started. Undefined once the instance has been healthy, and for adopted containers. */
  launchedAt: number | undefined;
  /** Aborts a launch that is no longer needed. */
  launch: AbortController | undefined;
  /** The worker's current step, for `skep why`. */
  deed: WorkerStep | undefined;
}

export function newInstance(names: Pick<InstanceView, 'instanceGuid' | 'guid' | 'index'>): Instance {
  return {
    ...freshUnit(names.instanceGuid, instanceName(names.guid, names.index)),
    ...names,
    assigned: undefined,
    desired: undefined,
    container: undefined,
    looked: false,
    hadContainer: false,
    health: undefined,
    crash: undefined,
    localRestart: undefined,
    refused: undefined,
    foreign: false,
    ended: false,
    reported: undefined,
    monitor: undefined,
    healthySince: undefined,
    launchedAt: undefined,
    launch: undefined,
    deed: undefined,
  };
}

/** @param sidecar undefined selects the main container */
export function partOf(instance: Instance, sidecar: string | undefined): Part {
  if (sidecar === undefined) return instance;
  const fresh = {
    container: undefined,
    looked: false,
    hadContainer: false,
    health: undefined,
    monitor: undefined,
  };
  const part = instance.sidecars?.get(sidecar) ?? fresh;
  (instance.sidecars ??= new Map()).set(sidecar, part);
  return part;
}

export const partsOf = (instance: Instance): Part[] => [instance, ...(instance.sidecars?.values() ?? [])];

/** Returns the crash count after a crash at monotonic time `at`. */
export function crashCountAt(
  { crash, localRestart, assigned, desired, healthySince }: Instance,
  at: number,
): number {
  const before = crash?.count ?? localRestart?.count ?? assigned?.actual.crashCount ?? 0;
  return nextCrashCount(before, healthySince !== undefined, healthySince ?? at, at, desired?.restart);
}

/** Records the container's latest state, and stops its checks if it is not running. */
export function sawContainer(part: Part, container: Container | undefined): void {
  part.container = container;
  part.looked = true;
  if (container !== undefined) part.hadContainer = true;
  if (container?.state !== 'running') stopMonitor(part);
}

/** Records that the cell removed the container itself, so it is not reported as vanished. */
export function removedContainer(instance: Instance, sidecar: string | undefined): void {
  const part = partOf(instance, sidecar);
  sawContainer(part, undefined);
  part.hadContainer = false;
}

function stopMonitor(part: Part): void {
  part.monitor?.stop();
  part.monitor = undefined;
}

export function stopMonitors(instance: Instance): void {
  for (const part of partsOf(instance)) stopMonitor(part);
}

/** Refreshes the state of these containers from the engine. */
export async function reread(
  { runtime, signal }: Pick<CellContext, 'runtime' | 'signal'>,
  parts: Iterable<Part>,
): Promise<void> {
  for (const part of parts)
    if (part.container !== undefined)
      sawContainer(part, await runtime.inspect(part.container.id, { signal }));
}

/** Starts or resumes a running container's steps. Returns true if health checks must wait for `onReady`. */
export function awaitsSteps(
  cell: Pick<CellContext, 'steps'>,
  instance: Instance,
  container: Container,
  onReady: (instance: Instance) => void,
): boolean {
  const { desired, assigned } = instance;
  if (container.identity.sidecar !== undefined) return false;
  if (desired === undefined || !hasSteps(desired) || instance.steps?.containerId === container.id)
    return false;
  const steps = {
    containerId: container.id,
    startedAt: container.startedAt,
    isReady: assigned?.actual.containerId === container.id,
  };
  instance.steps = steps;
  cell.steps.follow(container, desired, () => {
    steps.isReady = true;
    onReady(instance);
  });
  return !steps.isReady;
}

/** Stops everything that could still act for this instance. */
export function retireInstance(instance: Instance): void {
  stopMonitors(instance);
  instance.launch?.abort();
}

/** Removes the containers, leaving the network owner until last. */
export async function removeInTurn(
  { imageVolumes }: CellContext,
  containers: readonly Container[],
): Promise<void> {
  for (const { id } of containers.toSorted(byTurn).reverse()) await imageVolumes.removeContainer(id);
}
