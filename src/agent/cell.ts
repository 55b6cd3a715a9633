/**
 * A cell runs the containers that the servers assign to this host, monitors them and reports their state. Unreachable
 * servers never stop a container, and an unresponsive engine never counts as a crash.
 */

import { SkepError } from '../base/core/errors.ts';
import { randomName } from '../base/core/rng.ts';
import { type Loop, startLoop } from '../base/loop.ts';
import type { CellPresence } from '../model/cell.ts';
import { defaults } from '../model/defaults.ts';
import type { CellContext } from './cell-context.ts';
import { followEdge } from './cell-edge.ts';
import type { HeldContainer } from './cell-network.ts';
import type { CellOptions } from './cell-parts.ts';
import { presenceOf } from './cell-presence.ts';
import type { Cell, CellStatus } from './cell-status.ts';
import { Consoles } from './console/consoles.ts';
import { type ConsoleEvents, consoleEvents } from './console/events.ts';
import { type Assigned, foldAssignments, nothingKnown } from './core/assignments.ts';
import type { SpecOwner } from './core/container-spec.ts';
import { createContext } from './create-context.ts';
import { keepRoom } from './disk-room.ts';
import { type Engine, type EngineStatus, watchEngine } from './engine.ts';
import { followEvents } from './engine-events.ts';
import type { HostFacts } from './host.ts';
import { type ImageSupply, imageSupply } from './images/exchange.ts';
import { Links } from './links/links.ts';
import type { StreamTarget } from './links/stream-target.ts';
import { followSinks } from './log-sinks/follow.ts';
import { logStreams } from './logs/start-logs.ts';
import { keepPresence, type Presence } from './presence.ts';
import { RequestLog } from './request-log.ts';
import type { Container, RuntimeEvent } from './runtime.ts';
import { type Streams, type StreamsOptions, serveStreams } from './streams/streams.ts';
import { volumeAsks } from './streams/volume-requests.ts';
import { Upgrades } from './upgrades.ts';
import { Usage } from './usage.ts';
import { VolumeKeeper } from './volumes/keeper.ts';
import { OutsideWriters } from './volumes/outside-writers.ts';
import { startConfirmer } from './workloads/confirmer.ts';
import { Instances } from './workloads/instances.ts';
import { prepareStart } from './workloads/prepare.ts';
import { Tasks } from './workloads/tasks.ts';

export type { CellConfig, CellOptions } from './cell-parts.ts';
export type { Cell } from './cell-status.ts';

/**
 * Starts a cell that runs until the signal aborts. If the engine or the servers are down, it waits for them.
 */
export function startCell(options: CellOptions): Cell {
  return new RunningCell(options);
}

class RunningCell implements Cell {
  readonly #options: CellOptions;
  readonly #requests: RequestLog;
  readonly #bootId: string;
  readonly #startedAt: number;
  readonly #cell: CellContext;
  readonly #engine: Engine;
  readonly #links: Links;
  readonly #instances: Instances;
  readonly #tasks: Tasks;
  readonly #consoleEvents: ConsoleEvents;
  readonly #consoles: Consoles;
  readonly #usage: Usage;
  readonly #streams: Streams;
  readonly #confirmer: Loop;
  readonly #sweep: Loop;
  readonly #presence: Presence;
  readonly #volumes: VolumeKeeper;
  readonly #outsideWriters: OutsideWriters;
  #assigned: Assigned = nothingKnown;
  #facts: HostFacts | undefined;
  /** Set when the engine or the settings change, since containers may then be on a different disk. */
  #areFactsStale = false;
  readonly meet: Links['meet'] = (servers) => this.#links.meet(servers);
  readonly request: Links['request'] = (...all) => this.#links.request(...all);
  readonly work: Cell['work'] = () => ({ presence: this.#currentPresence(), assigned: this.#assigned });
  readonly done: Promise<void>;

  constructor(options: CellOptions) {
    this.#requests = new RequestLog(options.log.with({ cell: options.config.cellId }), options.clock);
    this.#options = { ...options, log: this.#requests.log };
    this.#bootId = randomName(options.rng);
    this.#startedAt = options.clock.now();

    // Connections to the container engine and the servers.
    const { runtime, clock, rng, log, signal } = this.#options;
    this.#engine = watchEngine({
      runtime,
      clock,
      log,
      signal,
      onChange: (status) => this.#engineChanged(status),
    });
    this.#links = this.#startLinks();

    // Workloads.
    const images = imageSupply(this.#options, this.#links);
    this.#cell = this.#createContext(images);
    this.#instances = new Instances(this.#cell, () => this.#presence.wake());
    this.#tasks = new Tasks(this.#cell, this.#instances);

    // Consoles, metrics, logs and the other streams that clients open.
    this.#consoleEvents = consoleEvents({ links: this.#links, clock, rng, log, signal });
    this.#consoles = this.#startConsoles();
    this.#usage = this.#startUsage();
    this.#streams = this.#startStreams(images);

    // Reconciliation loops.
    this.#confirmer = startConfirmer(this.#cell, this.#instances, this.#tasks);
    this.#sweep = this.#startSweep();
    this.#volumes = new VolumeKeeper(this.#options, this.#cell, {
      assigned: () => this.#assigned,
      running: () => this.#running(),
      onChange: () => this.#presence.wake(),
    });
    this.#outsideWriters = new OutsideWriters(this.#cell, {
      running: () => this.#running(),
      assigned: () => this.#assigned.volumes,
      adopted: this.#cell.adopted,
      onChange: () => this.#presence.wake(),
    });

    // Registration, which is refreshed whenever something it reports changes.
    const current = (): CellPresence | undefined => this.#currentPresence();
    this.#presence = keepPresence({ links: this.#links, clock, rng, log, signal, current });
    options.lacks?.onChange(() => this.#presence.wake());
    options.addresses?.onReports(() => this.#presence.wake());
    this.#cell.network.follow(this.#links, () => this.#presence.wake());

    followEdge(this.#links, options);
    const events = followEvents(this.#cell, (event) => this.#onEvent(event));
    this.done = this.#runUntilStopped(events, images);
  }

  status(): CellStatus {
    return {
      clusterId: this.#links.clusterId,
      engine: this.#engine.status,
      registered: this.#presence.registered,
      links: this.#links.status,
      instances: this.#instances.units.count,
      instanceStates: this.#instances.countByStage(),
      tasks: this.#tasks.units.count,
    };
  }

  settingsChanged(): void {
    this.#areFactsStale = true;
    this.#sweep.wake();
    this.#volumes.heard();
    this.#outsideWriters.heard(this.#assigned.volumes);
  }

  async stayFor(ttlMs: number): Promise<void> {
    this.#options.log.info('agent.restart_announced', { ttlMs });
    await this.#presence.stayFor(ttlMs);
  }

  get failover(): Cell['failover'] {
    return this.#cell.failover.guard;
  }

  async #runUntilStopped(events: Promise<void>, images: ImageSupply): Promise<void> {
    const { lacks } = this.#options;
    const cleaner = { makeRoom: () => this.#freeDiskSpace(), tidy: () => images.tidy() };
    const room = lacks && keepRoom(lacks, cleaner, this.#options);
    const sinks = followSinks(this.#cell, this.#options.sinkDirectory);

    const parts = [
      this.#engine,
      this.#links,
      this.#sweep,
      this.#confirmer,
      this.#presence,
      this.#consoleEvents,
      this.#outsideWriters,
      this.#instances.layers,
    ];
    const { imageVolumes, logs } = this.#cell;
    const more = [this.#options.router, this.#usage, this.#volumes, imageVolumes, this.#consoles, logs];
    await Promise.all([...[...parts, ...more].map(async (part) => await part?.done), events, room, sinks]);

    this.#instances.close();
    this.#tasks.close();
  }

  async #freeDiskSpace(): Promise<void> {
    if (!(await this.#cell.images.makeRoom())) this.#instances.makeRoom();
  }

  #startLinks(): Links {
    const { config, dial, router, clock, rng, log, signal } = this.#options;
    return new Links({
      cellId: config.cellId,
      servers: config.servers,
      clusterId: config.clusterId,
      dial,
      clock,
      rng,
      log,
      signal,
      onTrust: this.#options.onTrust,
      onServers: this.#options.onServers,
      onLive: () => {
        this.#presence.wake();
        this.#usage.tellNewest();
        this.#wakeAll();
      },
      onMeasure: (order) => this.#usage.lookCloser(order),
      onAssignments: (address, message) => {
        const next = foldAssignments(this.#assigned, address, message);
        if (next === this.#assigned) return;

        this.#assigned = next;
        this.#requests.take(message);
        this.#cell.imageVolumes.heard();
        this.#cell.failover.onAssignments();
        this.#cell.mirrors?.wake();
        this.#instances.assign(next);
        this.#tasks.assign(next);
        this.#cell.network.look();
        if (message.full || message.volumes !== undefined) this.#volumes.heard();
        if (message.gone.length > 0) this.#confirmer.wake();
      },
      onServiceList: (address, message) => router?.take(address, message),
      onDown: (address) => router?.lost(address),
      onOpen: (address, streamId, request) => this.#streams.open(address, streamId, request),
    });
  }

  #createContext(images: ImageSupply): CellContext {
    return createContext(this.#options, images, {
      engine: this.#engine,
      links: this.#links,
      assigned: () => this.#assigned,
      units: () => [this.#instances, this.#tasks],
      held: () => this.#held(),
      containers: () => (this.#instances.hasListed ? this.#running() : undefined),
      onChange: () => this.#presence.wake(),
      owner: () => this.#owner(),
      countRestart: (guid, instance) => this.#usage.countRestart(guid, instance),
      wakePass: () => this.#sweep.wake(),
      wakeConfirm: () => this.#confirmer.wake(),
    });
  }

  /** Undefined until the first assignments arrive, since they carry the containers' network policy. */
  #held(): HeldContainer[] | undefined {
    const isKnown = this.#assigned.revision >= 0 && this.#instances.hasListed;
    return isKnown ? [...this.#instances.held(), ...this.#tasks.held()] : undefined;
  }

  #running(): Container[] {
    return [...this.#instances.running(), ...this.#tasks.running()];
  }

  #owner(): SpecOwner {
    const { cellId, address, outerAddress } = this.#options.config;
    const { clusterId } = this.#links;
    if (clusterId !== undefined) return { clusterId, cellId, address, outerAddress, arch: process.arch };
    throw new SkepError(
      'Unavailable',
      'the cluster ID is unknown because this host has not connected to a server yet',
    );
  }

  #find(target: StreamTarget, previous: boolean): Container | undefined {
    const lrp = this.#instances.find(target, previous);
    return lrp ?? (previous ? undefined : this.#tasks.find(target.instanceGuid));
  }

  #startConsoles(): Consoles {
    const { config, runtime, createEmulator, hostShell, clock, rng, log, signal } = this.#options;
    return new Consoles({
      cellId: config.cellId,
      runtime,
      pauses: this.#cell.volumes.pauses,
      createEmulator,
      hostShell,
      clock,
      rng,
      log,
      signal,
      events: this.#consoleEvents,
      find: (instanceGuid) => this.#find({ instanceGuid }, false),
    });
  }

  #startUsage(): Usage {
    return new Usage({
      ...this.#options,
      cellId: this.#options.config.cellId,
      containersPath: () => this.#engine.status.containersPath,
      volumes: () => this.#volumes.sizes(),
      running: () => this.#running(),
      tell: (message) => this.#links.tellFigures(message),
    });
  }

  #startStreams(images: ImageSupply): Streams {
    const { config, installer, log } = this.#options;
    const stayFor = (ttlMs: number) => this.#presence.stayFor(ttlMs);
    const presence = { stayFor, stayNoLonger: () => this.#presence.stayNoLonger() };
    const find: StreamsOptions['find'] = (target, previous) => this.#find(target, previous);
    const load = async () =>
      (await import('./streams/copy-forward.ts')).copyForwardStreams(this.#cell, { ...this.#options, find });
    let copyForward: ReturnType<typeof load> | undefined;

    return serveStreams({
      ...this.#options,
      stats: this.#usage,
      images: 'serve' in images ? images : undefined,
      pruneImages: (ids) => images.prune(ids),
      volumes: volumeAsks(this.#cell, this.#options, this.#instances.layers),
      pauses: this.#cell.volumes.pauses,
      consoles: this.#consoles,
      secrets: this.#cell.secrets,
      ...logStreams(this.#cell),
      upgrades: new Upgrades({ installer, log, presence }),
      cellId: config.cellId,
      find,
      copyForward: () => (copyForward ??= load()),
      callback: async (...asked) =>
        (await import('./workloads/callback.ts')).sendCallback(this.#cell, ...asked),
      prepare: (...asked) =>
        prepareStart(
          this.#cell,
          { paths: this.#options.hostPaths, volumes: this.#assigned.volumes },
          ...asked,
        ),
      clientOf: (attempt) => this.#tasks.clientOf(attempt),
      outputs: this.#tasks.inside,
      endOf: (container) => this.#instances.endOf(container),
      tell: (instanceGuid, index) => this.#instances.tell(instanceGuid, index),
    });
  }

  #startSweep(): Loop {
    const { clock, log, rng, signal } = this.#options;
    return startLoop({
      name: 'sweep',
      clock,
      log,
      rng,
      signal,
      everyMs: defaults.cellSweepMs,
      debounceMs: 20,
      maxDelayMs: 200,
      pass: async ({ sweep }) => {
        await this.#reconcileContainers();
        if (!sweep && this.#facts !== undefined && !this.#areFactsStale) return;

        if (!this.#engine.isKnown) await this.#engine.check();
        this.#areFactsStale = false;
        const { containersPath } = this.#engine.status;
        if (containersPath !== undefined) this.#options.lacks?.containersAreIn(containersPath);
        await this.#cell.devices.look();
        this.#facts = await this.#options.host.facts({ signal, containersPath });
        this.#presence.wake();
      },
    });
  }

  #engineChanged(status: EngineStatus): void {
    this.#areFactsStale = true;
    this.#presence.wake();
    if (status.ok) this.#wakeAll();
  }

  #wakeAll(): void {
    this.#sweep.wake();
    this.#confirmer.wake();
    this.#instances.units.retryReports();
    this.#tasks.units.retryReports();
    this.#consoleEvents.retry();
  }

  #onEvent(event: RuntimeEvent): void {
    this.#cell.logs?.onEvent(event);
    if (event.kind === 'started') return;
    (event.identity.kind === 'lrp' ? this.#instances : this.#tasks).units.touch(event.identity.instanceGuid);
  }

  /** Reconciles the engine's containers with the assignments. Skipped until the engine and the cluster ID are known. */
  async #reconcileContainers(): Promise<void> {
    if (!this.#engine.status.ok || this.#links.clusterId === undefined) return;

    const marks = { lrp: this.#instances.units.beginList(), task: this.#tasks.units.beginList() };
    try {
      const all = await this.#cell.imageVolumes.look(this.#options.signal);
      const of = (kind: 'lrp' | 'task') => all.filter(({ identity }) => identity.kind === kind);
      this.#instances.observe(of('lrp'), marks.lrp);
      this.#tasks.observe(of('task'), marks.task);

      this.#cell.network.look();
      this.#cell.logs?.observe(all);
      this.#cell.volumes.pauses.keepOnly(all);
      this.#volumes.lookAtContainers();
      void this.#cell.steps.removeLeftStandIns();
      await this.#consoles.sweep(all);
    } catch (error) {
      if (!(await this.#engine.isAwayAfter(error))) throw error;
    }
  }

  /** The record that this cell registers. Undefined until the host and the engine have been inspected. */
  #currentPresence(): CellPresence | undefined {
    if (this.#facts === undefined || !this.#engine.isKnown) return undefined;
    const boot = { bootId: this.#bootId, at: this.#startedAt };
    const [running, waits] = [() => this.#running(), this.#instances.longWaits()];
    const ofMounts = {
      ...this.#volumes.said,
      ...this.#outsideWriters.forPresence(),
      ...this.#instances.layers.forPresence(),
    };
    return presenceOf(this.#options, this.#cell, this.#facts, boot, ofMounts, running, waits);
  }
}
