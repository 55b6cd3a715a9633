/**
 * Aggregates the cell's existing measurements into one row per minute, and serves history queries. Has no timer of its
 * own.
 */
import { type CellHistory, type HistoryAsk, minuteMs } from '../../api/metrics/history-shapes.ts';
import { type Clock, within } from '../../base/clock.ts';
import { SkepError } from '../../base/core/errors.ts';
import type { Log } from '../../base/log.ts';
import type { Socket } from '../../base/socket.ts';
import type { RouteCount } from '../../router/routes/core/haproxy-counts.ts';
import type { HostReading } from '../core/stats-rates.ts';
import type { Measured, UsageReading } from '../core/usage-history.ts';
import { limit } from '../limit.ts';
import { sendData } from '../links/send.ts';
import { hostValues, instanceValues, keyOf, Minute } from './core/minute.ts';
import type { MetricFiles } from './files.ts';
import { MetricStore } from './store.ts';

/** A hung disk must not block agent shutdown. */
const lastWriteMs = 1_000;

export interface RecorderOptions {
  readonly cellId: string;
  readonly files: MetricFiles;
  readonly clock: Clock;
  readonly log: Log;
  readonly signal: AbortSignal;
  /** The sizes of the volumes whose active copy is here, by name. */
  volumes(): ReadonlyMap<string, number>;
}

export class MetricRecorder {
  readonly #options: RecorderOptions;
  readonly #store: MetricStore;
  readonly #reads = limit(2);
  #minute: Minute | undefined;
  #host: HostReading | undefined;
  #containers: ReadonlyMap<string, UsageReading> = new Map();

  constructor(options: RecorderOptions) {
    this.#options = options;
    this.#store = new MetricStore(options.files, options.log, options.signal);
  }

  /** Records a reading of the host and all its containers. */
  measured(host: HostReading, containers: readonly Measured[]): void {
    const minute = this.#now();
    minute.add('host', this.#options.cellId, hostValues(this.#host, host));
    for (const [name, values] of instanceValues(containers, this.#containers))
      minute.add('instance', name, values);
    for (const [name, sizeBytes] of this.#options.volumes()) minute.add('volume', name, { sizeBytes });
    this.#host = host;
    this.#containers = new Map(containers.map((one) => [keyOf(one), one.reading]));
  }

  restarts(instance: string): void {
    this.#now().add('instance', instance, { restarts: 1 });
    this.#now().add('host', this.#options.cellId, { restarts: 1 });
  }

  /** A route without requests gets no row. */
  counted(counts: readonly RouteCount[]): void {
    for (const { route, ...values } of counts)
      if (values.requests + values.errors > 0) this.#now().add('route', route, values);
  }

  async serve(socket: Socket, ask: HistoryAsk, signal: AbortSignal): Promise<void> {
    const read = await this.#reads.run(
      () => this.#store.read(ask, this.#minute?.rows() ?? [], signal),
      signal,
    );
    await sendData(socket, { ...read, now: this.#options.clock.now() } satisfies CellHistory);
  }

  /** Writes the current, partial minute. */
  async close(): Promise<void> {
    const late = (): Error => new SkepError('Timeout', 'the disk is not responding');
    await within(this.#options.clock, lastWriteMs, late, this.#write()).catch(() => undefined);
  }

  #now(): Minute {
    const at = Math.max(0, Math.floor(this.#options.clock.now() / minuteMs) * minuteMs);
    if (this.#minute?.at === at) return this.#minute;
    void this.#write();
    this.#minute = new Minute(at);
    return this.#minute;
  }

  async #write(): Promise<void> {
    const rows = this.#minute?.rows();
    this.#minute = undefined;
    if (rows !== undefined) await this.#store.write(rows, this.#options.clock.now());
  }
}
