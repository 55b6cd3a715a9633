/**
 * Finds lines that drop large packets without a word: pings and handshakes pass there, and transfers hang. Each agent
 * sends datagrams through the tunnel, and the agent at the other end sends them back.
 */
import { createSocket, type Socket } from 'node:dgram';
import { type Clock, pause } from '../../base/clock.ts';
import { meshMtu } from '../../model/mesh.ts';

/** The kernel answers TCP at the same number: see `alivePort`. */
const echoPort = 7454;
const headerBytes = 28;
const [question, answer] = [0x3f, 0x21];
/** WireGuard pads to 16 bytes. Every line carries the last size. */
const ladder = [...Array.from({ length: 12 }, (_, step) => meshMtu - 16 * step), 1_000, 800, 576];
const rounds = 8;
const roundMs = 400;
const [againMs, soonMs] = [60_000, 10_000];

interface Peer {
  /** The relay, or '' for the direct path. */
  readonly way: string;
  bytes: number | undefined;
  dueAt: number;
  /** The sizes that have come back in this measurement. */
  echoes: number[];
}

export interface PacketSizeOptions {
  /** Of this host in the mesh. */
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

  /** The last result. Begins a measurement when one is due. Undefined: none has ended, or the peer's agent is down. */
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

  /** The address may come after the agent. Then the next measurement binds again. */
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

/** A line that loses packets of all sizes is not narrow. So a smaller size counts only if it has nearly always passed. */
export function largestOf(echoes: readonly number[]): number | undefined {
  if (echoes.includes(meshMtu)) return meshMtu;
  const largest = Math.max(...echoes);
  return echoes.filter((bytes) => bytes === largest).length >= rounds - 2 ? largest : undefined;
}
