/**
 * All instances on this cell. Assignments, container lists and events only update state. Each instance's worker then
 * takes one step at a time until nothing is left to do.
 */

import { type AssignedLrp, type CellRequestResult, isSameHostname } from '../../api/cells/cell-protocol.ts';
import type { LogEnd } from '../../api/cells/log-end.ts';
import type { InstanceActivity } from '../../api/workloads/instance-activity.ts';
import { type SkepError, unreachable } from '../../base/core/errors.ts';
import { imageToRun } from '../../model/image-name.ts';
import type { CellContext } from '../cell-context.ts';

import type { CellNetwork, HeldContainer } from '../cell-network.ts';
import type { Assigned } from '../core/assignments.ts';
import type { Container } from '../core/container.ts';
import { activityOf } from '../core/instance-activity.ts';
import type { InstanceReport } from '../core/instance-step.ts';
import {
  awaitedSidecar,
  duePartsReport,
  nextPartStep,
  type PartStep,
  viewOfPart,
} from '../core/sidecar-step.ts';
import { byTurn, containersIn, networkOwner } from '../core/sidecars.ts';
import type { StreamTarget } from '../links/stream-target.ts';
import {
  type Instance,
  newInstance,
  partOf,
  removeInTurn,
  reread,
  retireInstance,
  sawContainer,
} from './instance.ts';
import { InstanceActions } from './instance-actions.ts';
import { type KeptContainers, keptContainers } from './kept-containers.ts';
import { logEndOf } from './log-end.ts';
import { type ListMark, type PassiveStep, Units } from './units.ts';
import { WritableLayers } from './writable-layers.ts';

/** How many retained containers are removed at a time when the disk is full. */
const givenUpAtOnce = 8;

type ReportName = InstanceReport['method'];
type ActiveStep = Exclude<PartStep, PassiveStep>;

/** `unclaimed`: there is a container, but no server assigns it to this cell. */
export type InstanceStage = 'starting' | 'running' | 'crashed' | 'stopping' | 'unclaimed';

const reportedWaitMs = 5_000;

export class Instances {
  readonly #cell: CellContext;
  readonly #kept = keptContainers();
  readonly layers: WritableLayers;
  readonly #onChange: () => void;
  readonly #actions: InstanceActions;
  readonly units: Units<Instance, ReportName, ActiveStep>;
  /** True once preexisting containers have been listed. Nothing starts before then. */
  #hasListed = false;

  /** @param onChange called when the presence may have changed */
  constructor(cell: CellContext, onChange: () => void) {
    this.#cell = cell;
    this.#onChange = onChange;
    this.units = new Units<Instance, ReportName, ActiveStep>(cell, {
      isReady: () => this.#hasListed,
      nextStep: (instance) => nextPartStep(instance, cell.clock.monotonic()),
      act: (instance, step) => this.#act(instance, step),
      saw: sawContainer,
      rereadOthers: ({ sidecars }) => reread(cell, sidecars?.values() ?? []),
      retire: retireInstance,
      forgotten: ({ key }) => cell.hostPorts.release(key),
      dueReport: (instance) =>
        duePartsReport(
          withoutOwnPause(cell, instance),
          cell.config,
          exposedBy(cell, instance),
          // An empty list still records the host, so that the instance returns to its files.
          cell.imageVolumes.foldersOf(instance) ?? (this.layers.appliesTo(instance) ? [] : undefined),
        ),
      answered,
      refused,
    });
    this.layers = new WritableLayers({ cell, kept: this.#kept, instances: () => this.units.all, onChange });
    this.#actions = new InstanceActions(cell, this.#kept, this.layers, (instance) =>
      this.units.changed(instance),
    );
  }

  /** True once preexisting containers have been listed. */
  get hasListed(): boolean {
    return this.#hasListed;
  }

  get(instanceGuid: string): Instance | undefined {
    return this.units.get(instanceGuid);
  }

  /** Includes containers that are retained only for their logs. */
  has(instanceGuid: string): boolean {
    return (
      this.get(instanceGuid) !== undefined ||
      this.#kept.all.some(({ identity }) => identity.instanceGuid === instanceGuid)
    );
  }

  countByStage(): Record<InstanceStage, number> {
    const counts = { starting: 0, running: 0, crashed: 0, stopping: 0, unclaimed: 0 };
    for (const instance of this.units.all) counts[stageOf(instance)] += 1;
    return counts;
  }

  assign(assigned: Assigned): void {
    for (const instance of this.units.all) {
      if (assigned.lrps.has(instance.key) || instance.assigned === undefined) continue;
      instance.assigned = undefined;
      instance.launch?.abort();
      this.units.workers.push(instance);
    }
    for (const [instanceGuid, lrp] of assigned.lrps) this.#assignOne(instanceGuid, lrp);
  }

  /**
   * Reconciles state with the full container list.
   * @param mark the result of `beginList`, taken before the list was requested
   */
  observe(containers: readonly Container[], mark: ListMark): void {
    this.#hasListed = true;
    const listed = Map.groupBy(containers, ({ identity }) => identity.instanceGuid);
    for (const container of containers) {
      const { instanceGuid, guid, index, sidecar } = container.identity;
      // A retained container that is running again is confirmed with the servers like any unknown container.
      if (container.state === 'running') this.#kept.release(container.id);
      if (this.units.get(instanceGuid) !== undefined || this.#kept.has(container.id)) continue;
      const instance = this.units.add(newInstance({ instanceGuid, guid, index }));
      sawContainer(partOf(instance, sidecar), container);
      instance.looked = true;
    }
    for (const instance of this.units.all) this.#compare(instance, listed.get(instance.key) ?? [], mark);
    // A retained container may have been removed externally.
    const ids = new Set(containers.map(({ id }) => id));
    for (const { id } of this.#kept.all) if (!ids.has(id)) this.#kept.release(id);
    this.layers.keepOnly(ids);
    this.#cell.secrets.look();
  }

  /** Exited containers retained for their logs or files. */
  get kept(): Pick<KeptContainers, 'all' | 'withFiles'> {
    return this.#kept;
  }

  /**
   * Removes the retained containers whose LRPs no longer exist, and releases those whose instances run again.
   */
  heardOfKept(asked: readonly Container[], { kept, replaced = [] }: CellRequestResult<'confirm'>): void {
    if (kept !== undefined) this.#removeAll(this.#kept.heard(asked, kept));
    for (const { instanceGuid, isOutdated } of replaced)
      this.units.workers.run(`kept ${instanceGuid}`, async () => {
        const own = this.#kept.withFiles.filter(({ identity }) => identity.instanceGuid === instanceGuid);
        for (const old of own.toSorted(byTurn).reverse())
          await removeInTurn(this.#cell, await this.layers.release(old, isOutdated));
      });
  }

  /** Removes the oldest retained containers to free disk space. */
  makeRoom(): void {
    this.#removeAll(this.#kept.giveUp(givenUpAtOnce));
  }

  /** Returns an instance's container, or its last crashed container if `previous` is set. */
  find({ instanceGuid, index, sidecar, hasNetwork }: StreamTarget, previous: boolean): Container | undefined {
    const instance = this.units.get(instanceGuid);
    if (hasNetwork === true) return instance && networkOwner(instance);
    if (!previous) return containerOf(instance, sidecar) ?? this.#kept.find({ instanceGuid }, sidecar);
    const wanted = instance ?? index;
    if (wanted === undefined) return this.#kept.find({ instanceGuid }, sidecar);
    return this.#justCrashed(wanted, sidecar) ?? this.#kept.find(wanted, sidecar);
  }

  /** Returns the cell's details about a container's exit. Empty for tasks, and after an agent restart. */
  endOf(container: Container): LogEnd {
    const { clock } = this.#cell;
    const instance = this.units.get(container.identity.instanceGuid);
    if (instance === undefined) return this.#kept.endOf(container.id);
    return logEndOf(instance, clock.monotonic(), clock.now(), container.identity.sidecar);
  }

  /** Covers the interval between reporting a crash and retaining its container. */
  #justCrashed(
    { guid, index }: { readonly guid: string; readonly index: number },
    sidecar?: string,
  ): Container | undefined {
    const ended = this.units.all.find(
      (one) => one.guid === guid && one.index === index && one.ended && one.crash !== undefined,
    );
    const container = containerOf(ended, sidecar);
    return container?.state === 'exited' ? container : undefined;
  }

  /**
   * Returns what the cell is doing with an instance, or undefined if the instance is unknown.
   * @param index identifies a crashed instance that currently has no container
   */
  tell(instanceGuid: string, index?: StreamTarget['index']): InstanceActivity | undefined {
    const { clock, config, engine, images } = this.#cell;
    if (index !== undefined) {
      const hasPrevious = this.find({ instanceGuid, index }, true) !== undefined;
      return { cellId: config.cellId, at: clock.now(), phase: 'crashed', hasPrevious };
    }
    const instance = this.units.get(instanceGuid);
    if (instance === undefined) return undefined;
    const { ok, reason = 'reason unknown' } = engine.status;
    const sidecar = instance.deed === undefined ? awaitedSidecar(instance) : instance.deed.sidecar;
    const view = viewOfPart(instance, sidecar);
    const image = view.desired && imageToRun(view.desired);
    const around = {
      cellId: config.cellId,
      engineAway: ok ? undefined : reason,
      hasListed: this.#hasListed,
      pull: image === undefined ? undefined : images.pulling(image),
    };
    const now = clock.now();
    const doing = activityOf(view, around, now, now - clock.monotonic());
    return { ...this.#cell.secrets.troubleOf(instanceGuid), ...doing, ...(sidecar && { sidecar }) };
  }

  /** Returns every container with its state. */
  held(): HeldContainer[] {
    return this.units.all.flatMap((instance) => heldOf(instance) ?? []);
  }

  /** Returns the running containers, including sidecars. */
  running(): Container[] {
    return this.units.all.flatMap(containersIn).filter(({ state }) => state === 'running');
  }

  /** Why instances cannot start yet. Short waits are left out, because each change is written to the store. */
  longWaits(): { instanceGuid: string; step: string }[] {
    const before = this.#cell.clock.monotonic() - reportedWaitMs;
    return this.units.all.flatMap(({ instanceGuid, deed }) =>
      deed?.reason !== undefined && deed.since < before
        ? { instanceGuid, step: deed.reason.slice(0, 200) }
        : [],
    );
  }

  /** Stops the checks. All containers keep running. */
  close(): void {
    this.units.close();
  }

  #assignOne(instanceGuid: string, lrp: AssignedLrp): void {
    const instance = this.units.get(instanceGuid) ?? this.#addAssigned(instanceGuid, lrp);
    if (sameAssignment(instance.assigned, lrp)) return;
    instance.assigned = lrp;
    instance.desired = lrp.desired;
    instance.foreign = false;
    if (lrp.actual.retire !== undefined) instance.launch?.abort();
    this.units.changed(instance);
  }

  /**
   * All existing containers are already known, so a new instance has none. One recorded as RUNNING must still be looked
   * up.
   */
  #addAssigned(instanceGuid: string, lrp: AssignedLrp): Instance {
    const { guid, index, state } = lrp.actual;
    const instance = this.units.add(newInstance({ instanceGuid, guid, index }));
    instance.looked = this.#hasListed && state !== 'RUNNING';
    return instance;
  }

  #compare(instance: Instance, listed: readonly Container[], mark: ListMark): void {
    // The list is stale if the worker changed the container after it was requested.
    const isStale = instance.looked && (instance.busy || instance.changedAt > mark.sequence);
    if (!isStale) for (const one of listed) sawContainer(partOf(instance, one.identity.sidecar), one);
    if (mark.known.has(instance.key)) instance.looked = true;
    instance.reported = undefined;
    const isListed = (sidecar?: string) => listed.some(({ identity }) => identity.sidecar === sidecar);
    this.units.compared(instance, isListed());
    for (const [name, { container }] of instance.sidecars ?? [])
      if (container !== undefined && !isListed(name)) this.units.touch(instance.key);
  }

  /** If a removal fails, the next container list picks the container up again. */
  #removeAll(containers: readonly Container[]): void {
    for (const [key, own] of Map.groupBy(containers, ({ identity }) => identity.instanceGuid))
      this.units.workers.run(`kept ${key}`, () => removeInTurn(this.#cell, own));
    if (containers.length > 0) this.#onChange();
    this.#cell.secrets.look();
  }

  #act(instance: Instance, step: ActiveStep): Promise<void> {
    switch (step.kind) {
      case 'launch':
        return this.#actions.launch(instance, step.sidecar);
      case 'start':
        return this.#actions.start(instance, step.containerId, step.sidecar);
      case 'watch':
        return this.#actions.watch(instance, step.container);
      case 'crash':
        return this.#actions.crash(instance, step);
      case 'stop':
        return this.#actions.stop(instance, step);
      case 'remove':
        return this.#actions.remove(instance, step).then(this.#onChange);
      default:
        return unreachable(step);
    }
  }
}

function withoutOwnPause({ volumes }: CellContext, instance: Instance): Instance {
  const { container } = instance;
  return container?.isPaused === true ? { ...instance, container: volumes.pauses.hide(container) } : instance;
}

const containerOf = (instance: Instance | undefined, sidecar: string | undefined): Container | undefined =>
  (sidecar === undefined ? instance : instance?.sidecars?.get(sidecar))?.container;

function heldOf(instance: Instance): HeldContainer | undefined {
  const { desired: work, assigned } = instance;
  const container = networkOwner(instance);
  return container && { container, work, recorded: assigned?.actual.netInfo?.exposed };
}

function exposedBy({ network }: CellContext, instance: Instance): ReturnType<CellNetwork['exposedBy']> {
  const held = heldOf(instance);
  return held === undefined ? [] : network.exposedBy(held);
}

/** Used only for display and metrics. */
function stageOf(instance: Instance): InstanceStage {
  const { assigned, crash, health } = viewOfPart(instance, awaitedSidecar(instance));
  if (assigned === undefined) return 'unclaimed';
  if (assigned.actual.retire !== undefined) return 'stopping';
  if (crash !== undefined) return 'crashed';
  return health?.phase === 'healthy' ? 'running' : 'starting';
}

function sameAssignment(before: AssignedLrp | undefined, after: AssignedLrp): boolean {
  return (
    before !== undefined &&
    before.actual.epoch === after.actual.epoch &&
    before.actual.modificationIndex === after.actual.modificationIndex &&
    before.actual.presence === after.actual.presence &&
    before.secretsStamp === after.secretsStamp &&
    isSameHostname(before.hostname, after.hostname) &&
    before.desired.modificationIndex === after.desired.modificationIndex
  );
}

function answered(instance: Instance, due: InstanceReport): void {
  if (due.method === 'started') instance.reported = JSON.stringify(due.params);
  else instance.ended = true;
}

const refusals = {
  started: 'ActualLRPCannotBeStarted',
  crashed: 'ActualLRPCannotBeCrashed',
  stopped: 'ActualLRPCannotBeRemoved',
} as const;

function refused(instance: Instance, due: InstanceReport, error: SkepError): boolean {
  if (error.code !== 'ResourceNotFound' && error.code !== refusals[due.method]) return false;
  if (due.method === 'started') instance.refused = `the servers rejected the instance: ${error.message}`;
  else instance.ended = true;
  return true;
}
