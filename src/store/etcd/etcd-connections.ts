/**
 * Connections to an etcd cluster. The client sticks with a member while it responds, then fails over to the next. A
 * call is only retried if it was definitely not applied, or is idempotent.
 */
import type { Clock } from '../../base/clock.ts';
import { backoffMs } from '../../base/core/backoff.ts';
import { SkepError } from '../../base/core/errors.ts';
import type { Rng } from '../../base/core/rng.ts';
import { defaults } from '../../model/defaults.ts';
import { type StoreFailure } from '../core/failure.ts';
import { type Access, Endpoint, type Service } from './endpoint.ts';
import { lateFailure, toFailure } from './etcd-errors.ts';
import { type Connection, callOnce, isConnected, type Method } from './grpc.ts';

/** A call attempt in flight. */
export interface Started {
  readonly connection: Connection;
  cancel(): void;
}

/** Starts one attempt of a call on a member. */
export type Attempt<T> = (
  endpoint: Endpoint,
  resolve: (value: T) => void,
  reject: (error: unknown) => void,
  tries: number,
) => Started;

export interface CallPolicy {
  /** The name of the call, for errors: `range`, `txn`. */
  readonly what: string;
  readonly service: Service;
  /** Whether the call can be retried when its outcome is unknown. */
  readonly repeatable: boolean;
  /** Gives up when each member has refused once. */
  readonly isImpatient?: boolean | undefined;
  readonly signal: AbortSignal;
}

/**
 * Attempt timeout while untried members remain, because a member that forwarded the call to a dead leader never
 * responds. The last member gets all the remaining time.
 */
const attemptMs = 1_500;
/** Connection timeout for each attempt. */
const connectMs = 1_000;
/**
 * The first wait must not be shorter. etcd 3.4 may drop a read that reaches a new leader before its first commit. Later
 * reads on that member then wait for seconds.
 */
const roundBackoff = { firstMs: 80, maxMs: 500 };
/** The wait does not grow while an election may still be going on. */
const quickRounds = 8;

export class EtcdConnections {
  readonly #clock: Clock;
  readonly #rng: Rng;
  readonly #endpoints: readonly Endpoint[];
  #current = 0;
  #closed = false;

  /** @param endpoints `host:port` of each member, the preferred one first */
  constructor(endpoints: readonly string[], clock: Clock, rng: Rng, access: Access = {}) {
    if (endpoints.length === 0) throw new SkepError('InvalidConfig', 'no etcd endpoint is configured');
    this.#clock = clock;
    this.#rng = rng;
    this.#endpoints = endpoints.map((address) => new Endpoint(address, clock, access));
  }

  /** The member currently in use. */
  get current(): Endpoint {
    return this.#endpoints[this.#current] as Endpoint;
  }

  /** Fails over to the next member, unless another call already has. */
  leave(endpoint: Endpoint): void {
    if (endpoint === this.current) this.#current = (this.#current + 1) % this.#endpoints.length;
  }

  /**
   * Makes a unary call. Throws StoreFailure, or the signal's reason.
   * @param requestOf builds the request for each attempt
   */
  unary<Request, Response>(
    method: Method<Request, Response>,
    requestOf: (tries: number) => Request,
    policy: CallPolicy,
  ): Promise<Response> {
    return this.call<Response>(policy, (endpoint, resolve, reject, tries) => {
      const connection = endpoint.connection(policy.service);
      const cancel = callOnce(connection, method, requestOf(tries), { resolve, reject });
      return { connection, cancel };
    });
  }

  /** Tries a call until it succeeds, may not be repeated, or the deadline passes. */
  async call<T>(policy: CallPolicy, attempt: Attempt<T>): Promise<T> {
    const untilMs = this.#clock.monotonic() + defaults.storeDeadlineMs;
    for (let tries = 1; ; tries++) {
      policy.signal.throwIfAborted();
      if (this.#closed) throw new SkepError('Unavailable', `etcd: ${policy.what}: the client is closed`);
      const endpoint = this.current;
      try {
        return await this.#once(
          endpoint,
          policy,
          { tries, leftMs: untilMs - this.#clock.monotonic() },
          attempt,
        );
      } catch (error) {
        policy.signal.throwIfAborted();
        const failure = toFailure(error, `${policy.what} on ${endpoint.address}`);
        if (failure.kind === 'refused' || failure.kind === 'lost') this.leave(endpoint);
        await this.#pauseBeforeRetry(failure, policy, tries, untilMs);
      }
    }
  }

  close(): void {
    this.#closed = true;
    for (const endpoint of this.#endpoints) endpoint.close();
  }

  /** Rethrows the failure if the call cannot be retried. Backs off once every member has been tried. */
  async #pauseBeforeRetry(
    failure: StoreFailure,
    { repeatable, isImpatient, signal }: CallPolicy,
    tries: number,
    untilMs: number,
  ): Promise<void> {
    const again = failure.kind === 'refused' || (failure.kind === 'lost' && repeatable);
    const rounds = Math.floor(tries / this.#endpoints.length);
    const wholeRound = tries % this.#endpoints.length === 0;
    const waitMs = wholeRound ? backoffMs(roundBackoff, Math.max(1, rounds - quickRounds), this.#rng) : 0;
    if (!again || (wholeRound && isImpatient === true) || this.#clock.monotonic() + waitMs >= untilMs)
      throw failure;
    if (waitMs > 0) await this.#clock.sleep(waitMs, signal);
  }

  #once<T>(
    endpoint: Endpoint,
    policy: CallPolicy,
    { tries, leftMs }: { readonly tries: number; readonly leftMs: number },
    attempt: Attempt<T>,
  ): Promise<T> {
    const { repeatable, signal } = policy;
    const what = `${policy.what} on ${endpoint.address}`;
    const othersLeft = repeatable && tries < this.#endpoints.length;
    const deadlineMs = othersLeft ? Math.min(leftMs, attemptMs) : leftMs;

    return new Promise<T>((resolve, reject) => {
      const settled = (): void => {
        late.cancel();
        unconnected.cancel();
        signal.removeEventListener('abort', abort);
      };
      const giveUp = (error: unknown): void => {
        settled();
        reject(error as Error);
        started?.cancel();
      };
      const abort = (): void => giveUp(signal.reason);
      const late = this.#clock.after(deadlineMs, () => giveUp(lateFailure(what, deadlineMs, 'lost')));
      const unconnected = this.#clock.after(connectMs, () => {
        // A call that was sent fails when its connection does, so this one is still waiting for a connection.
        if (started && !isConnected(started.connection)) giveUp(lateFailure(what, connectMs, 'refused'));
      });
      signal.addEventListener('abort', abort, { once: true });

      const taken = (value: T): void => {
        settled();
        resolve(value);
      };
      const failed = (error: unknown): void => {
        settled();
        reject(error as Error);
      };
      let started: Started | undefined;
      try {
        started = attempt(endpoint, taken, failed, tries);
      } catch (error) {
        failed(error);
      }
    });
  }
}
