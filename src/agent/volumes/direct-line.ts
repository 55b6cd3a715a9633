/** Lets the bytes of a copy go straight from cell to cell. The orders still come from the server, and end with its stream. */
import { type Clock, withDeadline } from '../../base/clock.ts';
import { CopyWire } from '../../base/copy-wire.ts';
import { errnoOf } from '../../base/core/errno.ts';
import { messageOf, SkepError } from '../../base/core/errors.ts';
import type { Log } from '../../base/log.ts';
import type { DirectListener, DirectSockets, DirectTarget, Socket } from '../../base/socket.ts';
import type { Line } from './copier.ts';

/** A firewall may drop the connection in silence. */
export const dialDeadlineMs = 3_000;
const progressEveryMs = 1_000;
/** Copies go through the server for so long after a direct connection has broken. */
export const avoidMs = 3_600_000;
/**
 * The line also breaks when the other cell fails. The server then knows the cause and ends the copy, so each end waits
 * for that first. The receiver waits longer, because the sender must note a broken path.
 */
const [senderWaitMs, receiverWaitMs] = [10_000, 30_000];

export interface SendingLine {
  /** For one run. Undefined: the socket has ended since the last one. */
  line(): Line | undefined;
  close(): void;
}

export interface ReceivingLine extends Pick<DirectListener, 'port' | 'key' | 'close'> {
  /** Stops listening. Undefined: the sender has not come. */
  line(): Line | undefined;
}

export class DirectLines {
  readonly #sockets: DirectSockets;
  readonly #clock: Clock;
  readonly #log: Log;
  /** When the path to each address last broke a copy. */
  readonly #brokeAt = new Map<string, number>();

  constructor(sockets: DirectSockets, { clock, log }: { readonly clock: Clock; readonly log: Log }) {
    this.#sockets = sockets;
    this.#clock = clock;
    this.#log = log;
  }

  /** Undefined: this host cannot listen there, such as behind NAT. */
  async listen(address: string, signal: AbortSignal): Promise<ReceivingLine | undefined> {
    const listener = await this.#sockets
      .listen(address)
      .catch((error: unknown) => this.#note(address, error));
    if (listener === undefined) return undefined;

    const broken = () => this.#failAfter(receiverWaitMs, signal, () => undefined);
    const line = (): Line | undefined => {
      const socket = listener.take();
      return socket && this.#lineOn(socket, broken);
    };
    return { ...listener, line };
  }

  /**
   * Undefined: the bytes must go through the server.
   * @param server learns how many bytes have gone
   */
  async dial(target: DirectTarget, server: CopyWire, signal: AbortSignal): Promise<SendingLine | undefined> {
    const { address } = target;
    const clock = this.#clock;
    if (clock.monotonic() - (this.#brokeAt.get(address) ?? -Infinity) < avoidMs)
      return this.#note(address, 'a direct connection to this address failed within the last hour');

    const late = () => new Error(`port ${target.port} did not respond within ${dialDeadlineMs / 1_000} s`);
    const socket = await withDeadline(clock, dialDeadlineMs, signal, late, (inTime) =>
      this.#sockets.dial(target, inTime),
    ).catch((error: unknown) => this.#note(address, error));
    if (socket === undefined) return undefined;

    let isOpen = true;
    void socket.closed.then(() => (isOpen = false));
    const over = new AbortController();
    const broken = () =>
      this.#failAfter(senderWaitMs, AbortSignal.any([signal, over.signal]), () =>
        this.#brokeAt.set(address, clock.monotonic()),
      );

    return {
      line: () => (isOpen ? counted(this.#lineOn(socket, broken), server, clock) : undefined),
      close() {
        over.abort();
        socket.close();
      },
    };
  }

  #lineOn(socket: Socket, broken: () => Promise<never>): Line {
    const line = new CopyWire(socket, this.#clock).line();
    async function* chunks(): AsyncGenerator<Uint8Array> {
      try {
        yield* line.chunks;
      } catch {
        await broken();
      }
    }
    return {
      write: (bytes) => line.write(bytes).catch(broken),
      chunks: chunks(),
      end: () => line.end().catch(broken),
    };
  }

  async #failAfter(waitMs: number, signal: AbortSignal, onBroken: () => void): Promise<never> {
    await this.#clock.sleep(waitMs, signal);
    onBroken();
    throw new SkepError('Unavailable', 'the connection to the other host was lost', {
      hint: 'try again; Skep will relay the next transfer through the cluster leader',
    });
  }

  #note(address: string, error: unknown): undefined {
    // The message of a socket's error speaks of a server, so this takes its cause.
    const cause = (error instanceof SkepError && error.cause) || error;
    const reason =
      errnoOf(cause) === 'ECONNREFUSED' ? 'the other host refused the connection' : messageOf(cause);
    this.#log.info('volume.not_direct', { address, reason });
  }
}

function counted(line: Line, server: CopyWire, clock: Clock): Line {
  let [untold, toldAt] = [0, clock.monotonic()];
  const tell = (): Promise<void> => {
    const bytes = untold;
    [untold, toldAt] = [0, clock.monotonic()];
    return server.send({ kind: 'went', bytes });
  };
  return {
    chunks: line.chunks,
    async write(bytes) {
      await line.write(bytes);
      untold += bytes.length;
      if (clock.monotonic() - toldAt >= progressEveryMs) await tell();
    },
    end: () => line.end().then(tell),
  };
}
