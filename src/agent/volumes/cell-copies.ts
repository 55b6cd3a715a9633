/** Sends volumes to other cells and receives volumes from them. */
import type { ReceiveAsk, SendAsk } from '../../api/volumes/copy-asks.ts';
import { CopyWire } from '../../base/copy-wire.ts';
import { SkepError } from '../../base/core/errors.ts';
import type { Log } from '../../base/log.ts';
import type { DirectSockets, Socket } from '../../base/socket.ts';
import type { Copier } from './copier.ts';
import { receiveVolumes } from './copy-receiver.ts';
import { type Copying, sendVolumes } from './copy-sender.ts';
import { DirectLines } from './direct-line.ts';
import { inAll } from './nesting.ts';
import { Rereads } from './rereads.ts';

type Cell = Pick<Copying, 'volumes' | 'images' | 'clock' | 'rng' | 'signal'> & { readonly log: Log };

interface Tools {
  readonly copier?: Copier | undefined;
  readonly directSockets?: DirectSockets | undefined;
}

export class CellCopies {
  readonly #cell: Cell;
  readonly #tools: Tools;
  readonly #direct: DirectLines | undefined;
  readonly #rereads: Rereads;
  /** The incoming transfer for each volume. */
  readonly #arriving = new Map<
    string,
    { readonly stop: AbortController; readonly ended: Promise<unknown> }
  >();

  constructor(cell: Cell, tools: Tools) {
    this.#cell = cell;
    this.#tools = tools;
    this.#rereads = new Rereads(cell);
    this.#direct = tools.directSockets && new DirectLines(tools.directSockets, cell);
  }

  async serve(socket: Socket, ask: SendAsk | ReceiveAsk, signal: AbortSignal): Promise<void> {
    const { volumes, images, clock, rng } = this.#cell;
    const { copier } = this.#tools;
    const wire = new CopyWire(socket, clock);
    await wire.use(async () => {
      if (copier === undefined)
        throw new SkepError('InvalidConfig', 'this host does not support copying volumes');
      const tools = { copier, direct: this.#direct, rereads: this.#rereads };
      const copying = { volumes, images, clock, rng, ...tools, wire, signal };
      await (ask.action === 'send' ? sendVolumes(copying, ask) : this.#receive(copying, ask));
    });
  }

  /** Cancels any earlier transfer of the same volume first: its server has abandoned it or is no longer the leader. */
  async #receive(copying: Copying, ask: ReceiveAsk): Promise<void> {
    const stop = new AbortController();
    const signal = AbortSignal.any([copying.signal, stop.signal]);
    stop.signal.addEventListener('abort', () => copying.wire.close());

    const earlier = ask.sets.flatMap(({ volumeId }) => this.#arriving.get(volumeId) ?? []);
    for (const transfer of earlier)
      transfer.stop.abort(new SkepError('Cancelled', 'superseded by another copy operation on the volume'));
    const ids = ask.sets.flatMap(({ id, spares, seed }) => [
      id,
      ...spares,
      ...(seed === undefined ? [] : [seed]),
    ]);
    const ended = Promise.allSettled(earlier.map((transfer) => transfer.ended)).then(() =>
      inAll(
        ids,
        (id, work) => copying.volumes.using(id, work),
        () => receiveVolumes({ ...copying, signal }, ask),
      ),
    );
    for (const { volumeId } of ask.sets) this.#arriving.set(volumeId, { stop, ended });
    try {
      await ended;
    } finally {
      for (const [id, transfer] of this.#arriving) if (transfer.stop === stop) this.#arriving.delete(id);
    }
  }
}
