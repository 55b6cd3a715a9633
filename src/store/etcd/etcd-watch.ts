/**
 * One watch on one member, until it breaks. It joins the parts of a large transaction. When the member is silent, the
 * watch asks for an answer, because a dead connection must not look like a quiet cluster.
 */
import { type Clock, type Timer, toNextBeat } from '../../base/clock.ts';
import { StoreFailure } from '../core/failure.ts';
import { root } from '../core/keys.ts';
import type { Change } from '../core/records.ts';
import type { Endpoint } from './endpoint.ts';
import { lateFailure, toFailure } from './etcd-errors.ts';
import { openStream, type Stream } from './grpc.ts';
import { prefixEnd } from './range-wire.ts';
import { decodeWatch, encodeWatch, type WatchAnswer, type WatchQuestion } from './watch-wire.ts';

/** How often the watch asks the member for an answer. */
const probeEveryMs = 2_000;
/** After this much silence the watch is given up. */
const silentMs = 4_000;
/**
 * The limit while etcd collects the changes that this watch has missed. etcd says nothing until it has read all of
 * them, and a new watch would have to begin again. Measured: 6 s for 400,000 changes on two busy cores.
 */
const catchUpMs = 30_000;
/** How often a silent member is asked again. */
const askAgainMs = 500;

type WatchStream = Stream<WatchQuestion, WatchAnswer>;

const watchMethod = { path: '/etcdserverpb.Watch/Watch', encode: encodeWatch, decode: decodeWatch };

export interface WatchRequest {
  readonly endpoint: Endpoint;
  readonly clock: Clock;
  /** The first revision that the watch returns. */
  readonly fromRevision: number;
  readonly signal: AbortSignal;
  /** Called when the member has accepted the watch. */
  onOpen(): void;
  /** Called with all changes of one or more transactions, and the revision of the last. */
  onChanges(changes: readonly Change[], revision: number): void;
}

/**
 * Resolves when the signal aborts. Throws StoreFailure when the watch broke, with kind `compacted` when etcd has deleted
 * the revision.
 */
export async function watch(request: WatchRequest): Promise<void> {
  const { endpoint, signal } = request;
  const stream = openStream(endpoint.connection('Watch'), watchMethod);
  let liveness: Liveness | undefined;
  let stop = (): void => undefined;
  try {
    await new Promise<void>((resolve, reject) => {
      stop = resolve;
      signal.addEventListener('abort', stop, { once: true });
      liveness = new Liveness(request, stream, reject);

      const { heard } = liveness;
      const take = collector(request);
      stream.on('error', (error) => reject(toFailure(error, `watch on ${endpoint.address}`)));
      stream.on('end', () => reject(broken(endpoint, 'closed by the etcd member')));
      stream.on('data', (response) => {
        heard(response.created);
        try {
          take(response);
        } catch (error) {
          reject(error as Error);
        }
      });
      stream.write({
        what: 'create',
        from: root,
        to: prefixEnd(root),
        fromRevision: request.fromRevision,
      });
      if (signal.aborted) resolve();
    });
  } finally {
    signal.removeEventListener('abort', stop);
    liveness?.stop();
    stream.cancel();
  }
}

/** Passes changes on. Throws when the member has ended the watch. */
function collector(request: WatchRequest): (answer: WatchAnswer) => void {
  let fragments: Change[] = [];
  let revision = 0;
  return (answer) => {
    if (answer.canceled) throw cancelled(request.endpoint, answer);
    if (answer.created) request.onOpen();
    if (answer.changes.length > 0) revision = answer.revision;
    if (fragments.length === 0) fragments = answer.changes;
    else for (const change of answer.changes) fragments.push(change);
    if (answer.fragment || fragments.length === 0) return;
    const changes = fragments;
    fragments = [];
    request.onChanges(changes, revision);
  };
}

function cancelled(endpoint: Endpoint, { compactRevision, cancelReason }: WatchAnswer): StoreFailure {
  if (compactRevision === 0) return broken(endpoint, cancelReason || 'cancelled by the etcd member');
  return new StoreFailure('compacted', 'Unavailable', `etcd: the log was compacted up to ${compactRevision}`);
}

function broken({ address }: Endpoint, reason: string): StoreFailure {
  return new StoreFailure('lost', 'Unavailable', `etcd: watch on ${address}: ${reason}`);
}

/**
 * Rejects when the member was silent for too long. Time in which this process was paused does not count, because the
 * timers then run before the data that have arrived are read.
 */
class Liveness {
  readonly #clock: Clock;
  readonly #stream: WatchStream;
  #heardAt: number;
  /** When the timer should run. */
  #dueAt: number;
  #catchesUp = false;
  #timer: Timer;

  constructor(request: WatchRequest, stream: WatchStream, reject: (error: Error) => void) {
    this.#clock = request.clock;
    this.#stream = stream;
    this.#heardAt = this.#clock.monotonic();

    const tick = (): void => {
      const now = this.#clock.monotonic();
      this.#heardAt = Math.min(now, this.#heardAt + Math.max(0, now - this.#dueAt));
      const silence = now - this.#heardAt;
      const leftMs = (this.#catchesUp ? catchUpMs : silentMs) - silence;
      if (leftMs <= 0) return reject(lateFailure(`watch on ${request.endpoint.address}`, silence, 'lost'));

      this.#probe();
      const isLate = silence > probeEveryMs + askAgainMs;
      const waitMs = Math.min(leftMs, isLate ? askAgainMs : toNextBeat(this.#clock, probeEveryMs));
      this.#dueAt = now + waitMs;
      this.#timer = this.#clock.after(waitMs, tick);
    };
    this.#dueAt = this.#heardAt + probeEveryMs;
    this.#timer = this.#clock.after(probeEveryMs, tick);
  }

  /** @param created the watch was accepted; a member without missed changes answers the next question at once */
  readonly heard = (created: boolean): void => {
    this.#heardAt = this.#clock.monotonic();
    this.#catchesUp = created;
    if (created) this.#probe();
  };

  #probe(): void {
    this.#stream.write({ what: 'progress' });
  }

  stop(): void {
    this.#timer.cancel();
  }
}
