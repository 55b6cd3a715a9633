/**
 * Samples the host and its containers for connected clients. All clients share one sample, and sampling stops when none
 * is connected.
 */

import { type StatsSample, statsIntervalMs } from '../api/cells/stats-shapes.ts';
import type { Clock } from '../base/clock.ts';
import { messageOf, SkepError } from '../base/core/errors.ts';
import type { Log } from '../base/log.ts';
import type { Socket } from '../base/socket.ts';
import { instanceName } from '../model/instance-name.ts';
import { withSidecarName } from '../model/sidecar-use.ts';
import { type Container, containerKey } from './core/container.ts';
import { type ContainerReading, containerSample, type HostReading, hostSample } from './core/stats-rates.ts';
import type { Meter } from './host.ts';
import { drain, sendControl, sendData } from './links/send.ts';
import type { StatsRequest, StreamService } from './links/stream-service.ts';

/** Time between the two readings of a first sample. */
const firstRateMs = 250;

export interface StatsOptions {
  readonly cellId: string;
  readonly meter: Meter;
  readonly clock: Clock;
  readonly log: Log;
  readonly signal: AbortSignal;
  /** The container data directory, whose disk is measured. Undefined until the engine reports it. */
  containersPath(): string | undefined;
  /** Returns the running containers. */
  running(): readonly Container[];
}

/** One round of host and container readings. */
interface Round {
  readonly host: HostReading | undefined;
  readonly containers: ReadonlyMap<string, ContainerReading>;
}

interface Look {
  /** Undefined when watching the whole cell. */
  readonly instanceGuid: string | undefined;
}

export class Stats implements StreamService<StatsRequest> {
  readonly #options: StatsOptions;
  readonly #looks = new Set<Look>();
  /** The last two readings of everything that is being watched. */
  #rounds: { readonly before: Round; readonly after: Round } | undefined;
  #tick = Promise.withResolvers<void>();
  #isSampling = false;

  constructor(options: StatsOptions) {
    this.#options = options;
  }

  async serve(socket: Socket, request: StatsRequest, signal: AbortSignal): Promise<void> {
    const look: Look = { instanceGuid: request.instanceGuid };
    if (look.instanceGuid !== undefined && this.#wanted([look]).length === 0) {
      throw new SkepError(
        'NotRunning',
        'no resource usage is available, because the container is not running',
        {
          hint: "run 'skep why' for details",
        },
      );
    }
    const gone = Promise.withResolvers<void>();
    signal.addEventListener('abort', () => gone.resolve(), { once: true });
    this.#enter(look);
    try {
      await sendControl(socket, { kind: 'opened' });
      void drain(socket);
      let tick = this.#tick.promise;
      await sendData(socket, await this.#first(look, signal));
      while (!signal.aborted) {
        await Promise.race([tick, gone.promise]);
        tick = this.#tick.promise;
        const rounds = this.#rounds;
        if (rounds !== undefined && !signal.aborted) {
          await sendData(socket, this.#sampleOf(look, rounds.before, rounds.after));
        }
      }
    } finally {
      this.#looks.delete(look);
    }
  }

  #enter(look: Look): void {
    this.#looks.add(look);
    if (this.#isSampling) return;
    this.#isSampling = true;
    this.#runWhileLookedAt()
      .catch((error: unknown) => {
        const { signal, log } = this.#options;
        if (!signal.aborted) log.error('stats.failed', { reason: messageOf(error) });
      })
      .finally(() => {
        this.#isSampling = false;
        this.#rounds = undefined;
      });
  }

  async #runWhileLookedAt(): Promise<void> {
    const { clock, signal } = this.#options;
    let before: Round | undefined;
    while (this.#looks.size > 0) {
      const after = await this.#read([...this.#looks]);
      if (before !== undefined) this.#rounds = { before, after };
      before = after;
      this.#tick.resolve();
      this.#tick = Promise.withResolvers();
      await clock.sleep(statsIntervalMs, signal);
    }
  }

  /** Builds the first sample from existing readings if possible, or takes two new ones. */
  async #first(look: Look, signal: AbortSignal): Promise<StatsSample> {
    const rounds = this.#rounds;
    if (rounds !== undefined && this.#isIn(look, rounds.before)) {
      return this.#sampleOf(look, rounds.before, rounds.after);
    }
    const before = await this.#read([look]);
    await this.#options.clock.sleep(firstRateMs, signal);
    return this.#sampleOf(look, before, await this.#read([look]));
  }

  #isIn({ instanceGuid }: Look, round: Round): boolean {
    if (instanceGuid === undefined) return round.host !== undefined;
    return this.#wanted([{ instanceGuid }]).every(({ id }) => round.containers.has(id));
  }

  #wanted(looks: readonly Look[]): readonly Container[] {
    const running = this.#options.running();
    if (looks.some(({ instanceGuid }) => instanceGuid === undefined)) return running;
    const guids = new Set(looks.map(({ instanceGuid }) => instanceGuid));
    const own = running.filter(({ identity }) => guids.has(identity.instanceGuid));
    // Put the main container first, for clients that read only the first entry.
    return own.sort(
      (a, b) => Number(a.identity.sidecar !== undefined) - Number(b.identity.sidecar !== undefined),
    );
  }

  async #read(looks: readonly Look[]): Promise<Round> {
    const { meter, containersPath } = this.#options;
    const isWhole = looks.some(({ instanceGuid }) => instanceGuid === undefined);
    const [host, containers] = await Promise.all([
      isWhole ? meter.host(containersPath()) : undefined,
      meter.containers(this.#wanted(looks).map(({ id, pid }) => ({ id, pid }))),
    ]);
    return { host, containers };
  }

  /** A rate needs two readings, so containers that began or ended in between are left out. */
  #sampleOf(look: Look, before: Round, after: Round): StatsSample {
    const problems = new Map<string, number>();
    const note = (problem: string): void => {
      if (problem !== '') problems.set(problem, (problems.get(problem) ?? 0) + 1);
    };
    const containers = this.#wanted([look]).flatMap(({ id, identity }) => {
      const [first, last] = [before.containers.get(id), after.containers.get(id)];
      if (first === undefined || last === undefined) return [];
      note(last.problem);
      const { kind, guid, index, sidecar } = identity;
      const name = kind === 'lrp' ? withSidecarName(instanceName(guid, index), sidecar) : guid;
      return [containerSample({ name, instanceGuid: containerKey(identity) }, first, last)];
    });
    const isWhole = look.instanceGuid === undefined;
    const hasHost = isWhole && before.host !== undefined && after.host !== undefined;
    if (isWhole) note(after.host?.problem ?? '');
    return {
      at: this.#options.clock.now(),
      cellId: this.#options.cellId,
      ...(hasHost && before.host && after.host ? { host: hostSample(before.host, after.host) } : {}),
      containers,
      problem: [...problems]
        .map(([what, times]) => (times > 1 ? `${what} (${times} times)` : what))
        .join('; '),
    };
  }
}
