/**
 * Carries out the steps for an instance: creates, starts, watches, stops and removes its container. Errors are thrown,
 * and the worker tries again.
 */

import { SkepError } from '../../base/core/errors.ts';
import {
  type Allowed,
  type AsksRights,
  howToAllow,
  isAllowed,
  rightsOf,
  rightText,
} from '../../model/container-rights.ts';
import type { KnownCause } from '../../model/crash-cause.ts';
import type { DesiredLrp } from '../../model/desired-lrp.ts';
import { killedStatus } from '../../model/exit-status.ts';
import { imageToRun } from '../../model/image-name.ts';
import { endingOf } from '../../model/one-shot.ts';
import { startFailure } from '../../model/start-failure.ts';
import type { CellContext } from '../cell-context.ts';
import type { Container, ContainerSpec } from '../core/container.ts';
import { lrpSpec } from '../core/container-spec.ts';
import { withDockerRights } from '../core/docker-rights.ts';
import { withLastLines } from '../core/exit-reason.ts';
import { type Health, lastOutput, startHealth } from '../core/health.ts';
import { withHealthcheck } from '../core/healthcheck.ts';
import type { Deed } from '../core/instance-doing.ts';
import type { InstanceStep } from '../core/instance-step.ts';
import { hiddenError, type StartError } from '../core/start-error.ts';
import { isNoAnswer } from '../engine.ts';
import { SecretAway } from '../secrets/cell-secrets.ts';
import type { Starting } from '../volumes/image-mounts.ts';
import { monitorHealth } from './health-monitor.ts';
import { crashCountAt, type Instance, sawContainer, stopMonitor } from './instance.ts';
import type { KeptContainers } from './kept-containers.ts';
import { endCause, readLastLines } from './last-lines.ts';
import { logEndOf } from './log-end.ts';

export const allowedOn = ({ config, network }: Pick<CellContext, 'config' | 'network'>): Allowed => ({
  ...config,
  bindsAddresses: network.bindsAddresses,
});

/** Throws `InvalidRequest` when the work asks for more than this cell allows. Its settings count, not what a server says. */
export function requireRights(cell: Pick<CellContext, 'config' | 'network'>, work: AsksRights): void {
  const denied = rightsOf(work).filter((right) => !isAllowed(right, allowedOn(cell)));
  if (denied.length === 0) return;
  const message = `cell ${cell.config.cellId} does not allow ${denied.map(rightText).join(', ')}`;
  throw new SkepError('InvalidRequest', message, { hint: `${howToAllow(denied)} there` });
}

const maxPortTries = 8;

type StepOf<K extends InstanceStep['kind']> = Extract<InstanceStep, { readonly kind: K }>;

export class InstanceActions {
  readonly #cell: CellContext;
  readonly #kept: KeptContainers;
  readonly #onHealth: (instance: Instance) => void;

  /** @param onHealth called when the health of an instance has changed */
  constructor(cell: CellContext, kept: KeptContainers, onHealth: (instance: Instance) => void) {
    this.#cell = cell;
    this.#kept = kept;
    this.#onHealth = onHealth;
  }

  async launch(instance: Instance): Promise<void> {
    const { desired } = instance;
    if (desired === undefined) return;
    const cell = this.#cell;
    instance.launch = new AbortController();
    instance.launchedAt = cell.clock.monotonic();
    const unwanted = AbortSignal.any([cell.signal, instance.launch.signal]);
    try {
      requireRights(cell, desired);
      await cell.secrets.ensure(instance.key, desired, unwanted);
      this.#at(instance, 'image');
      await cell.images.ensure(imageToRun(desired), { signal: unwanted, pull: desired.pull });
      this.#at(instance, 'devices');
      await cell.devices.reserve(instance.key, desired, unwanted);
      this.#at(instance, 'queued');
      await cell.mounts.run(startingOf(cell, instance, desired, unwanted), () =>
        this.#createAndStart(instance, unwanted),
      );
    } catch (error) {
      if (unwanted.aborted || (await cell.engine.isAwayAfter(error))) return;
      if (error instanceof SecretAway) throw error;
      if (instance.container !== undefined && isNoAnswer(error)) throw this.#hidden(instance, error);
      const what = instance.container === undefined ? 'create' : 'run';
      this.#notStarted(instance, what, error);
    } finally {
      instance.deed = undefined;
      instance.launch = undefined;
      cell.devices.release(instance.key);
    }
  }

  /** Starts a container that an earlier agent created but did not start. */
  async start(instance: Instance, containerId: string): Promise<void> {
    try {
      // The host may have restarted since.
      await this.#cell.secrets.ensure(instance.key, instance.desired ?? {}, this.#cell.signal);
      await this.#start(instance, containerId);
    } catch (error) {
      if (await this.#cell.engine.isAwayAfter(error)) return;
      if (isNoAnswer(error)) throw this.#hidden(instance, error);
      if (isPortConflict(error)) await this.#removeForAnother(instance, containerId, error);
      else this.#notStarted(instance, 'run', error);
    } finally {
      instance.deed = undefined;
    }
  }

  /** Begins the health checks. An instance that was reported as running stays healthy. */
  async watch(instance: Instance, container: Container): Promise<void> {
    const { desired, assigned } = instance;
    if (desired === undefined || assigned === undefined) return;
    const { clock, checks, hostPorts, runtime, secrets, signal } = this.#cell;
    const ofImage = desired.healthcheck && (await runtime.imageHealthcheck(container.id, { signal }));
    const fill = await secrets.filler(instance.key, desired, signal);
    // The container may have ended meanwhile.
    if (instance.container?.id !== container.id || instance.container.state !== 'running') return;
    const now = clock.monotonic();
    const { state, containerId, routable, since } = assigned.actual;
    const adopted = state === 'RUNNING' && containerId === container.id ? { routable } : undefined;
    hostPorts.adopt(
      instance.key,
      container.ports.map((port) => port.hostPort),
    );
    // A container that was found gets the whole start timeout, because nobody has checked it in the meantime.
    const health = startHealth(withHealthcheck(desired, ofImage ?? {}), { startedAt: now, adopted }, now);
    instance.health = health;
    const ranMs = adopted === undefined ? 0 : Math.max(0, clock.now() - since);
    instance.healthySince = health.phase === 'healthy' ? now - ranMs : undefined;
    this.#countStart(instance);
    instance.monitor?.stop();
    const hide = secrets.hider(instance.key);
    instance.monitor = monitorHealth({ ...checks, hide, fill }, container, health, (next) => {
      if (next.phase === 'healthy') instance.healthySince ??= clock.monotonic();
      this.#countStart(instance);
      const before = instance.health ?? health;
      instance.health = next;
      this.#logHealth(instance, before, next);
      this.#onHealth(instance);
    });
  }

  async crash(instance: Instance, { container, reason }: StepOf<'crash'>): Promise<void> {
    stopMonitor(instance);
    if (container === undefined) return this.#crashed(instance, reason, { code: 'vanished' });
    const lines = await readLastLines(this.#cell, container, instance.desired);
    const image = instance.desired && imageToRun(instance.desired);
    const cause = instance.health?.crashCause ?? (await endCause(this.#cell, image, container, lines));
    const isUnseen =
      instance.desired?.completes !== undefined &&
      (container.finishedAt ?? 0) < this.#cell.engine.answersSince;
    this.#crashed(
      instance,
      withLastLines(
        reason,
        lines.map(({ text }) => text),
      ),
      isUnseen ? { ...cause, isUnseen } : cause,
    );
  }

  async stop(instance: Instance, { containerId, graceMs, because }: StepOf<'stop'>): Promise<void> {
    const { runtime, signal, log, clock } = this.#cell;
    stopMonitor(instance);
    log.info('instance.stopping', { instance: instance.label, because });
    if (instance.assigned?.actual.retire !== undefined) {
      this.#at(instance, 'finishing');
      await this.#cell.network.finish(instance.key, instance.assigned.actual, (requests) => {
        instance.deed &&= { ...instance.deed, requests };
      });
    }
    this.#at(instance, 'stopping');
    const askedAt = clock.monotonic();
    try {
      await runtime.stop(containerId, { graceMs, signal });
      const container = await runtime.inspect(containerId, { signal });
      sawContainer(instance, container);
      const isLate = clock.monotonic() - askedAt >= graceMs;
      if (isLate && container?.exitCode === killedStatus && !container.oomKilled)
        instance.killedAfterMs = graceMs;
    } finally {
      instance.deed = undefined;
    }
  }

  async remove(instance: Instance, { container, keep }: StepOf<'remove'>): Promise<void> {
    const { imageVolumes, clock, hostPorts } = this.#cell;
    const end = logEndOf(instance, clock.monotonic(), clock.now());
    const surplus = keep ? this.#kept.keep(container, clock.now(), end) : [container];
    for (const one of surplus) await imageVolumes.removeContainer(one.id);
    hostPorts.release(instance.key);
    sawContainer(instance, undefined);
    instance.hadContainer = false;
  }

  /** Creates the container with free host ports. If another program has just taken one, it tries others. */
  async #createAndStart(instance: Instance, unwanted: AbortSignal): Promise<void> {
    for (let tries = 1; ; tries++) {
      this.#at(instance, 'creating');
      const created = await this.#create(instance, unwanted);
      if (created === undefined) return this.#discover(instance);
      const { id } = created;
      sawContainer(instance, created);
      restartedAfter(instance);
      if (unwanted.aborted) return;
      try {
        return await this.#start(instance, id);
      } catch (error) {
        if (!isPortConflict(error) || tries >= maxPortTries) throw error;
        await this.#removeForAnother(instance, id, error);
      }
    }
  }

  /** Undefined when the container exists, because an earlier agent created it. */
  async #create(instance: Instance, unwanted: AbortSignal): Promise<Container | undefined> {
    const { network, runtime } = this.#cell;
    const lrp = definitionFor(instance);
    try {
      return await network.create(specOf(this.#cell, instance, lrp), lrp, unwanted, async (placed) => {
        const spec = withDockerRights(placed, allowedOn(this.#cell));
        return freshContainer(await runtime.create(spec, { signal: unwanted }), spec);
      });
    } catch (error) {
      if (error instanceof SkepError && error.code === 'ResourceExists') return undefined;
      throw error;
    }
  }

  async #start(instance: Instance, id: string): Promise<void> {
    const { runtime, signal } = this.#cell;
    this.#at(instance, 'starting');
    await runtime.start(id, { signal });
    sawContainer(instance, await runtime.inspect(id, { signal }));
    this.#cell.imageVolumes.saw(instance.container);
  }

  async #removeForAnother(instance: Instance, id: string, error: unknown): Promise<void> {
    const { imageVolumes, log } = this.#cell;
    log.info('instance.port_taken', {
      instance: instance.label,
      reason: this.#hidden(instance, error).message,
    });
    await imageVolumes.removeContainer(id, false);
    sawContainer(instance, undefined);
    instance.hadContainer = false;
  }

  /** Only for `skep why`. No step depends on it. */
  #at(instance: Instance, kind: Deed['kind']): void {
    instance.deed = { kind, since: this.#cell.clock.monotonic() };
  }

  async #discover(instance: Instance): Promise<void> {
    const { runtime, signal } = this.#cell;
    const { clusterId, cellId } = this.#cell.owner();
    const all = await runtime.list({ clusterId, cellId, signal });
    sawContainer(
      instance,
      all.find(({ identity }) => identity.kind === 'lrp' && identity.instanceGuid === instance.key),
    );
  }

  /** Logs each change of the state once, and the output of a failed check when it is new. */
  #logHealth(instance: Instance, before: Health, after: Health): void {
    const { log } = this.#cell;
    const fields = { instance: instance.label, output: lastOutput(after) };
    if (before.phase !== after.phase && after.phase === 'healthy') log.info('instance.healthy', fields);
    else if (before.routable !== after.routable && after.phase === 'healthy') {
      log.info(after.routable ? 'instance.ready' : 'instance.not_ready', fields);
    } else if (fields.output !== undefined && fields.output !== lastOutput(before)) {
      log.info('instance.check_failed', fields);
    }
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

  #notStarted(instance: Instance, what: 'create' | 'run', error: unknown): void {
    const { message, crashCause } = this.#hidden(instance, error);
    this.#crashed(instance, startFailure(what, message), crashCause);
  }

  #crashed(instance: Instance, reason: string, cause: KnownCause): void {
    const at = this.#cell.clock.monotonic();
    const ending = endingOf(instance.desired, cause);
    instance.crash = {
      reason,
      cause,
      at,
      count: crashCountAt(instance, at),
      ...(ending && { isLast: true }),
    };
    instance.launchedAt = undefined;
    // The container has ended or never ran, so the next instance of this index may use the ports.
    this.#cell.hostPorts.release(instance.key);
    if (ending === 'completed')
      return this.#cell.log.info('instance.completed', { instance: instance.label });
    this.#cell.metrics.count('skep_cell_crashes_total', {});
    if (!ending) this.#cell.countRestart(instance.guid, instance.label);
    this.#cell.log.warn('instance.crashed', { instance: instance.label, reason });
  }
}

function startingOf(
  { clock }: CellContext,
  instance: Instance,
  work: DesiredLrp,
  signal: AbortSignal,
): Starting {
  const since = clock.monotonic();
  const { index, instanceGuid } = instance;
  return {
    user: { kind: 'lrp', guid: work.guid, index, instanceGuid },
    instanceGuid,
    work,
    image: imageToRun(work),
    writer: { lrp: work.guid, lrpEpoch: work.epoch, definition: work.generation, image: imageToRun(work) },
    isRestart: (instance.crash ?? instance.localRestart) !== undefined,
    signal,
    onWait(reason) {
      instance.deed = { kind: 'mounts', since, reason };
    },
  };
}

function definitionFor({ desired, guid }: Instance): DesiredLrp {
  if (desired === undefined) throw new SkepError('Internal', `no definition of ${guid} to launch from`);
  return desired;
}

function specOf(cell: CellContext, { instanceGuid, index }: Instance, desired: DesiredLrp): ContainerSpec {
  // Without a network of its own, the engine has nothing to publish.
  const { ports: asked = [], fixedPorts: fixed = [] } = desired.networkMode === undefined ? desired : {};
  const free = asked.filter(
    (port) => !fixed.some((one) => one.containerPort === port && one.protocol === undefined),
  );
  const insisted = fixed.map(({ hostPort }) => hostPort);
  const hosts = cell.hostPorts.reserve(instanceGuid, free.length, insisted);
  const picked = free.map((containerPort, at) => ({ containerPort, hostPort: hosts[at] ?? 0 }));
  const ports = [...picked, ...fixed];
  const spec = lrpSpec(cell.owner(), desired, { instanceGuid, index }, ports);
  return cell.secrets.addTo(cell.devices.addTo(cell.mounts.addTo(spec)), desired);
}

/** The cell restarts the instance by itself. The crash before it is then reported with the new container. */
function restartedAfter(instance: Instance): void {
  const { crash } = instance;
  instance.crash = undefined;
  instance.health = undefined;
  instance.healthySince = undefined;
  if (crash !== undefined) instance.localRestart = crash;
}

function freshContainer(id: string, spec: ContainerSpec): Container {
  return {
    id,
    identity: spec.identity,
    state: 'created',
    exitCode: undefined,
    oomKilled: false,
    startedAt: undefined,
    finishedAt: undefined,
    pid: 0,
    ipAddress: spec.place?.address ?? '',
    ports: spec.ports,
    ...(spec.devices && { deviceIds: spec.devices.map(({ id }) => id) }),
    ...(spec.place && { network: spec.place.network, exposed: spec.exposed }),
  };
}

function isPortConflict(error: unknown): boolean {
  return error instanceof SkepError && error.code === 'ResourceConflict';
}
