/**
 * The protocol for copying volumes between two cells. Each talks to the server, which relays `run`, `flush` and
 * `flushed`. Copy data and `end` use a direct socket if possible, and are relayed otherwise. Lists have one entry per
 * volume. Either side may send `error` instead.
 */
import { z } from 'zod';
import { fingerprintSchema } from '../model/volume-fingerprint.ts';
import { type Clock, within } from './clock.ts';
import { SkepError } from './core/errors.ts';
import type { Socket } from './socket.ts';
import { Wire } from './wire.ts';

/** rsync, sync and find can go a long time without output. The socket detects a dead peer much sooner. */
const silenceMs = 3_600_000;

const size = z.number().min(0);
/** Older releases neither send nor relay a proof, in which case only fingerprints are compared. */
const proof = z.string().max(100).optional();
/** Hashes of some files, so that a failed comparison can name one. */
const samples = z.array(z.object({ path: z.string(), hash: z.number() }));
const listening = z.object({ port: z.number().int().min(1).max(65_535), key: z.string().max(128) });
const each = <T extends z.ZodType>(one: T) => z.array(one).max(1_000);

const messageSchema = z.discriminatedUnion('kind', [
  /** The sender has the active copy. */
  z.object({ kind: z.literal('offer'), bytes: each(size) }),
  /** The receiver has enough space. `origin` is the set that it starts from, if unmodified since it was copied. */
  z.object({
    kind: z.literal('ready'),
    sets: each(z.object({ origin: z.string().optional(), hasLinks: z.boolean() })),
    direct: listening.optional(),
  }),
  /** Tells the sender which data the receiver already has, and where it listens. */
  z.object({
    kind: z.literal('targets'),
    direct: listening.extend({ address: z.string() }).optional(),
    sets: each(z.object({ since: size, hasLinks: z.boolean() })),
  }),
  /** To the sender: copy while the containers run, until the passes stop shrinking. */
  z.object({ kind: z.literal('live') }),
  z.object({ kind: z.literal('pass') }),
  /** The disk of the receiver has every change before these times. Only older servers read them. */
  z.object({ kind: z.literal('passed'), since: each(size) }),
  /**
   * To the sender: copy the remaining changes during a pause. If there is no limit, the containers must already be
   * stopped.
   */
  z.object({ kind: z.literal('last'), pauseLimitMs: z.number().optional() }),
  z.object({
    kind: z.literal('sent'),
    at: size,
    pausedMs: size,
    /** Nothing had changed, so the sender did not pause the containers. */
    isUnchanged: z.boolean().optional(),
    sets: each(
      z.object({
        fingerprint: z.string().max(100),
        proof,
        samples: samples.optional(),
        bytes: size,
        since: size,
      }),
    ),
  }),
  /** The sender reached the pause limit. With `expectedMs`, it declined to pause because of that estimate. */
  z.object({ kind: z.literal('late'), pausedMs: z.number().optional(), expectedMs: size.optional() }),
  /** Tells the receiver to verify the copy, flush it to disk and mark it complete. */
  z.object({
    kind: z.literal('complete'),
    fingerprints: each(z.string()),
    proofs: each(z.string()).optional(),
    samples: each(samples).optional(),
  }),
  /** `sets` describes standby copies. `missingSamples` counts the paths in the previous copy's sample that are gone. */
  z.object({
    kind: z.literal('done'),
    sets: each(z.object({ fingerprint: fingerprintSchema, missingSamples: size })).optional(),
  }),
  z.object({ kind: z.literal('run'), set: z.number().int().min(0), isDirect: z.boolean().optional() }),
  /** Additional bytes sent over the direct socket. */
  z.object({ kind: z.literal('went'), bytes: size }),
  z.object({ kind: z.literal('end') }),
  z.object({ kind: z.literal('flush') }),
  z.object({ kind: z.literal('flushed') }),
  z.object({ kind: z.literal('error'), error: z.unknown() }),
]);
export type CopyMessage = z.infer<typeof messageSchema>;
export type CopyMessageOf<K extends CopyMessage['kind']> = Extract<CopyMessage, { kind: K }>;

export class CopyWire {
  readonly #wire: Wire<CopyMessage>;
  readonly #clock: Clock;

  constructor(socket: Socket, clock: Clock) {
    this.#wire = new Wire(socket, messageSchema, { lost, unexpected });
    this.#clock = clock;
  }

  send(message: CopyMessage | Uint8Array): Promise<void> {
    return this.#inTime(this.#wire.send(message));
  }

  /** Returns the next message, or throws the peer's error. */
  next(): Promise<CopyMessage | Uint8Array> {
    return this.#inTime(this.#wire.next());
  }

  async receive<K extends CopyMessage['kind']>(...kinds: K[]): Promise<CopyMessageOf<K>> {
    return oneOf(await this.next(), kinds);
  }

  /** The byte stream for one run of the copy programs. */
  line() {
    return {
      write: (bytes: Uint8Array) => this.send(bytes),
      chunks: this.#chunks(),
      end: () => this.send({ kind: 'end' }),
    };
  }

  /** Runs `work` and sends any error to the peer. */
  async use(work: () => Promise<void>): Promise<void> {
    await work().catch((error: unknown) => this.#inTime(this.#wire.sendError(error)).catch(() => undefined));
  }

  close(): void {
    this.#wire.close();
  }

  async *#chunks(): AsyncGenerator<Uint8Array> {
    let message = await this.next();
    for (; message instanceof Uint8Array; message = await this.next()) yield message;
    oneOf(message, ['end']);
  }

  #inTime<T>(work: Promise<T>): Promise<T> {
    const late = () => new SkepError('Timeout', `the copy made no progress for ${silenceMs / 60_000} min`);
    return within(this.#clock, silenceMs, late, work);
  }
}

const lost = () => new SkepError('Unavailable', 'the connection was lost');
const unexpected = () => new SkepError('Unavailable', 'unexpected message during the copy');

export function oneOf<K extends CopyMessage['kind']>(
  message: CopyMessage | Uint8Array,
  kinds: readonly K[],
): CopyMessageOf<K> {
  if (message instanceof Uint8Array || !kinds.includes(message.kind as K)) throw unexpected();
  return message as CopyMessageOf<K>;
}
