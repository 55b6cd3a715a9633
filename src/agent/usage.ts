/**
 * Measures the CPU and memory of all containers every 15 s, retains the samples and reports them to the servers.
 * Watched containers are measured every 2 s. See stats.ts for detailed container stats.
 */

import type { MeasureOrder } from '../api/cells/cell-protocol.ts';
import type { NamedMetrics } from '../api/cells/metrics-message.ts';
import { statsIntervalMs } from '../api/cells/stats-shapes.ts';
import { type HostMetrics, type KeptUsage, usageEveryMs } from '../api/cells/usage-shapes.ts';
import type { Clock } from '../base/clock.ts';
import { SkepError } from '../base/core/errors.ts';
import type { Metrics } from '../base/core/metrics.ts';
import type { Rng } from '../base/core/rng.ts';
import type { Log } from '../base/log.ts';
import { type Loop, startLoop } from '../base/loop.ts';
import type { Socket } from '../base/socket.ts';
import { instanceName } from '../model/instance-name.ts';
import { withSidecarName } from '../model/sidecar-use.ts';
import type { Edge } from '../router/edge.ts';
import { countRoutes } from './cell-edge.ts';
import { type Container, containerKey } from './core/container.ts';
import { hostMetrics, metricsMessage } from './core/metrics-message.ts';
import type { HostReading } from './core/stats-rates.ts';
import { type Measured, UsageHistory } from './core/usage-history.ts';
import type { Meter } from './host.ts';
import { sendData } from './links/send.ts';
import type { StatsRequest, StreamService } from './links/stream-service.ts';
import type { MetricFiles } from './metrics/files.ts';
import { MetricRecorder } from './metrics/recorder.ts';
import { Stats } from './stats.ts';

/** Delays the first sample until a starting agent has listed its containers. */
const firstMs = 2_000;
/** Maximum number of containers measured at the faster rate. */
const closeMax = 1_000;

interface UsageOptions {
  readonly cellId: string;
  readonly meter: Meter;
  readonly metricFiles?: MetricFiles | undefined;
  readonly metrics?: Metrics | undefined;
  readonly edge?: Edge | undefined;
  readonly clock: Clock;
  readonly rng: Rng;
  readonly log: Log;
  readonly signal: AbortSignal;
  /** The container data directory, whose disk is measured. Undefined until the engine reports it. */
  containersPath(): string | undefined;
  /** Returns the running containers. */
  running(): readonly Container[];
  /** The sizes of the volumes whose active copy is here, by name. */
  volumes(): ReadonlyMap<string, number>;
  /** Sends metrics to all servers that support them. */
  tell(message: NamedMetrics): void;
}

export class Usage implements StreamService<StatsRequest> {
  readonly #options: UsageOptions;
  readonly #live: Stats;
  readonly #recent = new UsageHistory();
  readonly #history: MetricRecorder | undefined;
  /** Resolves when the signal has aborted. */
  readonly done: Promise<void>;
  readonly #loop: Loop;
  /** When fast sampling ends for each watched container. */
  readonly #close = new Map<string, number>();
  #hostIsCloseUntil = 0;
  #host: HostReading | undefined;
  #newest: NamedMetrics | undefined;

  constructor(options: UsageOptions) {
    this.#options = options;
    this.#live = new Stats(options);
    const { metricFiles: files, edge, metrics } = options;
    this.#history = files && new MetricRecorder({ ...options, files });
    edge?.onCounted((counts) => {
      this.#history?.counted(counts);
      if (metrics !== undefined) countRoutes(metrics, counts);
    });
    this.#loop = startLoop({
      ...options,
      name: 'usage',
      everyMs: usageEveryMs,
      debounceMs: statsIntervalMs,
      maxDelayMs: statsIntervalMs,
      pass: async ({ sweep }) => {
        await (sweep ? this.#measureAll() : this.#measureClose());
        if (this.#isLookedAt()) this.#loop.wake();
      },
    });
    this.done = this.#loop.done.then(() => this.#history?.close());
  }

  async serve(socket: Socket, request: StatsRequest, signal: AbortSignal): Promise<void> {
    if (request.history !== undefined) {
      if (this.#history === undefined) throw new SkepError('Unavailable', 'the host does not store metrics');
      return await this.#history.serve(socket, request.history, signal);
    }
    if (request.kept === undefined) return await this.#live.serve(socket, request, signal);
    const answer: KeptUsage = this.#recent.kept(request.kept.of, this.#options.clock.monotonic());
    await sendData(socket, answer);
  }

  countRestart(lrp: string, instance: string): void {
    this.#options.metrics?.count('skep_lrp_restarts_total', { lrp });
    this.#history?.restarts(instance);
  }

  /** Resends the latest metrics for a newly connected server. */
  tellNewest(): void {
    if (this.#newest !== undefined) this.#options.tell(this.#newest);
  }

  /** Measures the given containers every 2 s for `forMs`. */
  lookCloser({ of, host, forMs }: MeasureOrder): void {
    const until = this.#options.clock.monotonic() + forMs;
    for (const guid of of)
      if (this.#close.size < closeMax || this.#close.has(guid)) this.#close.set(guid, until);
    if (host) this.#hostIsCloseUntil = until;
    this.#loop.wake();
  }

  #isLookedAt(): boolean {
    const now = this.#options.clock.monotonic();
    for (const [guid, until] of this.#close) if (until < now) this.#close.delete(guid);
    return this.#close.size > 0 || this.#hostIsCloseUntil >= now;
  }

  async #measureAll(): Promise<void> {
    const { clock, signal, running, tell } = this.#options;
    const isFirst = this.#newest === undefined;
    if (isFirst) await clock.sleep(firstMs, signal);
    const [host, measured] = [await this.#measureHost(), await this.#measure(running())];
    const metrics = this.#recent.look(measured);
    this.#recent.add(clock.monotonic(), measured);
    if (this.#host !== undefined) this.#history?.measured(this.#host, measured);
    this.#newest = metricsMessage(metrics, host, true);
    tell(this.#newest);
    // CPU usage needs two readings, so take the second early instead of waiting for the next full sweep.
    const of = measured.map(({ instanceGuid }) => instanceGuid);
    if (isFirst) this.lookCloser({ of, host: true, forMs: 2 * statsIntervalMs });
  }

  async #measureClose(): Promise<void> {
    const { clock, running, tell } = this.#options;
    const host = this.#hostIsCloseUntil < clock.monotonic() ? undefined : await this.#measureHost();
    const containers = running().filter(({ identity }) => this.#close.has(identity.instanceGuid));
    const metrics = this.#recent.look(await this.#measure(containers));
    if (host !== undefined || metrics.length > 0) tell(metricsMessage(metrics, host, false));
  }

  async #measureHost(): Promise<HostMetrics> {
    const before = this.#host;
    this.#host = await this.#options.meter.host(this.#options.containersPath());
    return hostMetrics(before, this.#host);
  }

  async #measure(containers: readonly Container[]): Promise<Measured[]> {
    const { meter, clock } = this.#options;
    const readings = await meter.usage(containers);
    // The engine reports start times by the wall clock, so convert them to monotonic time.
    const offset = clock.now() - clock.monotonic();
    return containers.flatMap(({ id, identity, startedAt }): Measured[] => {
      const reading = readings.get(id);
      if (reading === undefined) return [];
      const { kind, guid, index, sidecar } = identity;
      const name = kind === 'lrp' ? withSidecarName(instanceName(guid, index), sidecar) : guid;
      const since = startedAt === undefined ? undefined : startedAt - offset;
      // An instance's containers share one network, so count its traffic only for the main container.
      const own = sidecar === undefined ? reading : { ...reading, rxBytes: undefined, txBytes: undefined };
      return [{ name, instanceGuid: containerKey(identity), startedAt: since, reading: own }];
    });
  }
}
