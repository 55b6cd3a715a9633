/**
 * The simulated network between cells and servers. Each direction between two hosts can be cut or slowed, and sockets
 * behave like WebSockets over TCP. Data on a cut path is delayed, not lost, and each end detects the cut with its own
 * pings.
 */
import { cellStreamPath } from '../../src/api/cells/cell-protocol.ts';
import type { Clock } from '../../src/base/clock.ts';
import { SkepError } from '../../src/base/core/errors.ts';
import { intBetween, type Rng } from '../../src/base/core/rng.ts';
import type { Socket } from '../../src/base/socket.ts';
import type { CellId } from '../../src/model/ids.ts';
import { awaited, type SimProcess } from './process.ts';
import { SimSocket } from './socket.ts';
import { type Frame, Wire } from './wire.ts';

/** One direction between two hosts. */
export interface Path {
  /** The number of faults currently cutting this path. */
  cuts: number;
  /** The maximum random delay added to each message. */
  delayMs: number;
}

/** Accepts connections at a server's address. */
export interface Listener {
  readonly process: SimProcess;
  accept(cellId: CellId, socket: Socket): void;
  acceptStream(streamId: string, socket: Socket, dialler: string): void;
}

const retryConnectMs = 500;

export interface NetworkOptions {
  readonly clock: Clock;
  readonly rng: Rng;
  /** The probability that a cell's request is sent again a few seconds later. */
  readonly duplicates: number;
}

export class Network {
  readonly #options: NetworkOptions;
  readonly #paths = new Map<string, Path>();
  readonly #wires = new Map<Path, Set<Wire>>();
  readonly #sockets = new Set<SimSocket>();
  /** The listener on each host, if any. */
  readonly #listeners = new Map<string, Listener>();
  /** Powered-off hosts, which do not even refuse connections. */
  readonly dark = new Set<string>();
  readonly datagramReceivers = new Map<string, (text: string) => void>();
  /** When each host last received a probe, by sender. */
  readonly arrivedProbes = new Map<string, Map<string, number>>();

  constructor(options: NetworkOptions) {
    this.#options = options;
  }

  path(from: string, to: string): Path {
    const name = `${from}>${to}`;
    const path = this.#paths.get(name) ?? { cuts: 0, delayMs: 0 };
    this.#paths.set(name, path);
    return path;
  }

  cut(path: Path): void {
    path.cuts += 1;
  }

  heal(path: Path): void {
    path.cuts -= 1;
    for (const wire of this.#wires.get(path) ?? []) wire.kick();
  }

  /** Unlike a socket's message, a datagram on a cut path is lost. */
  sendDatagram(from: string, to: string, text: string): void {
    const path = this.path(from, to);
    if (path.cuts === 0)
      this.#options.clock.after(this.#latency(path), () => this.datagramReceivers.get(to)?.(text));
  }

  listen(host: string, listener: Listener): void {
    this.#listeners.set(host, listener);
  }

  /** Drops a dead process's sockets. Its peers get a reset unless the host is dead too. */
  dropSockets(process: SimProcess, hostIsDead: boolean): void {
    for (const socket of this.#sockets) {
      if (socket.process !== process) continue;
      if (!hostIsDead) socket.reset();
      this.#sockets.delete(socket);
    }
  }

  /**
   * A cell's `Dial`. It is refused immediately if nothing is listening, and hangs on a cut path or a powered-off host.
   */
  dial(process: SimProcess, from: string, url: string, signal: AbortSignal): Promise<Socket> {
    const { hostname: to, pathname, searchParams } = new URL(url);
    const streamId = pathname.startsWith(cellStreamPath) ? pathname.slice(cellStreamPath.length) : undefined;
    const cellId = searchParams.get('cell') as CellId;
    return awaited<Socket>(process, signal, (done, failed) => {
      const refuse = (): void => failed(new SkepError('Unavailable', `nothing listens at ${to}`));
      const isOver = (): boolean => signal.aborted || !process.isAlive;
      this.#whenOpen(this.path(from, to), isOver, () => {
        if (this.dark.has(to)) return;
        const listener = this.#listeners.get(to);
        if (listener === undefined || !listener.process.isAlive) {
          return this.#whenOpen(this.path(to, from), isOver, refuse);
        }
        listener.process.deliver(() => {
          const [near, far] = this.#connect(process, from, listener.process, to, streamId === undefined);
          if (streamId === undefined) listener.accept(cellId, far);
          else listener.acceptStream(streamId, far, from);
          this.#whenOpen(
            this.path(to, from),
            () => false,
            () => {
              if (isOver()) near.close(1006, 'given up');
              else done(near);
            },
          );
        });
      });
    });
  }

  /** Calls `run` after the path's delay, once the path is open. Gives up if `isOver` becomes true first. */
  #whenOpen(path: Path, isOver: () => boolean, run: () => void): void {
    const attempt = (): void => {
      if (isOver()) return;
      if (path.cuts === 0) run();
      else this.#options.clock.after(retryConnectMs, attempt);
    };
    this.#options.clock.after(this.#latency(path), attempt);
  }

  #latency(path: Path): number {
    return intBetween(this.#options.rng, 1, 3) + Math.floor(this.#options.rng.next() * path.delayMs);
  }

  /** @param isLink true for a cell link, whose requests may be duplicated, and false for a stream */
  #connect(
    left: SimProcess,
    from: string,
    right: SimProcess,
    to: string,
    isLink: boolean,
  ): [SimSocket, SimSocket] {
    const { clock, rng, duplicates } = this.#options;
    const wire = (path: Path, receive: (frame: Frame) => void): Wire => {
      const made = new Wire({ clock, path, latency: () => this.#latency(path), receive });
      const all = this.#wires.get(path) ?? new Set<Wire>();
      this.#wires.set(path, all.add(made));
      return made;
    };
    const forget = (socket: SimSocket): void => void this.#sockets.delete(socket);
    const there: Wire = wire(this.path(from, to), (frame) => right.deliver(() => far.receive(frame)));
    const back: Wire = wire(this.path(to, from), (frame) => left.deliver(() => near.receive(frame)));
    const resend = (data: string): void => {
      if (isLink && rng.next() < duplicates)
        clock.after(intBetween(rng, 1, 4_000), () => near.sendAgain(data));
    };
    const seen = (data: string | Uint8Array): void => {
      const revision = /^\{"type":"assignments","revision":(\d+)/.exec(String(data))?.[1];
      left.seenRevision = Math.max(left.seenRevision, Number(revision ?? -1));
    };
    const near: SimSocket = new SimSocket({
      process: left,
      out: there,
      onEnd: forget,
      onSend: resend,
      onRead: seen,
    });
    const far: SimSocket = new SimSocket({ process: right, out: back, onEnd: forget });
    this.#sockets.add(near).add(far);
    return [near, far];
  }
}
