/**
 * Renews leases over a pool of long-lived streams, because a new stream per call is too costly at 625 renewals a second
 * (1,250 cells). etcd handles each stream's requests serially and applies all pending writes before each one. So each
 * stream carries one request at a time, and the pool grows when the store is busy.
 */

import { StoreFailure } from '../core/failure.ts';
import type { Endpoint } from './endpoint.ts';
import { toFailure } from './etcd-errors.ts';
import { type Connection, openStream, type Stream } from './grpc.ts';
import { lease } from './messages.ts';

interface Question {
  resolve(lives: boolean): void;
  reject(error: unknown): void;
}

interface Asked {
  readonly connection: Connection;
  /** @param suspect also drops the stream, because it did not respond */
  takeBack(suspect: boolean): void;
}

/** Maximum streams per member. Enough for 1,250 cells with response times up to 1.6 s. */
const streamsMax = 1_024;
/**
 * Maximum streams awaiting their first response. Many time out after a stall, and reopening them all at once would
 * cause another.
 */
const newStreamsMax = 256;

/** The calls waiting on one lease renewal. */
interface Extension {
  readonly questions: Set<Question>;
  /** The stream that carries this request, or undefined until it is sent. */
  lane: Lane | undefined;
}

interface Lane {
  readonly connection: Connection;
  readonly stream: Stream<{ id: string }, { ttlSeconds: number }>;
  extension: Extension | undefined;
}

export class KeepAlives {
  readonly #endpoint: Pick<Endpoint, 'address' | 'connection'>;
  readonly #lanes = new Set<Lane>();
  readonly #unproven = new Set<Lane>();
  #idle: Lane[] = [];
  /** Unsent renewals by lease, oldest first. */
  readonly #queue = new Map<string, Extension>();
  #connection: Connection | undefined;

  constructor(endpoint: Pick<Endpoint, 'address' | 'connection'>) {
    this.#endpoint = endpoint;
  }

  /** Renews a lease. `resolve` receives whether the lease still exists. */
  ask(leaseId: string, question: Question): Asked {
    const connection = this.#connect();
    const extension = this.#queue.get(leaseId) ?? { questions: new Set(), lane: undefined };
    extension.questions.add(question);
    this.#queue.set(leaseId, extension);
    this.#send();

    const takeBack = (suspect: boolean): void => {
      const { questions, lane } = extension;
      if (!questions.delete(question)) return;
      if (lane === undefined && questions.size === 0) this.#queue.delete(leaseId);
      if (lane !== undefined && suspect) this.#lose(lane, this.#broken('no response'));
    };
    return { connection, takeBack };
  }

  /** Ends the streams. Open calls fail. */
  close(): void {
    const error = this.#broken('the client is closed');
    for (const extension of this.#queue.values()) fail(extension, error);
    this.#queue.clear();
    for (const lane of this.#lanes) this.#lose(lane, error);
  }

  /** A connection that was replaced closes only when its streams have ended. */
  #connect(): Connection {
    const connection = this.#endpoint.connection('Lease');
    if (connection !== this.#connection) for (const lane of this.#idle.splice(0)) this.#end(lane);
    this.#connection = connection;
    return connection;
  }

  #send(): void {
    for (const [id, extension] of this.#queue) {
      const lane = this.#idle.pop() ?? this.#open();
      if (lane === undefined) return;
      this.#queue.delete(id);
      lane.extension = extension;
      extension.lane = lane;
      lane.stream.write({ id });
    }
  }

  #open(): Lane | undefined {
    if (this.#lanes.size >= streamsMax || this.#unproven.size >= newStreamsMax) return undefined;
    const connection = this.#connect();
    const lane: Lane = { connection, stream: openStream(connection, lease.keepAlive), extension: undefined };
    lane.stream.on('error', (error) => this.#lose(lane, toFailure(error, this.#what())));
    lane.stream.on('end', () => this.#lose(lane, this.#broken('closed by the etcd member')));
    lane.stream.on('data', ({ ttlSeconds }) => this.#answer(lane, ttlSeconds > 0));
    this.#lanes.add(lane);
    this.#unproven.add(lane);
    return lane;
  }

  #answer(lane: Lane, lives: boolean): void {
    const { extension } = lane;
    if (extension === undefined) return;
    lane.extension = undefined;
    this.#unproven.delete(lane);
    if (lane.connection === this.#connection) this.#idle.push(lane);
    else this.#end(lane);
    for (const question of extension.questions) question.resolve(lives);
    extension.questions.clear();
    this.#send();
  }

  /** Drops a broken stream and fails its call. */
  #lose(lane: Lane, error: unknown): void {
    if (!this.#lanes.has(lane)) return;
    const { extension } = lane;
    lane.extension = undefined;
    this.#end(lane);
    if (extension === undefined) this.#idle = this.#idle.filter((other) => other !== lane);
    else fail(extension, error);
    this.#send();
  }

  #end(lane: Lane): void {
    this.#lanes.delete(lane);
    this.#unproven.delete(lane);
    lane.stream.cancel();
  }

  #what(): string {
    return `lease keep-alive on ${this.#endpoint.address}`;
  }

  #broken(reason: string): StoreFailure {
    return new StoreFailure('lost', 'Unavailable', `etcd: ${this.#what()}: ${reason}`);
  }
}

function fail({ questions }: Extension, error: unknown): void {
  for (const question of questions) question.reject(error);
  questions.clear();
}
