/**
 * Runs volume jobs on the leader and starts those that are due. Decisions depend only on stored records, so a new
 * leader can resume the work.
 */

import { messageOf, SkepError } from '../../base/core/errors.ts';
import { randomName } from '../../base/core/rng.ts';
import type { Millis } from '../../model/ids.ts';
import { haltOf } from '../../model/rollout.ts';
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
  /** All volumes that share the job. Defaults to this volume only. */
  readonly volumes?: readonly Volume[];
  /** The job's fields that differ between its volumes. */
  readonly fieldsFor?: (volume: Volume) => object;
}

export interface JobKind<K extends Kind> {
  /** The maximum number of concurrent jobs of this kind in the cluster. */
  readonly atOnce: number;
  /** When to start a job automatically. Called only while the volume has no job. */
  due?(state: ClusterState, volume: Volume, now: Millis): Due<K> | undefined;
  /** Returns a record update that requires no work on a cell. */
  note?(state: ClusterState, volume: Volume, now: Millis): { volume: Volume; line?: VolumeLine } | undefined;
  /** Must call `job.finish` or throw. Called again with a higher `tries` after a leader change. */
  run(job: RunningJob<K>): Promise<void>;
  /** Reverts changes outside the volumes after a failure or cancellation. It is retried if it throws. */
  rollBack?(job: RunningJob<K>): Promise<void>;
  /** Cleans up the record after a failure or cancellation. */
  failed?(volume: Volume, error: unknown): Volume;
}

export type JobKinds = { readonly [K in Kind]?: JobKind<K> };

/** Stops a job that crashes every leader from being retried forever. */
const triesMax = 3;

export const volumeJobs = (kinds: JobKinds): LeaderLoop =>
  leaderLoop({
    name: 'volume-jobs',
    everyMs: 30_000,
    debounceMs: 50,
    maxDelayMs: 500,
    isNeeded: ({ volumes }) => volumes.all.size > 0,
    wakesOn: ({ volumes, cells, clusterBackup, lrps }, { rollouts }) =>
      volumes.size > 0 ||
      cells.size > 0 ||
      clusterBackup ||
      (rollouts.size > 0 && [...lrps.keys()].some((guid) => haltOf(rollouts.get(guid)?.value))),
    begin(context, term) {
      const driver = new Driver(context, kinds, term);
      return () => driver.pass();
    },
  });

/** Prevents starvation when more jobs are due than may run concurrently. */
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

  /** Returns the time at which the next pass is due. */
  async pass(): Promise<Millis> {
    const { replica, clock, log } = this.#context;
    for (const job of this.#running.values()) job.look();
    this.#startWaiting();

    let nextAt = Infinity;
    for (const volume of longestIdleFirst(replica.state)) {
      if (this.#term.call.signal.aborted) break;
      // One failing volume must not block the others.
      const at = await this.#tend(volume).catch((error: unknown) => {
        log.warn('volume.not_tended', { volume: volumeText(volume), reason: messageOf(error) });
        return clock.now() + 5_000;
      });
      nextAt = Math.min(nextAt, at);
    }
    return nextAt;
  }

  /** Starts queued jobs, oldest first. Cancelled jobs bypass the concurrency limit. */
  #startWaiting(): void {
    const busy = [...this.#context.replica.state.volumes.all.values()]
      .map(({ value }) => value)
      .filter(({ job }) => job !== undefined && !this.#running.has(job.id))
      .sort((a, b) => (a.job?.since ?? 0) - (b.job?.since ?? 0));
    for (const [first, ...others] of Map.groupBy(busy, ({ job }) => job?.id).values()) {
      const kind = first?.job && this.#kinds.get(first.job.kind);
      if (first?.job === undefined || kind === undefined) continue;
      // A hold on a new volume has not stopped any instances, so it is not urgent.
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

  /** Returns the time at which to check the volume again. */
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

    const { volumes = [volume], fieldsFor } = first.due;
    if (volumes.some(({ job }) => job !== undefined)) return Infinity;
    const job = { ...first.due.job, id: randomName(rng), since: now, volumes: volumes.length } as VolumeJob;
    const change = (stored: Volume): Volume => {
      const isAsSeen = volumes.some(({ id, epoch }) => id === stored.id && epoch === stored.epoch);
      if (isAsSeen && stored.job === undefined) return { ...stored, job: { ...job, ...fieldsFor?.(stored) } };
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

  /** Runs one job. Never throws. */
  async #run(kind: JobKind<Kind>, running: RunningJob): Promise<void> {
    const { clock, log } = this.#context;
    const { signal } = this.#term.call;
    let reason: unknown;
    try {
      // Copying or rolling back only some of the volumes would leave them inconsistent.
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

    // The hold must be released, so keep retrying while the store is unavailable.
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
