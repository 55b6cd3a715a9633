/**
 * Drives the jobs on volumes, and begins those that are due. It runs on the leader, and decides from records alone. So
 * the next leader continues where this one died.
 */

import { messageOf, SkepError } from '../../base/core/errors.ts';
import { randomName } from '../../base/core/rng.ts';
import type { Millis } from '../../model/ids.ts';
import type { Volume } from '../../model/volume.ts';
import type { JobOf, VolumeJob } from '../../model/volume-job.ts';
import { volumeText } from '../../model/volume-use.ts';
import { blockedPairOf } from '../../store/core/failover.ts';
import type { ClusterState } from '../../store/core/state.ts';
import type { ApiContext } from '../context.ts';
import { type LeaderLoop, leaderLoop, type Term } from '../leader-loop.ts';
import { changeVolumes, type VolumeLine } from './change.ts';
import { RunningJob } from './running-job.ts';

type Kind = VolumeJob['kind'];

export interface Due<K extends Kind> {
  readonly at: Millis;
  readonly job: Omit<JobOf<K>, 'id' | 'since'>;
  /** All volumes that share the job. Absent: only this one. */
  readonly volumes?: readonly Volume[];
}

export interface JobKind<K extends Kind> {
  /** How many run at once in the cluster. The others wait. */
  readonly atOnce: number;
  /** When the loop should begin one by itself. It is asked only while the volume has no job. */
  due?(state: ClusterState, volume: Volume, now: Millis): Due<K> | undefined;
  /** A change of the record that takes no work on a cell. */
  note?(state: ClusterState, volume: Volume, now: Millis): { volume: Volume; line?: VolumeLine } | undefined;
  /** Must end with `job.finish`, or throw. After a change of the leader it is called again, with a higher `tries`. */
  run(job: RunningJob<K>): Promise<void>;
  /** Reverts changes outside the volumes after a failure or cancellation. It is retried if it throws. */
  rollBack?(job: RunningJob<K>): Promise<void>;
  /** Tidies the record after a failure or a cancellation. */
  failed?(volume: Volume, error: unknown): Volume;
}

export type JobKinds = { readonly [K in Kind]?: JobKind<K> };

/** A job that ends every leader must not continue for ever. */
const triesMax = 3;

export const volumeJobs = (kinds: JobKinds): LeaderLoop =>
  leaderLoop({
    name: 'volume-jobs',
    everyMs: 30_000,
    debounceMs: 50,
    maxDelayMs: 500,
    isNeeded: ({ volumes }) => volumes.all.size > 0,
    wakesOn: ({ volumes, cells, clusterBackup }) => volumes.size > 0 || cells.size > 0 || clusterBackup,
    begin(context, term) {
      const driver = new Driver(context, kinds, term);
      return () => driver.pass();
    },
  });

/** So that every volume gets its turn when more is due than may run. */
function longestIdleFirst({ volumes }: ClusterState): Volume[] {
  const idleSince = ({ ended = {} }: Volume) => Math.max(0, ...Object.values(ended).map(({ at }) => at));
  return [...volumes.all.values()].map(({ value }) => value).sort((a, b) => idleSince(a) - idleSince(b));
}

class Driver {
  readonly #context: ApiContext;
  readonly #kinds: ReadonlyMap<string, JobKind<Kind>>;
  readonly #term: Term;
  readonly #running = new Map<string, RunningJob>();

  constructor(context: ApiContext, kinds: JobKinds, term: Term) {
    this.#context = context;
    this.#kinds = new Map(Object.entries(kinds) as [string, JobKind<Kind>][]);
    this.#term = term;
  }

  /** Returns when the next pass is due. */
  async pass(): Promise<Millis> {
    const { replica, clock, log } = this.#context;
    for (const job of this.#running.values()) job.look();
    this.#startWaiting();

    let nextAt = Infinity;
    for (const volume of longestIdleFirst(replica.state)) {
      if (this.#term.call.signal.aborted) break;
      // One volume that fails holds up no other.
      const at = await this.#tend(volume).catch((error: unknown) => {
        log.warn('volume.not_tended', { volume: volumeText(volume), reason: messageOf(error) });
        return clock.now() + 5_000;
      });
      nextAt = Math.min(nextAt, at);
    }
    return nextAt;
  }

  /** The oldest first. One that is cancelled needs no turn. */
  #startWaiting(): void {
    const busy = [...this.#context.replica.state.volumes.all.values()]
      .map(({ value }) => value)
      .filter(({ job }) => job !== undefined && !this.#running.has(job.id))
      .sort((a, b) => (a.job?.since ?? 0) - (b.job?.since ?? 0));
    for (const [first, ...others] of Map.groupBy(busy, ({ job }) => job?.id).values()) {
      const kind = first?.job && this.#kinds.get(first.job.kind);
      if (first?.job === undefined || kind === undefined) continue;
      // The hold of a new volume has stopped nothing.
      const isUrgent =
        (first.hold !== undefined && first.isNew !== true) || blockedPairOf(first) !== undefined;
      const mayWait = first.job.cancelledBy === undefined && !isUrgent;
      if (mayWait && !this.#hasRoom(first.job.kind)) continue;
      this.#start(kind, [first, ...others], first.job);
    }
  }

  #hasRoom(kind: string): boolean {
    const running = [...this.#running.values()].filter(({ job }) => job.kind === kind);
    return running.length < (this.#kinds.get(kind)?.atOnce ?? 0);
  }

  /** Returns when to look at the volume again. */
  async #tend(volume: Volume): Promise<number> {
    const { replica, clock, rng } = this.#context;
    const now = clock.now();
    let first: { kind: JobKind<Kind>; due: Due<Kind> } | undefined;
    for (const [name, kind] of this.#kinds) {
      const note = kind.note?.(replica.state, volume, now);
      if (note !== undefined) {
        await changeVolumes(this.#context, this.#term.call, [volume], {
          change: (stored) => kind.note?.(replica.state, stored, now)?.volume ?? stored,
          line: note.line,
        });
        return now;
      }
      const due =
        volume.job === undefined && this.#hasRoom(name) ? kind.due?.(replica.state, volume, now) : undefined;
      if (due !== undefined && due.at < (first?.due.at ?? Infinity)) first = { kind, due };
    }
    if (first === undefined || first.due.at > now) return first?.due.at ?? Infinity;

    const { volumes = [volume] } = first.due;
    if (volumes.some(({ job }) => job !== undefined)) return Infinity;
    const job = { ...first.due.job, id: randomName(rng), since: now, volumes: volumes.length } as VolumeJob;
    const change = (stored: Volume): Volume => {
      const isAsSeen = volumes.some(({ id, epoch }) => id === stored.id && epoch === stored.epoch);
      if (isAsSeen && stored.job === undefined) return { ...stored, job };
      throw new SkepError('ResourceConflict', 'the volume was modified concurrently');
    };
    const [begun, ...others] = await changeVolumes(this.#context, this.#term.call, volumes, { change });
    if (begun !== undefined) this.#start(first.kind, [begun, ...others], job);
    return Infinity;
  }

  #start(kind: JobKind<Kind>, volumes: readonly [Volume, ...Volume[]], job: VolumeJob): void {
    const running = new RunningJob(this.#context, this.#term.call, volumes, job);
    this.#running.set(job.id, running);
    void this.#run(kind, running).finally(() => {
      this.#running.delete(job.id);
      this.#term.wake();
    });
  }

  /** Never throws. */
  async #run(kind: JobKind<Kind>, running: RunningJob): Promise<void> {
    const { clock, log } = this.#context;
    const { signal } = this.#term.call;
    let reason: unknown;
    try {
      // Half of a copy or of an undo would leave volumes that do not fit together.
      if (running.volumes.length < (running.job.volumes ?? 1))
        throw new SkepError('Cancelled', 'superseded by another volume operation');
      const tries = (running.job.tries ?? 0) + 1;
      if (tries > triesMax)
        throw new SkepError('Unavailable', `the leader changed ${triesMax} times during the operation`);
      await running.save((volume) => ({ ...volume, job: volume.job && { ...volume.job, tries } }));
      return await kind.run(running);
    } catch (error) {
      reason = running.signal.aborted ? running.signal.reason : error;
    }

    // The hold must go, so this waits for a store that is away.
    while (!signal.aborted) {
      try {
        await kind.rollBack?.(running);
        return await running.fail(reason, (volume) => kind.failed?.(volume, reason) ?? volume);
      } catch (error) {
        log.warn('volume.job_not_ended', { job: running.job.id, reason: messageOf(error) });
        await clock.sleep(1_000, signal).catch(() => undefined);
      }
    }
  }
}
