/**
 * Detects links that silently drop large packets, where pings and handshakes succeed but transfers hang. Each agent
 * sends datagrams through the tunnel, and the peer's agent echoes them.
 */
import { createSocket, type Socket } from 'node:dgram';
import { type Clock, pause } from '../../base/clock.ts';
import { meshMtu } from '../../model/mesh.ts';

/** A UDP port. TCP liveness probes use the same number; see `alivePort`. */
const echoPort = 7454;
const headerBytes = 28;
const [question, answer] = [0x3f, 0x21];
/** Sizes to try. WireGuard pads to 16 bytes, and every link supports the smallest size. */
const ladder = [...Array.from({ length: 12 }, (_, step) => meshMtu - 16 * step), 1_000, 800, 576];
const rounds = 8;
const roundMs = 400;
const [againMs, soonMs] = [60_000, 10_000];

interface Peer {
  /** The relay, or '' for the direct path. */
  readonly way: string;
  bytes: number | undefined;
  dueAt: number;
  /** The packet sizes that were echoed back during this measurement. */
  echoes: number[];
}

export interface PacketSizeOptions {
  /** This host's mesh address. */
  readonly address: string;
  readonly port?: number;
  readonly clock: Clock;
  readonly signal: AbortSignal;
}

export class PacketSizes {
  readonly #options: Required<PacketSizeOptions>;
  readonly #peers = new Map<string, Peer>();
  #socket: Socket | undefined;

  constructor(options: PacketSizeOptions) {
    this.#options = { port: echoPort, ...options };
    options.signal.addEventListener('abort', () => this.#close(), { once: true });
  }

  /**
   * Returns the last result, and starts a measurement if one is due. Undefined if none has finished or the peer's agent
   * is down.
   */
  of(address: string, way = ''): number | undefined {
    const known = this.#peers.get(address);
    const peer = known?.way === way ? known : { way, bytes: undefined, dueAt: 0, echoes: [] };
    this.#peers.set(address, peer);
    if (this.#options.clock.monotonic() >= peer.dueAt) void this.#measure(address, peer);
    return peer.bytes;
  }

  async #measure(address: string, peer: Peer): Promise<void> {
    const { clock, signal, port } = this.#options;
    Object.assign(peer, { dueAt: Infinity, echoes: [] });
    for (let round = 0; round < rounds && !peer.echoes.includes(meshMtu) && !signal.aborted; round++) {
      for (const bytes of round === 0 ? [meshMtu] : ladder)
        this.#open().send(Buffer.alloc(bytes - headerBytes, question), port, address, () => undefined);
      await pause(clock, roundMs, signal);
    }
    peer.bytes = largestOf(peer.echoes);
    peer.dueAt = clock.monotonic() + (peer.bytes === meshMtu ? againMs : soonMs);
  }

  /** If the address is not up yet, binding fails and is retried by the next measurement. */
  #open(): Socket {
    if (this.#socket !== undefined) return this.#socket;
    const { address, port } = this.#options;
    const socket = createSocket('udp4');
    this.#socket = socket;
    socket.on('error', () => this.#close());
    socket.on('message', (data, from) => {
      const peer = this.#peers.get(from.address);
      if (peer === undefined || from.port !== port) return;
      if (data[0] === question) socket.send(data.fill(answer), port, from.address, () => undefined);
      else if (peer.dueAt === Infinity && peer.echoes.length < 1_000)
        peer.echoes.push(data.length + headerBytes);
    });
    return socket.bind(port, address);
  }

  #close(): void {
    this.#socket?.close();
    this.#socket = undefined;
  }
}

/**
 * Reports a smaller size only if it nearly always got through, so general packet loss is not mistaken for a low MTU.
 */
export function largestOf(echoes: readonly number[]): number | undefined {
  if (echoes.includes(meshMtu)) return meshMtu;
  const largest = Math.max(...echoes);
  return echoes.filter((bytes) => bytes === largest).length >= rounds - 2 ? largest : undefined;
}
