/**
 * Runs one watch on one member until it fails, reassembling fragmented transactions. It sends progress requests, so
 * that a dead connection is not mistaken for an idle cluster.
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

/** Interval between progress requests. */
const probeEveryMs = 2_000;
/** The watch fails after this long without a response. */
const silentMs = 4_000;
/**
 * The timeout while etcd collects missed changes. It sends nothing until it has read them all, and a new watch would
 * start over. Measured: 6 s for 400,000 changes on two busy cores.
 */
const catchUpMs = 30_000;
/** Interval between progress requests once a response is overdue. */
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
 * Resolves when the signal aborts. Throws StoreFailure if the watch fails, with kind `compacted` if the revision is
 * gone.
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

/** Reassembles and forwards changes. Throws if the member cancels the watch. */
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
 * Rejects if the member is unresponsive for too long. Process pauses are excluded, because timers then fire before
 * pending data is read.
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

  /**
   * @param created the watch was just accepted. A member with no backlog responds to the next progress request
   * immediately
   */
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
