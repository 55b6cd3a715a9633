/**
 * Transfers volume data directly between cells. The server still controls the transfer, which ends when its stream
 * closes.
 */
import { type Clock, withDeadline } from '../../base/clock.ts';
import { CopyWire } from '../../base/copy-wire.ts';
import { errnoOf } from '../../base/core/errno.ts';
import { messageOf, SkepError } from '../../base/core/errors.ts';
import type { Log } from '../../base/log.ts';
import type { DirectListener, DirectSockets, DirectTarget, Socket } from '../../base/socket.ts';
import type { Line } from './copier.ts';

/** A firewall may silently drop the connection. */
export const dialDeadlineMs = 3_000;
const progressEveryMs = 1_000;
/** How long transfers are relayed through the server after a direct connection fails. */
export const avoidMs = 3_600_000;
/**
 * The connection also drops when the other cell fails. The server then knows the cause and cancels the transfer, so
 * both ends wait for that first. The receiver waits longer, so the sender can record a broken route.
 */
const [senderWaitMs, receiverWaitMs] = [10_000, 30_000];

export interface SendingLine {
  /** Returns the connection for one run, or undefined if the socket has closed since the last run. */
  line(): Line | undefined;
  close(): void;
}

export interface ReceivingLine extends Pick<DirectListener, 'port' | 'key' | 'close'> {
  /** Stops listening. Returns undefined if the sender has not connected. */
  line(): Line | undefined;
}

export class DirectLines {
  readonly #sockets: DirectSockets;
  readonly #clock: Clock;
  readonly #log: Log;
  /** When a direct transfer to each address last failed. */
  readonly #brokeAt = new Map<string, number>();

  constructor(sockets: DirectSockets, { clock, log }: { readonly clock: Clock; readonly log: Log }) {
    this.#sockets = sockets;
    this.#clock = clock;
    this.#log = log;
  }

  /** Returns undefined if this host cannot listen on the address, for example behind NAT. */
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
   * Returns undefined if the data must be relayed through the server.
   * @param server receives reports of the bytes sent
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
    // Use the cause, because the socket error's own message refers to a server.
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
