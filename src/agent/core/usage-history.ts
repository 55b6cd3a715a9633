/** The CPU and memory of each container in the last 15 minutes. */
import {
  byWeight,
  type ContainerUsage,
  type KeptUsage,
  usageEveryMs,
  usageRowsMax,
  usageValuesMax,
} from '../../api/cells/usage-shapes.ts';

export interface ContainerNow extends UsageReading {
  readonly instanceGuid: string;
  /** Undefined until there are two readings. */
  readonly cpuPercent: number | undefined;
}

/** A container's counters at one point in time. Values that this host does not provide are undefined. */
export interface UsageReading {
  /** In ms from an arbitrary origin. */
  readonly at: number;
  /** CPU time since the container started. */
  readonly cpuMs: number | undefined;
  readonly memoryBytes: number | undefined;
  /** Undefined if there is no limit. */
  readonly memoryLimitBytes: number | undefined;
  readonly rxBytes?: number | undefined;
  readonly txBytes?: number | undefined;
}

export interface Measured {
  /** `web/0`, or the name of a task. */
  readonly name: string;
  /** For a sidecar it is its `containerKey`. */
  readonly instanceGuid: string;
  /** The start time on the reading's clock, or undefined if the engine has not reported it. */
  readonly startedAt: number | undefined;
  readonly reading: UsageReading;
}

interface Track {
  readonly name: string;
  readonly instanceGuid: string;
  /** Ring buffers indexed by round number modulo their length. NaN means not measured. */
  readonly cpu: Float32Array;
  readonly memory: Float32Array;
  reading: UsageReading;
  /** The last sampling round in which the container was running. */
  round: number;
  /** The most recent reading, including those between rounds. `cpuNow` is the CPU usage up to it. */
  newest: UsageReading;
  cpuNow: number | undefined;
}

/** CPU usage over a shorter interval is too noisy. */
const shortestMs = 500;

/** The maximum number of exited containers retained. They are also dropped once all their values expire. */
const endedMax = 256;
const bytesPerMb = 1_048_576;

export class UsageHistory {
  readonly #tracks = new Map<string, Track>();
  #round = 0;
  #at: number | undefined;

  /** Records a sample for each running container. */
  add(at: number, measured: readonly Measured[]): void {
    this.#nextRound(at);
    const running = new Set(measured.map(({ instanceGuid }) => instanceGuid));
    for (const one of measured) {
      const track = this.#tracks.get(one.instanceGuid) ?? this.#begin(one, running);
      const cpu = cpuPercent(one, track.round === 0 ? undefined : track.reading);
      const place = this.#round % usageValuesMax;
      track.cpu[place] = cpu ?? Number.NaN;
      track.memory[place] = (one.reading.memoryBytes ?? Number.NaN) / bytesPerMb;
      track.reading = one.reading;
      track.round = this.#round;
    }
    this.#forget(running);
  }

  /** Returns the containers' current usage. Call it before `add`. */
  look(measured: readonly Measured[]): ContainerNow[] {
    return measured.map((one) => {
      const { instanceGuid, reading } = one;
      const track = this.#tracks.get(instanceGuid);
      if (track === undefined) return { ...reading, instanceGuid, cpuPercent: cpuPercent(one, undefined) };
      if (reading.at - track.newest.at >= shortestMs) {
        track.cpuNow = cpuPercent(one, track.newest);
        track.newest = reading;
      }
      return { ...reading, instanceGuid, cpuPercent: track.cpuNow };
    });
  }

  /**
   * The history of the given containers, including exited ones, or of all running containers if `of` is undefined.
   * Sorted by usage, highest first.
   */
  kept(of: readonly string[] | undefined, now: number): KeptUsage {
    const all = of === undefined ? [...this.#tracks.values()] : of.map((guid) => this.#tracks.get(guid));
    const kept = all.flatMap((track) =>
      track === undefined || (of === undefined && track.round < this.#round) ? [] : [this.#show(track)],
    );
    return {
      everyMs: usageEveryMs,
      ageMs: Math.max(0, Math.round(now - (this.#at ?? now))),
      kept: kept.sort(byWeight).slice(0, usageRowsMax),
    };
  }

  /** If the host was asleep or too busy, some rounds are missing. Their values stay empty. */
  #nextRound(at: number): void {
    const passed = this.#at === undefined ? 1 : Math.max(1, Math.round((at - this.#at) / usageEveryMs));
    for (let step = 1; step <= Math.min(passed, usageValuesMax); step++) {
      const place = (this.#round + step) % usageValuesMax;
      for (const { cpu, memory } of this.#tracks.values()) {
        cpu[place] = Number.NaN;
        memory[place] = Number.NaN;
      }
    }
    this.#round += passed;
    this.#at = at;
  }

  /** After a crash, the new container inherits the old one's samples, which show what led to the crash. */
  #begin(one: Measured, running: ReadonlySet<string>): Track {
    const { name, instanceGuid, reading } = one;
    let before: Track | undefined;
    for (const track of this.#tracks.values()) {
      if (track.name === name && !running.has(track.instanceGuid)) before = track;
    }
    if (before !== undefined) this.#tracks.delete(before.instanceGuid);
    const track: Track = {
      name,
      instanceGuid,
      cpu: before?.cpu ?? new Float32Array(usageValuesMax).fill(Number.NaN),
      memory: before?.memory ?? new Float32Array(usageValuesMax).fill(Number.NaN),
      reading,
      round: 0,
      newest: reading,
      cpuNow: cpuPercent(one, undefined),
    };
    this.#tracks.set(instanceGuid, track);
    return track;
  }

  #forget(running: ReadonlySet<string>): void {
    let excess = this.#tracks.size - running.size - endedMax;
    for (const [guid, { round }] of this.#tracks) {
      if (running.has(guid)) continue;
      if (excess <= 0 && this.#round - round < usageValuesMax) continue;
      this.#tracks.delete(guid);
      excess -= 1;
    }
  }

  #show({ name, instanceGuid, cpu, memory, reading }: Track): ContainerUsage {
    const cpuPercent = this.#unrolled(cpu);
    const memoryMb = this.#unrolled(memory);
    const isEmpty = (place: number): boolean => cpuPercent[place] === null && memoryMb[place] === null;
    let from = 0;
    while (from < usageValuesMax && isEmpty(from)) from += 1;
    const limit = reading.memoryLimitBytes;
    return {
      name,
      instanceGuid,
      cpuPercent: cpuPercent.slice(from),
      memoryMb: memoryMb.slice(from),
      ...(limit === undefined ? {} : { memoryLimitMb: Math.round(limit / bytesPerMb) }),
    };
  }

  /** Returns the ring buffer's values, oldest first, rounded to one decimal place. */
  #unrolled(ring: Float32Array): (number | null)[] {
    return Array.from(ring, (_, step) => {
      const value = ring[(this.#round + 1 + step) % usageValuesMax] ?? Number.NaN;
      return Number.isNaN(value) ? null : Math.round(value * 10) / 10;
    });
  }
}

/** CPU usage since the previous reading or, for a new container, since it started. */
export function cpuPercent(
  { reading, startedAt }: Pick<Measured, 'reading' | 'startedAt'>,
  before: UsageReading | undefined,
): number | undefined {
  const { at, cpuMs } = reading;
  const isNew = before === undefined && startedAt !== undefined && at - startedAt < 2 * usageEveryMs;
  const since = before?.at ?? (isNew ? startedAt : undefined);
  const cpuMsThen = before === undefined ? 0 : before.cpuMs;
  if (cpuMs === undefined || cpuMsThen === undefined || since === undefined || at <= since) return undefined;
  return (100 * Math.max(0, cpuMs - cpuMsThen)) / (at - since);
}
