/**
 * Extends leases over a few shared streams for each member. 1,250 cells ask 625 times a second, and one stream for each
 * call would cost too much. A single stream is too slow: gRPC for Node reads only one or two answers in each turn of
 * the event loop, and on a busy server all leases ended before they were extended. When a stream breaks, the calls on
 * it fail, and the next call opens a new one.
 */
import type { Endpoint } from './etcd-connections.ts';
import { EtcdFailure, toFailure } from './etcd-errors.ts';
import { type Connection, openStream, type Stream } from './grpc.ts';
import { lease } from './messages.ts';

interface Question {
  resolve(lives: boolean): void;
  reject(error: unknown): void;
}

interface Asked {
  readonly connection: Connection;
  /** @param suspect the stream did not answer and is given up too */
  takeBack(suspect: boolean): void;
}

/**
 * The most streams to one member. A new one is opened when all others wait for an answer. Do not raise this: after a
 * stall, all streams time out and the server opens them again. With 2,048 streams, that causes the next stall.
 */
const streamsMax = 256;

export class KeepAlives {
  readonly #endpoint: Endpoint;
  readonly #lanes: Lane[] = [];

  constructor(endpoint: Endpoint) {
    this.#endpoint = endpoint;
  }

  /**
   * Extends a lease. `resolve` is told whether the lease still exists. One answer serves all who asked for this lease
   * on the same stream.
   */
  ask(leaseId: string, question: Question): Asked {
    return this.#idlest().ask(leaseId, question);
  }

  /** Ends the streams. Open calls fail. */
  close(): void {
    for (const lane of this.#lanes) lane.close();
  }

  #idlest(): Lane {
    let best: Lane | undefined;
    for (const lane of this.#lanes) {
      if (lane.unanswered === 0) return lane;
      if (best === undefined || lane.unanswered < best.unanswered) best = lane;
    }
    if (best !== undefined && this.#lanes.length >= streamsMax) return best;
    const lane = new Lane(this.#endpoint);
    this.#lanes.push(lane);
    return lane;
  }
}

interface Opened {
  readonly connection: Connection;
  readonly stream: Stream<{ id: string }, { ttlSeconds: number }>;
}

/** One stream. It is opened at the first call. */
class Lane {
  readonly #endpoint: Endpoint;
  readonly #waiting = new Map<string, Set<Question>>();
  #opened: Opened | undefined;

  constructor(endpoint: Endpoint) {
    this.#endpoint = endpoint;
  }

  /** Number of leases without an answer. */
  get unanswered(): number {
    return this.#waiting.size;
  }

  ask(leaseId: string, question: Question): Asked {
    const connection = this.#endpoint.connection('Lease');
    // After a renewed certificate there is a new connection.
    if (this.unanswered === 0 && this.#opened?.connection !== connection) this.close();
    const opened = (this.#opened ??= this.#open(connection));
    const questions = this.#waiting.get(leaseId) ?? new Set();
    this.#waiting.set(leaseId, questions.add(question));
    opened.stream.write({ id: leaseId });
    return {
      connection: opened.connection,
      takeBack: (suspect) => {
        questions.delete(question);
        if (questions.size === 0) this.#waiting.delete(leaseId);
        if (suspect) this.#lose(opened, this.#broken('no answer'));
      },
    };
  }

  close(): void {
    if (this.#opened !== undefined) this.#lose(this.#opened, this.#broken('the client is closed'));
  }

  #open(connection: Connection): Opened {
    const stream = openStream(connection, lease.keepAlive);
    const opened = { connection, stream };
    stream.on('error', (error) => this.#lose(opened, toFailure(error, this.#what())));
    stream.on('end', () => this.#lose(opened, this.#broken('the member ended it')));
    stream.on('data', ({ id, ttlSeconds }) => this.#answer(id, ttlSeconds > 0));
    return opened;
  }

  #answer(leaseId: string, lives: boolean): void {
    const questions = this.#waiting.get(leaseId);
    this.#waiting.delete(leaseId);
    for (const question of questions ?? []) question.resolve(lives);
  }

  /** Drops a broken stream and fails all open calls. */
  #lose(opened: Opened, error: unknown): void {
    if (this.#opened !== opened) return;
    this.#opened = undefined;
    opened.stream.cancel();
    const questions = [...this.#waiting.values()].flatMap((of) => [...of]);
    this.#waiting.clear();
    for (const question of questions) question.reject(error);
  }

  #what(): string {
    return `lease keep-alive on ${this.#endpoint.address}`;
  }

  #broken(reason: string): EtcdFailure {
    return new EtcdFailure('lost', 'Unavailable', `etcd: ${this.#what()}: ${reason}`);
  }
}
