/**
 * A job that this leader is running. Each write requires that this server is still the leader and that the records
 * still have the job.
 */

import { messageOf, SkepError } from '../../base/core/errors.ts';
import type { EventType } from '../../model/event.ts';
import type { Volume } from '../../model/volume.ts';
import { type JobOf, jobLabels, type VolumeJob } from '../../model/volume-job.ts';
import { jobEnded } from '../../rules/volume-jobs.ts';
import { volumeOf } from '../../store/core/volumes.ts';
import type { ApiContext, Call } from '../context.ts';
import { type Alongside, changeVolumes, type VolumeChange, type VolumeLine } from './change.ts';

/** Throttled, because each progress report writes to the store. */
const progressEveryMs = 2_000;

type Change = VolumeChange['change'];

/** Sizes, durations and the receiving host vary between attempts, and a stored text may be truncated. */
const reasonOf = (text = ''): string =>
  text.replace(/^host \S+: | \d[\d.]* ?(?:[BKMGT](?:i?B)?|s|min|h)\b/g, '').slice(0, 200);

export class RunningJob<K extends VolumeJob['kind'] = VolumeJob['kind']> {
  readonly context: ApiContext;
  /** Scoped to the leader's term, so it outlives a cancelled job. */
  readonly call: Call;
  /** Aborts when the job is cancelled or replaced, or when this server loses leadership. */
  readonly signal: AbortSignal;
  /** The job's volumes, as of the last write. */
  volumes: readonly [Volume, ...Volume[]];
  /** The job record, as of the last write. */
  job: JobOf<K>;
  readonly #stop = new AbortController();
  #writing: Promise<unknown> = Promise.resolve();
  #told = { text: '', at: -Infinity };

  constructor(context: ApiContext, call: Call, volumes: readonly [Volume, ...Volume[]], job: JobOf<K>) {
    this.context = context;
    this.call = call;
    this.volumes = volumes;
    this.job = job;
    this.signal = AbortSignal.any([call.signal, this.#stop.signal]);
  }

  /** Changes each volume of the job, in one transaction. */
  async save(change: Change, line?: VolumeChange['line'], alongside?: Alongside): Promise<void> {
    const checked: Change = (volume) => {
      this.#check(volume);
      return change(volume);
    };
    await this.#write(this.volumes, line, checked, alongside);
  }

  /** Reports progress on a best-effort basis. */
  progress(text: string, bytes?: number): void {
    const at = this.context.clock.monotonic();
    if (text === this.#told.text && at - this.#told.at < progressEveryMs) return;
    this.#told = { text, at };
    const change: Change = (volume) => ({
      ...volume,
      job: volume.job && { ...volume.job, progress: { text, bytes } },
    });
    this.save(change).catch(() => undefined);
  }

  /** Applies the final change, ends the job and releases the hold. If `type` is set, logs `text` as an event. */
  async finish(change: Change, text: string, type?: EventType, alongside?: Alongside): Promise<void> {
    const end = { at: this.context.clock.now(), outcome: 'done', text } as const;
    await this.save((volume) => jobEnded(change(volume), end), type && { type, message: text }, alongside);
  }

  /** Aborts the job if the records show that it was cancelled or replaced. */
  look(): void {
    try {
      for (const id of this.volumes) this.#check(volumeOf(this.context.replica.state, id));
    } catch (error) {
      this.#stop.abort(error);
    }
  }

  /** Ends the job in the records that still have it, and lifts their hold. */
  async fail(error: unknown, change: Change): Promise<void> {
    this.#stop.abort(error);
    const { id, kind } = this.job;
    const isOurs = (volume: Volume | undefined): boolean => volume?.job?.id === id;
    const ids = this.volumes.filter((volume) => isOurs(volumeOf(this.context.replica.state, volume)));
    const hint = error instanceof SkepError && error.hint !== undefined ? `; ${error.hint}` : '';
    const at = this.context.clock.now();
    const endOf = ({ job }: Volume) =>
      job?.cancelledBy === undefined
        ? ({ at, outcome: 'failed', text: `${messageOf(error)}${hint}` } as const)
        : ({ at, outcome: 'cancelled', text: `${job.cancelledBy} cancelled it` } as const);
    const line = (volume: Volume): VolumeLine | undefined => {
      const { text } = endOf(volume);
      // An automatic job can fail repeatedly, so log the same error only once.
      if (this.job.by === undefined && reasonOf(volume.ended?.[kind]?.text) === reasonOf(text))
        return undefined;
      return { type: 'volume.failed', message: `the ${jobLabels[kind]} was aborted: ${text}` };
    };
    await this.#write(ids, line, (volume) =>
      isOurs(volume) ? jobEnded(change(volume), endOf(volume)) : volume,
    );
  }

  #check(volume: Volume | undefined): void {
    if (volume?.job?.id !== this.job.id)
      throw new SkepError('Cancelled', 'superseded by another volume operation');
    if (volume.job.cancelledBy !== undefined) throw new SkepError('Cancelled', 'it was cancelled');
  }

  /** Serializes writes so that they do not conflict. */
  #write(
    ids: readonly Volume[],
    line: VolumeChange['line'],
    change: Change,
    alongside?: Alongside,
  ): Promise<void> {
    const call = { ...this.call, actor: this.job.by ?? this.call.actor };
    const written = this.#writing.then(async () => {
      const [first, ...others] = await changeVolumes(this.context, call, ids, { change, line, alongside });
      if (first?.job?.id !== this.job.id) return;
      this.volumes = [first, ...others];
      this.job = first.job as JobOf<K>;
    });
    this.#writing = written.catch(() => undefined);
    return written;
  }
}
