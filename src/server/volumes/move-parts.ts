/** Runs the parts of a move side by side, so that the services stop only once. */

import { switchData, type Volume } from '../../model/volume.ts';
import { imagesForMove } from '../../store/core/needed-images.ts';
import { planSwitchover } from '../failover/mirror/switchover.ts';
import { type Delivery, type MovePart, type PartialMove, partialMove, sourceOf } from './move-part.ts';
import type { RunningJob } from './running-job.ts';
import { type Arrival, Transfer } from './transfer.ts';

type Move = RunningJob<'move'>;
type Volumes = readonly [Volume, ...Volume[]];
type Part = MovePart & { readonly volumes: Volumes };

/** Hosts close an idle transfer, so a part that is waiting for the others keeps syncing. */
const keepAliveMs = 60_000;

export class MoveParts {
  readonly #move: Move;
  readonly #copies: Part[] = [];
  readonly #switchovers: Part[] = [];
  /** Only the first busy part reports progress, since each new text is a write to the store. */
  readonly #busy = new Set<Volumes>();

  constructor(move: Move) {
    this.#move = move;
  }

  get switchovers(): number {
    return this.#switchovers.length;
  }

  async plan(): Promise<void> {
    const copied: Volume[] = [];
    for (const volume of this.#move.volumes) {
      const volumes = [volume] as const;
      const switchover = await planSwitchover(this.#viewOf(volumes));
      if (switchover === undefined) copied.push(volume);
      else this.#switchovers.push({ ...switchover, volumes });
    }

    for (const group of Map.groupBy(copied, (volume) => sourceOf(this.#move, volume)).values()) {
      const volumes = group as [Volume, ...Volume[]];
      this.#copies.push({ ...copyPart(this.#viewOf(volumes)), volumes });
    }
  }

  async catchUp(): Promise<void> {
    const { clock } = this.#move.context;
    const parts = [...this.#copies, ...this.#switchovers];
    const waitOver = new AbortController();
    let behind = parts.length;

    const keepUp = async (part: Part): Promise<void> => {
      await this.#run(part, part.catchUp);
      if (--behind === 0) return waitOver.abort();

      do {
        await clock.sleep(keepAliveMs, waitOver.signal).catch(() => undefined);
        const hasOtherFailed = waitOver.signal.aborted && behind > 0;
        if (!hasOtherFailed) await this.#run(part, part.catchUp);
      } while (!waitOver.signal.aborted);
    };
    await Promise.all(parts.map(keepUp)).finally(() => waitOver.abort());
  }

  /** Switchovers go last, because sealing a follower cannot be undone if a copy fails. */
  async deliver(): Promise<(volume: Volume) => Delivery> {
    const deliveries = new Map<string, Delivery>();
    const deliver = async (part: Part): Promise<void> => {
      const delivery = await this.#run(part, part.deliver);
      for (const { id } of part.volumes) deliveries.set(id, delivery);
    };

    await Promise.all(this.#copies.map(deliver));
    await Promise.all(this.#switchovers.map(deliver));
    return ({ id }) => deliveries.get(id) as Delivery;
  }

  close(): void {
    for (const part of this.#copies) part.close?.();
  }

  #viewOf(volumes: Volumes): PartialMove {
    return partialMove(this.#move, volumes, (text, bytes) => {
      const [first] = this.#busy;
      if (first === volumes) this.#move.progress(text, bytes);
    });
  }

  #run<T>({ volumes }: Part, step: () => Promise<T>): Promise<T> {
    this.#busy.add(volumes);
    return step().finally(() => this.#busy.delete(volumes));
  }
}

function copyPart(move: PartialMove): MovePart {
  const { from, to, signal } = move;
  const images = imagesForMove(move.context.replica.state, move.volumes);
  const transfer = new Transfer(move, { from, to, images, maySnapshot: false });
  const close = () => transfer.close();
  signal.addEventListener('abort', close, { once: true });
  let opened: Promise<void> | undefined;

  return {
    async catchUp() {
      opened ??= transfer.open();
      await opened;
      await transfer.live();
    },

    async deliver() {
      const arrival = (await transfer.last()) as Arrival;
      const activate = (volume: Volume): Volume => {
        const set = arrival.setOf(volume);
        const next = switchData(volume, set, set.at);
        const sets = next.sets.map((candidate) =>
          candidate.id === volume.data ? { ...candidate, bytes: set.bytes } : candidate,
        );
        return { ...next, sets, bytes: set.bytes };
      };
      return { activate, message: `moved from ${from} to ${to}` };
    },

    close() {
      signal.removeEventListener('abort', close);
      close();
      // Another part may have failed while this one was still connecting.
      opened?.then(close, close);
    },
  };
}
