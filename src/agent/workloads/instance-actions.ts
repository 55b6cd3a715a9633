/**
 * Carries out the steps for an instance: creates, starts, watches, stops and removes its container. Errors are thrown,
 * and the worker tries again.
 */

import { isNoAnswer, SkepError } from '../../base/core/errors.ts';
import { mayStartSlowly } from '../../model/compose-service.ts';
import { type KnownCause, wentDownWithHost } from '../../model/crash-cause.ts';
import { killedStatus } from '../../model/exit-status.ts';
import { imageToRun } from '../../model/image-name.ts';
import { endingOf } from '../../model/one-shot.ts';
import { withSidecarName } from '../../model/sidecar-use.ts';
import { startFailure } from '../../model/start-failure.ts';
import type { CellContext } from '../cell-context.ts';
import { type Container, type ContainerSpec, containerKey } from '../core/container.ts';
import { withDockerRights } from '../core/docker-rights.ts';
import { withLastLines } from '../core/exit-reason.ts';
import { startHealth } from '../core/health.ts';
import { withAwaitedPorts, withHealthcheck } from '../core/healthcheck.ts';
import type { WorkerStep } from '../core/instance-activity.ts';
import { refuseRemappedGvisor } from '../core/isolation.ts';
import type { PartStep } from '../core/sidecar-step.ts';
import { containersIn, lrpOfPart, networkOwner, startOrder, withSharedNetwork } from '../core/sidecars.ts';
import { hiddenError, type StartError } from '../core/start-error.ts';
import { admitWriter } from '../mirror/writers.ts';
import { SecretAway } from '../secrets/cell-secrets.ts';
import { DependencyGate } from './dependency-gate.ts';
import { monitorHealth } from './health-monitor.ts';
import {
  awaitsSteps,
  crashCountAt,
  type Instance,
  partOf,
  removedContainer,
  removeInTurn,
  reread,
  sawContainer,
  stopMonitors,
} from './instance.ts';
import { definitionFor, freshContainer, restartedAfter, specOf, startingOf } from './instance-start.ts';
import type { KeptContainers } from './kept-containers.ts';
import { endCause, readLastLines } from './last-lines.ts';
import { logEndOf } from './log-end.ts';
import { logHealth } from './log-health.ts';
import { allowedOn, requireRights } from './rights.ts';
import type { WritableLayers } from './writable-layers.ts';

const maxPortTries = 8;

type StepOf<K extends PartStep['kind']> = Extract<PartStep, { readonly kind: K }>;

export class InstanceActions {
  readonly #cell: CellContext;
  readonly #kept: KeptContainers;
  readonly #layers: WritableLayers;
  readonly #dependencies: DependencyGate;
  readonly #onHealth: (instance: Instance) => void;
  readonly #agentStartedAt: number;

  /** @param onHealth called when the health of an instance has changed */
  constructor(
    cell: CellContext,
    kept: KeptContainers,
    layers: WritableLayers,
    onHealth: (instance: Instance) => void,
  ) {
    this.#cell = cell;
    this.#kept = kept;
    this.#layers = layers;
    this.#dependencies = new DependencyGate(cell);
    this.#onHealth = onHealth;
    this.#agentStartedAt = cell.clock.now();
  }

  /** @param sidecar here and below, undefined is the main container */
  async launch(instance: Instance, sidecar?: string): Promise<void> {
    const { desired } = instance;
    if (desired === undefined) return;
    const cell = this.#cell;
    const earlier = instance.assigned && cell.runs.earlierEnd(instance.assigned);
    if (earlier !== undefined) return await this.#ended(instance, earlier.reason, earlier.cause, undefined);
    instance.launch = new AbortController();
    const key = containerKey({ instanceGuid: instance.key, sidecar });
    const order = startOrder(desired).map((one) => one?.name);
    const isFirst = sidecar === order[0];
    if (isFirst) instance.launchedAt = cell.clock.monotonic();
    const unwanted = AbortSignal.any([cell.signal, instance.launch.signal]);
    try {
      requireRights(cell, desired);
      refuseRemappedGvisor(cell.config.cellId, cell.engine.status.remappedTo, desired.placement.runtime);
      await cell.secrets.ensure(instance.key, desired, unwanted);
      // Fetch all images before starting any container.
      for (const name of isFirst ? order : []) {
        const work = lrpOfPart(desired, name);
        this.#at(instance, 'image', name);
        await cell.images.ensure(imageToRun(work), { signal: unwanted, pull: work.pull });
      }
      if (isFirst) {
        const since = cell.clock.monotonic();
        await this.#dependencies.wait(instance, unwanted, (reason) => {
          instance.deed = { kind: 'dependencies', since, reason };
        });
      }
      this.#at(instance, 'devices', sidecar);
      await cell.devices.reserve(key, lrpOfPart(desired, sidecar), unwanted);
      this.#at(instance, 'queued', sidecar);
      await cell.mounts.run(startingOf(cell, instance, sidecar, unwanted), () =>
        this.#createAndStart(instance, sidecar, unwanted),
      );
    } catch (error) {
      if (unwanted.aborted || (await cell.engine.isAwayAfter(error))) return;
      if (error instanceof SecretAway) throw error;
      const { container } = partOf(instance, sidecar);
      if (container !== undefined && isNoAnswer(error)) throw this.#hidden(instance, error);
      await this.#notStarted(
        instance,
        container === undefined ? 'create' : 'run',
        error,
        instance.deed?.sidecar,
      );
    } finally {
      instance.deed = undefined;
      instance.launch = undefined;
      cell.devices.release(key);
    }
  }

  /** Starts a container that an earlier agent created but did not start. */
  async start(instance: Instance, containerId: string, sidecar?: string): Promise<void> {
    try {
      // A reboot may have erased the secrets since then.
      await this.#cell.secrets.ensure(instance.key, instance.desired ?? {}, this.#cell.signal);
      await this.#start(instance, containerId, sidecar);
    } catch (error) {
      if (await this.#cell.engine.isAwayAfter(error)) return;
      if (isNoAnswer(error)) throw this.#hidden(instance, error);
      if (isPortConflict(error)) await this.#removeForAnother(instance, containerId, sidecar, error);
      else await this.#notStarted(instance, 'run', error, sidecar);
    } finally {
      instance.deed = undefined;
    }
  }

  /** Begins the health checks. An instance that was reported as running stays healthy. */
  async watch(instance: Instance, container: Container): Promise<void> {
    const { desired, assigned } = instance;
    if (desired === undefined || assigned === undefined) return;
    if (awaitsSteps(this.#cell, instance, container, this.#onHealth)) return;
    const { clock, checks, hostPorts, runtime, secrets, signal } = this.#cell;
    const { sidecar } = container.identity;
    const [part, work] = [partOf(instance, sidecar), lrpOfPart(desired, sidecar)];
    const ofImage = work.healthcheck && (await runtime.imageHealthcheck(container.id, { signal }));
    const fill = await secrets.filler(instance.key, desired, signal, sidecar);
    // The container may have ended meanwhile.
    if (part.container?.id !== container.id || part.container.state !== 'running') return;
    const now = clock.monotonic();
    const { state, containerId, routable, since } = assigned.actual;
    const adopted = state === 'RUNNING' && containerId === instance.container?.id ? { routable } : undefined;
    const reached = withSharedNetwork(container, instance);
    hostPorts.adopt(
      instance.key,
      reached.ports.map((port) => port.hostPort),
    );
    void this.#cell.runs.saveHostname(assigned, reached);
    if (adopted === undefined) void this.#cell.runs.noteAnonymousVolumes(assigned, container);

    const isReachable =
      part === instance && desired.networkMode !== 'none' && this.#cell.engine.status.isRootless !== true;
    const awaited = isReachable ? assigned.awaitedPorts : undefined;
    const checked = withHealthcheck(work, ofImage ?? {}, mayStartSlowly(desired, assigned.actual));
    const plan = withAwaitedPorts(checked, reached, awaited);
    // An adopted container gets the full start timeout, because it went unchecked while the agent was down.
    const health = startHealth(plan, { startedAt: now, adopted }, now);
    part.health = health;
    const ranMs = adopted === undefined ? 0 : Math.max(0, clock.now() - since);
    if (part === instance) instance.healthySince = health.phase === 'healthy' ? now - ranMs : undefined;
    this.#countStart(instance);
    part.monitor?.stop();
    const hide = secrets.hider(instance.key);
    part.monitor = monitorHealth({ ...checks, hide, fill }, reached, health, (next) => {
      if (next.phase === 'healthy' && part === instance) instance.healthySince ??= clock.monotonic();
      this.#countStart(instance);
      const before = part.health ?? health;
      part.health = next;
      logHealth(this.#cell.log, withSidecarName(instance.label, sidecar), before, next);
      this.#onHealth(instance);
    });
  }

  async crash(instance: Instance, { container, reason, sidecar }: StepOf<'crash'>): Promise<void> {
    stopMonitors(instance);
    if (container === undefined) {
      const earlier = instance.assigned && this.#cell.runs.earlierEnd(instance.assigned);
      if (earlier === undefined) return this.#crashed(instance, reason, { code: 'vanished' }, sidecar);
      return await this.#ended(instance, earlier.reason, earlier.cause, undefined);
    }
    // An interrupted job still fails, because it may have done part of its work.
    if (this.#cell.runs.isPlannedStop(container) && instance.desired?.completes !== 'must') {
      instance.crash = { reason, at: this.#cell.clock.monotonic(), count: 1, isPlanned: true };
      return this.#cell.hostPorts.release(instance.key);
    }

    const lines = await readLastLines(this.#cell, container, instance.desired);
    const image = instance.desired && imageToRun(lrpOfPart(instance.desired, sidecar));
    const cause =
      partOf(instance, sidecar).health?.crashCause ?? (await endCause(this.#cell, image, container, lines));
    const ofSteps = sidecar
      ? undefined
      : await this.#cell.steps.failureOf(container, instance.desired, cause);
    const end = (instance.health?.verdict === undefined && ofSteps) || { reason, cause };
    const isUnseen = this.#mayBeShutdown(instance, container);
    const texts = lines.flatMap(({ text }) => (text === end.reason ? [] : text));
    const { finishedAt: endedAt } = container;
    const reported = { ...end.cause, ...(isUnseen && { isUnseen }), ...(endedAt && { endedAt }) };
    await this.#ended(instance, withLastLines(end.reason, texts), reported, sidecar);
  }

  async stop(instance: Instance, { containerId, graceMs, because, sidecar }: StepOf<'stop'>): Promise<void> {
    const { runtime, signal, log, clock } = this.#cell;
    stopMonitors(instance);
    log.info('instance.stopping', { instance: withSidecarName(instance.label, sidecar), because });
    if (instance.assigned?.actual.retire !== undefined && instance.hasFinished !== true) {
      this.#at(instance, 'finishing');
      await this.#cell.network.finish(instance.key, instance.assigned.actual, (requests) => {
        instance.deed &&= { ...instance.deed, requests };
      });
      instance.hasFinished = true;
    }
    this.#at(instance, 'stopping', sidecar);
    this.#cell.steps.leave(containerId);
    const askedAt = clock.monotonic();
    try {
      await runtime.stop(containerId, { graceMs, signal });
      const container = await runtime.inspect(containerId, { signal });
      sawContainer(partOf(instance, sidecar), container);
      const isLate = clock.monotonic() - askedAt >= graceMs;
      if (isLate && container?.exitCode === killedStatus && !container.oomKilled) {
        instance.killedAfterMs = graceMs;
        this.#cell.metrics.count('skep_cell_kills_total', {});
      }
    } finally {
      instance.deed = undefined;
    }
  }

  async remove(instance: Instance, { container, keep, sidecar }: StepOf<'remove'>): Promise<void> {
    const { clock, hostPorts } = this.#cell;
    const end = logEndOf(instance, clock.monotonic(), clock.now(), sidecar);
    const why = { hasCrashed: keep, hasFiles: this.#layers.needs(instance, container) };
    // A restart without a server reuses the instance GUID.
    const isReused = why.hasFiles && !keep && instance.crash !== undefined;
    const left = isReused ? await this.#layers.setAside(container) : container;
    await removeInTurn(
      this.#cell,
      keep || why.hasFiles ? this.#kept.keep(left, clock.now(), end, why) : [left],
    );
    removedContainer(instance, sidecar);
    if (containersIn(instance).length === 0) hostPorts.release(instance.key);
  }

  /** Creates the container with free host ports. If another program has just taken one, it tries others. */
  async #createAndStart(
    instance: Instance,
    sidecar: string | undefined,
    unwanted: AbortSignal,
  ): Promise<void> {
    for (let tries = 1; ; tries++) {
      this.#at(instance, 'creating', sidecar);
      const owner = networkOwner(instance);
      const created = await this.#create(instance, specOf(this.#cell, instance, sidecar, owner), unwanted);
      if (created === undefined) return this.#discover(instance, sidecar);
      const { id } = created;
      sawContainer(partOf(instance, sidecar), created);
      if (owner === undefined) restartedAfter(instance);
      if (unwanted.aborted) return;
      try {
        return await this.#start(instance, id, sidecar);
      } catch (error) {
        if (!isPortConflict(error) || tries >= maxPortTries) throw error;
        await this.#removeForAnother(instance, id, sidecar, error);
      }
    }
  }

  /** Creates the container. Returns undefined if an earlier agent already created it. */
  async #create(
    instance: Instance,
    asked: ContainerSpec,
    unwanted: AbortSignal,
  ): Promise<Container | undefined> {
    const { network, runtime } = this.#cell;
    const create = async (placed: ContainerSpec): Promise<Container> => {
      const spec = withDockerRights(placed, allowedOn(this.#cell));
      return freshContainer(await runtime.create(spec, { signal: unwanted }), spec);
    };
    try {
      const lrp = definitionFor(instance);
      const admitted = await admitWriter(this.#cell.mirrors, asked, unwanted);
      const whole = asked.identity.sidecar ? admitted : await this.#cell.steps.addTo(admitted, lrp, unwanted);
      return await (whole.networkOf ? create(whole) : network.create(whole, lrp, unwanted, create));
    } catch (error) {
      if (error instanceof SkepError && error.code === 'ResourceExists') return undefined;
      throw error;
    }
  }

  async #start(instance: Instance, id: string, sidecar: string | undefined): Promise<void> {
    const { runtime, signal } = this.#cell;
    const part = partOf(instance, sidecar);
    this.#at(instance, 'starting', sidecar);
    await this.#layers.restore(instance, part.container);
    if (sidecar === undefined && instance.desired?.completes === 'must')
      await this.#cell.runs.noteRun(instance.assigned, false);
    const { assigned } = instance;
    if (assigned && sidecar === startOrder(assigned.desired)[0]?.name)
      await this.#cell.runs.noteStart(assigned);

    const start = async (): Promise<void> => {
      await runtime.start(id, { signal });
      sawContainer(part, await runtime.inspect(id, { signal }));
    };
    await (this.#cell.mirrors?.start(part.container, start) ?? start());
    this.#cell.imageVolumes.saw(part.container);
  }

  async #removeForAnother(
    instance: Instance,
    id: string,
    sidecar: string | undefined,
    error: unknown,
  ): Promise<void> {
    const { imageVolumes, log } = this.#cell;
    log.info('instance.port_taken', {
      instance: instance.label,
      reason: this.#hidden(instance, error).message,
    });
    await imageVolumes.removeContainer(id, false);
    removedContainer(instance, sidecar);
  }

  /** Records the current launch step, for `skep why` and to identify the container if the launch fails. */
  #at(instance: Instance, kind: WorkerStep['kind'], sidecar?: string): void {
    instance.deed = { kind, since: this.#cell.clock.monotonic(), sidecar };
  }

  async #discover(instance: Instance, sidecar: string | undefined): Promise<void> {
    const { runtime, signal } = this.#cell;
    const { clusterId, cellId } = this.#cell.owner();
    const key = containerKey({ instanceGuid: instance.key, sidecar });
    const only = (identity: Container['identity']) =>
      identity.kind === 'lrp' && containerKey(identity) === key;
    const found = (await runtime.list({ clusterId, cellId, signal, only })).find(({ identity }) =>
      only(identity),
    );
    sawContainer(partOf(instance, sidecar), found);
  }

  /** An exit that the agent missed may come from a shutdown, but not if the host has stayed up since. */
  #mayBeShutdown({ desired }: Instance, { state, exitCode, finishedAt = 0 }: Container): boolean {
    const { clock, engine, uptimeMs } = this.#cell;
    const isSinceBoot = finishedAt > clock.now() - uptimeMs() && finishedAt < this.#agentStartedAt;
    if (desired?.noRestart === true && exitCode === 0 && isSinceBoot) return false;
    return state === 'exited' && finishedAt < engine.answersSince;
  }

  /** Counts each start once, when the instance is healthy for the first time. */
  #countStart(instance: Instance): void {
    const { metrics, clock } = this.#cell;
    if (instance.launchedAt === undefined || instance.healthySince === undefined) return;
    metrics.count('skep_cell_starts_total', {});
    metrics.observe(
      'skep_cell_start_duration_seconds',
      {},
      (clock.monotonic() - instance.launchedAt) / 1_000,
    );
    instance.launchedAt = undefined;
  }

  #hidden({ key }: Instance, error: unknown): StartError {
    return hiddenError(error, this.#cell.secrets.errorHider(key));
  }

  async #notStarted(
    instance: Instance,
    what: 'create' | 'run',
    error: unknown,
    sidecar?: string,
  ): Promise<void> {
    const owner = networkOwner(instance);
    // Joining the network of a container that just exited fails. The next step reports that container's crash instead.
    if (owner !== undefined && owner.identity.sidecar !== sidecar) {
      const part = partOf(instance, owner.identity.sidecar);
      await reread(this.#cell, [part]);
      if (part.container?.state !== 'running') return;
    }
    const { message, crashCause } = this.#hidden(instance, error);
    this.#crashed(instance, startFailure(what, message), crashCause, sidecar);
  }

  /** Records a completed run on disk before it is reported to the store. */
  async #ended(
    instance: Instance,
    said: string,
    cause: KnownCause,
    sidecar: string | undefined,
  ): Promise<void> {
    if (sidecar === undefined && endingOf(instance.desired, cause) === 'completed')
      await this.#cell.runs.noteRun(instance.assigned, true, cause.endedAt);
    this.#crashed(instance, said, cause, sidecar);
  }

  #crashed(instance: Instance, said: string, own: KnownCause, sidecar: string | undefined): void {
    const [reason, cause] =
      sidecar === undefined ? [said, own] : [`Sidecar ${sidecar}: ${said}`, { ...own, sidecar }];
    const at = this.#cell.clock.monotonic();
    const ending = endingOf(instance.desired, cause);
    instance.crash = {
      reason,
      cause,
      at,
      count: wentDownWithHost(cause) ? 1 : crashCountAt(instance, at),
      ...(ending && { isLast: true }),
    };
    instance.launchedAt = undefined;
    // Stop routing to the instance now, since its other containers take time to stop.
    if (instance.sidecars !== undefined) this.#onHealth(instance);
    // The crash is reported when no container runs, so the next instance of this index may use the ports.
    this.#cell.hostPorts.release(instance.key);
    if (ending === 'completed')
      return this.#cell.log.info('instance.completed', { instance: instance.label });
    this.#cell.metrics.count('skep_cell_crashes_total', {});
    if (!ending) this.#cell.countRestart(instance.guid, instance.label);
    this.#cell.log.warn('instance.crashed', { instance: instance.label, reason });
  }
}

function isPortConflict(error: unknown): boolean {
  return error instanceof SkepError && error.code === 'ResourceConflict';
}
