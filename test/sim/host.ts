/** A simulated host: an independent container engine, and a real agent that can be killed, paused and restarted. */

import { type Cell, type CellOptions, startCell } from '../../src/agent/cell.ts';
import type { Rebooter } from '../../src/agent/reboots.ts';
import type { ContainerSpec } from '../../src/agent/runtime.ts';
import { noNotes } from '../../src/agent/workloads/run-notes.ts';
import { intBetween, seededRng } from '../../src/base/core/rng.ts';
import type { CellPresence } from '../../src/model/cell.ts';
import { type CellId, cellIdSchema } from '../../src/model/ids.ts';
import type { Resources } from '../../src/model/resources.ts';
import { fakeMeter } from '../kit/cells/fake-meter.ts';
import { type FakeRuntime, fakeRuntime } from '../kit/cells/fake-runtime.ts';
import { fakeEmulator } from '../kit/console/fake-emulator.ts';
import type { SimDisk } from './disk.ts';
import { type EngineWatch, gatedProber, gatedRuntime } from './engine-gate.ts';
import { SimFailover } from './failover-ports.ts';
import type { SimImageVolumes } from './image-volumes.ts';
import { SimProcess } from './process.ts';
import { SimSecretDirectory } from './secret-directory.ts';
import { SimSteps } from './steps.ts';
import type { World } from './world.ts';

/** The agent's shutdown timeout. */
const stopMs = 3_000;

interface Agent {
  readonly process: SimProcess;
  readonly cell: Cell;
  readonly stop: AbortController;
}

export interface HostOptions {
  readonly world: World;
  readonly name: string;
  readonly zone: string;
  readonly capacity: Resources;
  /** The memory overhead per container. */
  readonly overheadMemoryMb: number;
  readonly servers: readonly string[];
  /** For a host from a dump: its recorded presence and its simulated address. */
  readonly real?: { readonly presence: CellPresence; readonly address: string } | undefined;
  /** Omit for a host without volumes. */
  readonly disk?: SimDisk | undefined;
  /** Observes the agent's engine calls before they run. `isStopping` is true during shutdown. */
  watch(host: SimHost, process: SimProcess, isStopping: () => boolean): EngineWatch;
}

export class SimHost {
  readonly name: string;
  readonly cellId: CellId;
  readonly zone: string;
  readonly capacity: Resources;
  readonly overheadMemoryMb: number;
  readonly engine: FakeRuntime;
  readonly steps: SimSteps;
  readonly failover: SimFailover;
  readonly disk: SimDisk | undefined;
  readonly #options: HostOptions;
  #agent: Agent | undefined;
  #secrets = new SimSecretDirectory();
  /** Set it before the agent starts. If unset, the engine creates no anonymous volumes. */
  imageVolumes: SimImageVolumes | undefined;
  /** How long a reboot takes. Set it before the agent starts, or the host cannot be rebooted. */
  bootMs: number | undefined;
  /** Changes the agent's options. Set it before the agent starts. */
  adjust = (options: CellOptions): CellOptions => options;
  #runNotes = noNotes;
  /** How far this host's wall clock is ahead. Changing it steps the clock. */
  clockSkewMs = 0;
  #runs = 0;
  /** The number of engine calls left before the simulation kills the agent. */
  #callsLeft = Number.POSITIVE_INFINITY;

  constructor(options: HostOptions) {
    this.#options = options;
    this.name = options.name;
    this.cellId = cellIdSchema.parse(options.name);
    this.zone = options.zone;
    this.disk = options.disk;
    this.failover = new SimFailover(options.world, options.name);
    this.capacity = options.capacity;
    this.overheadMemoryMb = options.overheadMemoryMb;
    const { clock, images } = options.world;
    this.engine = fakeRuntime({ clock, images, onlyKnownImages: true });
    this.steps = new SimSteps(this.engine, clock);
  }

  get agent(): Agent | undefined {
    return this.#agent;
  }

  /** Starts the containers that were running before the simulation began. */
  async preload(specs: readonly ContainerSpec[]): Promise<void> {
    const { signal } = new AbortController();
    for (const spec of specs) await this.engine.start(await this.engine.create(spec, { signal }), { signal });
  }

  startAgent(): void {
    if (this.#agent?.stop.signal.aborted === true) this.#endAgent('takes too long to stop', false);
    if (this.#agent !== undefined) return;
    const { world, capacity, servers, real } = this.#options;
    const { os = 'linux', arch = 'x64' } = real?.presence ?? {};
    const info = real && { runtimes: real.presence.runtimes, volumeDrivers: real.presence.volumeDrivers };
    world.network.dark.delete(this.name);
    const process = new SimProcess(`${this.name}#${++this.#runs}`, world.clock, () => this.clockSkewMs);
    const stop = new AbortController();
    const rng = seededRng(intBetween(world.rng, 1, 2 ** 31));
    const watch = this.#options.watch(this, process, () => stop.signal.aborted);
    const done = (): void => this.#engineCallDone(process);
    const gate = { process, world: world.clock, rng, engine: this.engine, watch, info, done };
    const runtime = gatedRuntime(gate);
    world.log.add(this.name, `agent ${process.name} starts`);
    const options: CellOptions = {
      config: {
        cellId: this.cellId,
        zone: this.zone,
        address: real?.address ?? `10.0.0.${this.name.slice(1)}`,
        labels: real?.presence.labels,
        requiredTags: real?.presence.requiredTags,
        optionalTags: real?.presence.optionalTags,
        overheadMemoryMb: this.overheadMemoryMb,
        servers: servers.map((server) => `${server}:7400`),
        version: '0.6.0',
        capacity,
        allowReboot: true,
        allowPrivileged: real !== undefined,
      },
      ...(this.imageVolumes?.portsAround(runtime) ?? { runtime }),
      host: { facts: async () => ({ memoryMb: 65_536, diskMb: 1_000_000, os, arch }) },
      dial: (url, { signal }) => world.network.dial(process, this.name, url, signal),
      prober: gatedProber(gate),
      secretsDirectory: this.#secrets,
      runFile: {
        read: () => this.#runNotes,
        write: async (notes) => {
          if (process.isAlive) this.#runNotes = notes;
        },
      },
      stepHost: this.steps.hostFor(gate),
      meter: fakeMeter(process.clock),
      createEmulator: fakeEmulator,
      ...this.disk?.portsFor(process),
      failoverPorts: this.failover.portsFor(process, this.engine),
      rebooter: this.bootMs === undefined ? undefined : this.#rebooter(this.bootMs),
      portTries: this.failover,
      clock: process.clock,
      rng: seededRng(intBetween(world.rng, 1, 2 ** 31)),
      log: world.log.logOf(this.name),
      signal: stop.signal,
    };
    const cell = startCell(this.adjust(options));
    this.#agent = { process, cell, stop };
  }

  #rebooter(bootMs: number): Rebooter {
    const { clock } = this.#options.world;
    return {
      hostBoot: `${this.name}-${this.failover.boots}`,
      hasSystemd: true,
      uptimeMs: () => 0,
      neededFor: async () => undefined,
      reboot: async () => {
        clock.after(1_000, () => this.lose());
        clock.after(bootMs, () => this.startAgent());
      },
    };
  }

  /** Simulates SIGKILL. The containers keep running. */
  killAgent(): void {
    this.#endAgent('is killed', false);
  }

  /** Kills the agent after `count` more engine changes, before it receives the last response. */
  dieAfterEngineCalls(count: number): void {
    this.#callsLeft = count;
  }

  #engineCallDone(process: SimProcess): void {
    if (this.#agent?.process !== process || --this.#callsLeft > 0) return;
    this.#callsLeft = Number.POSITIVE_INFINITY;
    this.killAgent();
  }

  /** Simulates SIGTERM. */
  stopAgent(): void {
    const agent = this.#agent;
    if (agent === undefined) return;
    this.#options.world.log.add(this.name, `agent ${agent.process.name} is told to stop`);
    agent.stop.abort(new Error('the agent stops'));
    const end = (): void => {
      if (this.#agent === agent) this.#endAgent('has stopped', false);
    };
    void agent.cell.done.then(end);
    this.#options.world.clock.after(stopMs, end);
  }

  /** Simulates a power failure, which kills the agent and all containers. */
  lose(): void {
    this.#options.world.network.dark.add(this.name);
    this.#endAgent('loses its power', true);
    this.#secrets = new SimSecretDirectory();
    this.failover.fenced = [];
    this.failover.boots += 1;
    for (const { id } of this.engine.running()) this.engine.exit(id, 137);
  }

  /** Powers the host off, and deletes its containers and volumes. */
  async wipe(): Promise<void> {
    const containers = this.engine.running().toReversed();
    this.lose();

    const { signal } = new AbortController();
    for (const { id } of containers) await this.engine.remove(id, { signal });
    this.disk?.folders.sets.clear();
    this.#runNotes = noNotes;
  }

  #endAgent(how: string, hostIsDead: boolean): void {
    const { world } = this.#options;
    world.log.add(this.name, `agent ${this.#agent?.process.name ?? '(none)'} ${how}`);
    if (this.#agent === undefined) return;
    this.#agent.process.kill();
    world.network.dropSockets(this.#agent.process, hostIsDead);
    this.#agent = undefined;
  }
}
