/**
 * Copies a job's volumes from their home to another cell. Data is relayed through this server unless the cells can
 * connect directly.
 */

import type { ReceiveAsk, SendAsk } from '../../api/volumes/copy-asks.ts';
import { free } from '../../base/buffers.ts';
import { type CopyMessage, type CopyMessageOf, CopyWire, oneOf } from '../../base/copy-wire.ts';
import { messageOf, SkepError } from '../../base/core/errors.ts';
import { randomName } from '../../base/core/rng.ts';
import type { CellId } from '../../model/ids.ts';
import type { DataSet, Volume } from '../../model/volume.ts';
import type { Spare } from '../../model/volume-standby.ts';
import { standbyCopyOf } from '../../rules/standby.ts';
import type { RunningJob } from './running-job.ts';

/** A failure attributed to one of the two cells. */
export class CellFault extends SkepError {
  readonly cellId: CellId;

  constructor(cellId: CellId, cause: unknown) {
    const known = cause instanceof SkepError ? cause : undefined;
    super(known?.code ?? 'Unavailable', `host ${cellId}: ${messageOf(cause)}`, { hint: known?.hint, cause });
    this.cellId = cellId;
  }
}

export interface Route {
  readonly from: CellId;
  readonly to: CellId;
  readonly maySnapshot: boolean;
  /** Set for a standby sync, where no service is waiting for the comparison. */
  readonly isStandby?: boolean;
  /** Images that the receiver fetches first. */
  readonly images: readonly string[];
  /** Receives each volume as a set of another volume, which starts empty. */
  readonly into?: readonly Pick<
    ReceiveAsk['sets'][number],
    'id' | 'volumeId' | 'domain' | 'name' | 'epoch'
  >[];
  /** Replaces the job's signal, to end the transfer earlier. */
  readonly signal?: AbortSignal;
}

export interface Arrival {
  /** 0 if no container was running, or nothing had changed. */
  readonly pausedMs: number;
  readonly isUnchanged: boolean;
  /** The receiver's complete set for a volume. */
  setOf(volume: Volume): Omit<DataSet, 'kind'>;
  /** How many of the files sampled from the previous standby copy are gone. */
  missingSamplesOf(volume: Volume): number;
}

/** The pause reached its limit, or the home declined to pause because it expected to exceed the limit. */
export interface LatePause {
  readonly lateMs: number | undefined;
  readonly expectedMs?: number | undefined;
}

type Job = Pick<RunningJob, 'context' | 'signal' | 'volumes' | 'save' | 'progress'>;

const setIdLength = 16;
/** A returning cell is online as soon as it reaches any server. It may connect to this server a few seconds later. */
const linkWaitMs = 10_000;
const linkRetryMs = 250;

/**
 * Opens a transfer, runs `work` and closes the transfer. New sets are recorded as spares up front, so none is ever
 * orphaned on disk.
 */
export async function withTransfer<T>(
  job: Job,
  route: Route,
  work: (transfer: Transfer) => Promise<T>,
): Promise<T> {
  const transfer = new Transfer(job, route);
  const close = (): void => transfer.close();
  const { signal = job.signal } = route;
  signal.addEventListener('abort', close, { once: true });
  try {
    await transfer.open();
    return await work(transfer);
  } finally {
    signal.removeEventListener('abort', close);
    close();
  }
}

/** Describes a new set to the receiver, including the data it can start from: its spares, or else its newest set. */
function describeNewSet(volume: Volume, id: string, to: CellId, bytes: number): ReceiveAsk['sets'][number] {
  const { id: volumeId, domain, name, epoch } = volume;
  const spares = (volume.spares ?? []).filter(({ cellId }) => cellId === to).map((spare) => spare.id);
  const seed = volume.sets.filter(({ cellId }) => cellId === to).sort((a, b) => b.at - a.at)[0]?.id;
  return {
    id,
    volumeId,
    domain,
    name,
    epoch,
    bytes,
    spares,
    seed,
    sample: standbyCopyOf(volume)?.fingerprint?.sample,
  };
}

/** The time up to which a set or spare has every change to the active copy, or 0 if unknown. */
function completeUntil({ sets, spares = [], data }: Volume, setId: string | undefined): number {
  const { baseline } = [...sets, ...spares].find(({ id }) => id === setId) ?? {};
  return baseline?.data === data ? baseline.at : 0;
}

export class Transfer {
  readonly #job: Job;
  readonly #route: Route;
  /** The volumes as of the start of the transfer, each with the ID of its new set. */
  readonly #sets: readonly { readonly volume: Volume; readonly id: string }[];
  readonly #wires = new Map<CellId, CopyWire>();
  /** Resolves when the receiver is done, and rejects when it fails. */
  #received: Promise<CopyMessageOf<'done'>['sets']> = Promise.resolve([]);
  #text = '';
  #way = '';
  #passes = 0;
  #bytes = 0;

  constructor(job: Job, route: Route) {
    this.#job = job;
    this.#route = route;
    this.#sets = job.volumes.map((volume) => ({ volume, id: randomName(job.context.rng, setIdLength) }));
  }

  /** Connects both cells, has the receiver prepare its sets, and tells the sender where to begin. */
  async open(): Promise<void> {
    const { from, to, maySnapshot, isStandby, images } = this.#route;
    const volumes = this.#sets.map(({ volume: { id, data, epoch } }) => ({ id, data, epoch }));
    await this.#ask(from, {
      action: 'send',
      volumes,
      maySnapshot,
      maySkipPause: isStandby,
      isHomeChecked: true,
    });
    const { bytes } = await this.#with(from, (wire) => wire.receive('offer'));

    await this.#changeSpares((spares, id) => [...spares, { id, cellId: to }]);
    this.#job.progress(`preparing ${to}`);
    const sets = this.#sets.map(({ volume, id }, place) => {
      const [other, size] = [this.#route.into?.[place], bytes[place] ?? 0];
      return other ? { ...other, bytes: size, spares: [] } : describeNewSet(volume, id, to, size);
    });
    const address = this.#job.context.replica.state.cells.get(to)?.value.address;
    await this.#ask(to, { action: 'receive', sets, images: [...images], isStandby, listenAt: address });
    const ready = await this.#with(to, (wire) => wire.receive('ready'));

    // The receiver has created the new sets, so drop its earlier spares.
    await this.#changeSpares((spares, id) =>
      spares.filter((spare) => spare.cellId !== to || spare.id === id),
    );

    const targets = this.#sets.map(({ volume }, place) => {
      const { origin, hasLinks = true } = ready.sets[place] ?? {};
      return { since: completeUntil(volume, origin), hasLinks };
    });
    const direct = ready.direct && address ? { ...ready.direct, address } : undefined;
    await this.#with(from, (wire) => wire.send({ kind: 'targets', sets: targets, direct }));

    this.#received = this.#relayBack();
    this.#received.catch(() => undefined);
  }

  /** Copies while the containers run, until the passes stop shrinking. */
  async live(): Promise<void> {
    await this.#order({ kind: 'live' }, ['passed']);
  }

  /**
   * Copies the remaining changes and waits until they are on the receiver's disk.
   * @param pauseLimitMs omit if the containers have stopped
   */
  async last(pauseLimitMs?: number): Promise<Arrival | LatePause> {
    const { to } = this.#route;
    const { clock } = this.#job.context;
    const orderedAt = clock.now();
    this.#text = 'copying the final changes';
    const sent = await this.#order({ kind: 'last', pauseLimitMs }, ['sent', 'late']);
    if (sent.kind === 'late') return { lateMs: sent.pausedMs, expectedMs: sent.expectedMs };

    // If the home's clock is wrong, the copy is only known to include the writes from before the request.
    const at = orderedAt <= sent.at && sent.at <= clock.now() ? sent.at : orderedAt;

    const proofs = sent.sets.flatMap(({ proof }) => proof ?? []);
    await this.#toReceiver({
      kind: 'complete',
      ...(proofs.length > 0 && { proofs }),
      fingerprints: sent.sets.map(({ fingerprint }) => fingerprint),
      samples: sent.sets.map(({ samples = [] }) => samples),
    });
    const received = await this.#received;

    return {
      pausedMs: Math.round(sent.pausedMs),
      isUnchanged: sent.isUnchanged === true,
      missingSamplesOf: (volume) => received?.[this.#placeOf(volume)]?.missingSamples ?? 0,
      setOf: (volume) => {
        const place = this.#placeOf(volume);
        const { bytes, since = 0 } = sent.sets[place] ?? {};
        const baseline = { data: volume.data, at: since };
        const id = this.#sets[place]?.id ?? '';
        const fingerprint = received?.[place]?.fingerprint;
        return { id, cellId: to, epoch: volume.epoch, at, bytes, baseline, fingerprint };
      },
    };
  }

  close(): void {
    for (const wire of this.#wires.values()) wire.close();
  }

  /**
   * Finds the volume among the sets. Throws when its epoch or its home has changed, because that copy must not be
   * used.
   */
  #placeOf({ id, epoch, home }: Volume): number {
    const place = this.#sets.findIndex(({ volume }) => volume.id === id && volume.epoch === epoch);
    if (place >= 0 && home === this.#route.from) return place;
    throw new SkepError('ResourceConflict', "the volume's active copy changed during the transfer");
  }

  #changeSpares(change: (spares: readonly Spare[], id: string) => Spare[]): Promise<void> {
    return this.#job.save((volume) => {
      const id = this.#sets[this.#placeOf(volume)]?.id ?? '';
      return { ...volume, spares: change(volume.spares ?? [], id) };
    });
  }

  async #ask(cellId: CellId, ask: SendAsk | ReceiveAsk): Promise<void> {
    const { context } = this.#job;
    const { signal = this.#job.signal } = this.#route;
    const { dispatcher, clock, replica } = context;
    for (const giveUpAt = clock.monotonic() + linkWaitMs; ; await clock.sleep(linkRetryMs, signal)) {
      try {
        const socket = await dispatcher.openStream(cellId, { kind: 'volume', ask }, { signal });
        this.#wires.set(cellId, new CopyWire(socket, clock));
        return signal.throwIfAborted();
      } catch (error) {
        const mayPass = error instanceof SkepError && error.code === 'Unavailable';
        if (!mayPass || !replica.state.cells.has(cellId) || clock.monotonic() >= giveUpAt) throw error;
      }
    }
  }

  async #with<T>(cellId: CellId, work: (wire: CopyWire) => Promise<T>): Promise<T> {
    try {
      return await work(this.#wires.get(cellId) as CopyWire);
    } catch (error) {
      throw new CellFault(cellId, error);
    }
  }

  /** If sending fails, prefers the error that the receiver reported before disconnecting. */
  #toReceiver(message: CopyMessage | Uint8Array): Promise<void> {
    return this.#with(this.#route.to, (wire) => wire.send(message)).catch(async (error: unknown) => {
      await this.#received;
      throw error;
    });
  }

  /**
   * Sends a command to the sender and relays its data to the receiver until it responds. Only the server can send
   * `complete`.
   */
  async #order<K extends CopyMessage['kind']>(
    order: CopyMessage,
    answers: readonly K[],
  ): Promise<CopyMessageOf<K>> {
    const { from } = this.#route;
    const relay = async (): Promise<CopyMessageOf<K>> => {
      await this.#with(from, (wire) => wire.send(order));
      for (;;) {
        const message = await this.#with(from, (wire) => wire.next());
        if (message instanceof Uint8Array) {
          this.#bytes += message.length;
          this.#way = ', via the leader';
          await this.#toReceiver(message);
          free(message);
        } else if (message.kind === 'went') this.#bytes += message.bytes;
        else if (message.kind === 'pass')
          this.#text = `copying data while the volume is in use, pass ${++this.#passes}`;
        else if (['run', 'end', 'flush'].includes(message.kind)) await this.#toReceiver(message);
        else return oneOf(message, answers);
        this.#job.progress(this.#text + this.#way, this.#bytes);
      }
    };
    const early = async (): Promise<never> => {
      await this.#received;
      throw new CellFault(this.#route.to, 'the transfer ended unexpectedly');
    };
    return await Promise.race([relay(), early()]);
  }

  async #relayBack(): Promise<CopyMessageOf<'done'>['sets']> {
    const { from, to } = this.#route;
    for (;;) {
      const message = await this.#with(to, async (wire) => {
        const next = await wire.next();
        return next instanceof Uint8Array ? next : oneOf(next, ['end', 'flushed', 'done']);
      });
      if (!(message instanceof Uint8Array) && message.kind === 'done') return message.sets;
      // Ignore send errors: the code reading from the sender reports why it disconnected.
      await this.#with(from, (wire) => wire.send(message)).catch(() => undefined);
    }
  }
}
