/** Receives pushed images, copies images from other cells and serves this cell's images to them. */

import type { StreamRequest } from '../../api/cells/cell-protocol.ts';
import { cellImagePath } from '../../api/images/image-copies.ts';
import { type Clock, withDeadline } from '../../base/clock.ts';
import { messageOf, SkepError } from '../../base/core/errors.ts';
import { ImageWire, offered, sendImage, type WireMessage } from '../../base/image-wire.ts';
import type { Log } from '../../base/log.ts';
import type { Dial, Socket } from '../../base/socket.ts';
import { defaults } from '../../model/defaults.ts';
import type { ImageArchive } from '../../model/image-content.ts';
import { isExact } from '../../model/image-name.ts';
import type { CellOptions } from '../cell-parts.ts';
import { pullBegun } from '../core/pull-progress.ts';
import { causeOf, StartError } from '../core/start-error.ts';
import { isDefinite, type Links } from '../links/links.ts';
import { sendData } from '../links/send.ts';
import type { Runtime } from '../runtime.ts';
import type { ImageEngine, LayerSpool } from './ports.ts';
import { PulledImages } from './pulled-images.ts';
import { Arrival, isInterruption } from './receive.ts';

export interface ExchangeOptions {
  readonly cellId: string;
  readonly engine: ImageEngine;
  readonly spool: LayerSpool;
  readonly runtime: Pick<Runtime, 'heldImage'>;
  readonly pulled: PulledImages;
  readonly links: Pick<Links, 'status'>;
  readonly dial: Dial;
  readonly clock: Clock;
  readonly log: Log;
  readonly signal: AbortSignal;
}

type Ensuring = Parameters<Runtime['ensureImage']>[1];
type CopyRequest = Extract<StreamRequest, { kind: 'imageCopy' }>;

/** Enough retries to outlast an election or a server restart. */
const retriesMax = 20;
const retryMs = 1_000;
/** How long a partial transfer is kept for resuming: normally, and when the disk is full. */
export const resumeMs = 24 * 3_600_000;
const resumeWhenFullMs = 60_000;

/** Creates the cell's image source: registries only, or other cells too if `imageCopies` is set. */
export function imageSupply(options: CellOptions, links: Links): ImageSupply {
  const { imageCopies, config } = options;
  const pulled = new PulledImages({ ...options, links });
  return imageCopies
    ? new ImageExchange({ ...options, ...imageCopies, cellId: config.cellId, pulled, links })
    : pulled;
}

export type ImageSupply = ImageExchange | PulledImages;

export class ImageExchange {
  readonly #options: ExchangeOptions;
  /** Concurrent requests for the same image share one `save`. */
  readonly #saved = new Map<string, { readonly archive: Promise<ImageArchive>; users: number }>();

  constructor(options: ExchangeOptions) {
    this.#options = options;
  }

  /** Copies a pushed image from another cell. Pulls other images from their registry, falling back to a cell. */
  async ensureImage(image: string, how: Ensuring): Promise<string | undefined> {
    const { runtime, pulled } = this.#options;
    const held = await runtime.heldImage(image, how);
    if (held !== undefined && isExact(image)) return undefined;
    const isCopy = held?.isCopy === true;
    if (held !== undefined && !isCopy && how.pull !== 'always') return await pulled.ensureImage(image, how);
    // The original of a copy may have been rebuilt since.
    const pushed = await this.#copy(
      image,
      { ifBuilt: isCopy },
      how,
      held === undefined ? retriesMax : 0,
    ).catch((error: unknown) => {
      how.signal.throwIfAborted();
      if (held === undefined) throw notCopied(image, error);
      return held.id;
    });
    if (pushed !== undefined) return pushed;
    try {
      return await pulled.ensureImage(image, how);
    } catch (error) {
      if (how.signal.aborted || causeOf(error).code === 'disk-full') throw error;
      const wanted = { pullFailed: mayCopyAfter(image, error), ifBuilt: true };
      const copied = await this.#copy(image, wanted, how).catch((refusal: unknown) => {
        this.#options.log.warn('image.not_copied', { image, reason: messageOf(refusal) });
        return undefined;
      });
      // Report the registry's error, since that is what the operator has to fix.
      if (copied === undefined) throw error;
      return copied;
    }
  }

  async makeRoom(): Promise<boolean> {
    await this.#options.spool.sweep(resumeWhenFullMs);
    return await this.#options.pulled.makeRoom();
  }

  readonly tidy: PulledImages['tidy'] = () => this.#options.pulled.tidy();
  readonly prune: PulledImages['prune'] = (ids) => this.#options.pulled.prune(ids);

  async serve(socket: Socket, { action, images }: CopyRequest, signal: AbortSignal): Promise<void> {
    const { engine, pulled, clock } = this.#options;
    if (action === 'list') {
      // Filter before and after the engine call, because a deletion may start or finish during it.
      const { store, copies } = await engine.copies(
        images.filter((image) => !pulled.isLeaving(image)),
        signal,
      );
      return await sendData(socket, {
        store,
        copies: copies.filter(({ image }) => !pulled.isLeaving(image)),
      });
    }
    const [image = ''] = images;
    const wire = new ImageWire(socket, 'the server', clock, signal);
    await wire.use(async () => {
      if (action === 'send') await this.#send(wire, image);
      else await this.#receive(wire, image, await wire.receive(['offer']));
    });
  }

  /**
   * Tries each server in turn. Returns the engine's image ID, or undefined if the image must come from its registry.
   */
  async #copy(
    image: string,
    { pullFailed = false, ifBuilt }: { readonly pullFailed?: boolean; readonly ifBuilt: boolean },
    how: Ensuring,
    retries = retriesMax,
  ): Promise<string | undefined> {
    const { links, clock, cellId } = this.#options;
    const query = new URLSearchParams({
      cell: cellId,
      image,
      pullFailed: String(pullFailed),
      ifBuilt: String(ifBuilt),
    }).toString();
    for (let tried = 0; ; tried++) {
      try {
        const live = links.status.filter((link) => link.live);
        const address = live[tried % live.length]?.address;
        if (address === undefined) throw new SkepError('Unavailable', 'no server is reachable');
        return await this.#copyThrough(address, `${query}&tried=${tried}`, image, how);
      } catch (error) {
        if (tried >= retries || isDefinite(error) || error instanceof StartError) throw error;
        await clock.sleep(retryMs, how.signal);
      }
    }
  }

  async #copyThrough(
    address: string,
    query: string,
    image: string,
    { signal, onProgress }: Ensuring,
  ): Promise<string | undefined> {
    const { dial, clock } = this.#options;
    const late = () => new SkepError('Unavailable', `server ${address} did not respond`);
    const socket = await withDeadline(clock, defaults.cellRequestDeadlineMs, signal, late, (inner) =>
      dial(`ws://${address}${cellImagePath}?${query}`, { signal: inner }),
    );
    const wire = new ImageWire(socket, `server ${address}`, clock, signal);
    return await wire.use(async () => {
      if (!(await wire.receive(['search'], defaults.apiDeadlineMs)).isOn) return undefined;
      onProgress?.(pullBegun);
      const offer = await wire.receive(['offer', 'done']);
      return offer.kind === 'done' ? undefined : await this.#receive(wire, image, offer, onProgress);
    });
  }

  async #receive(
    wire: ImageWire,
    image: string,
    offer: WireMessage<'offer'>,
    onProgress?: Ensuring['onProgress'],
  ): Promise<string> {
    const { engine, spool, pulled, log } = this.#options;
    const content = offered(offer);
    const names =
      offer.isPushed && !isExact(image)
        ? { copyOf: `${image}@${content.id}`, tag: image }
        : { copyOf: image };
    let id = await engine.name(content, names, wire.signal);
    const wasHere = id !== undefined;
    if (id === undefined) {
      await spool.sweep(resumeMs);
      const arrival = new Arrival({ engine, spool, log, wire, content, names, onProgress });
      try {
        id = await pulled.withRoom(() => arrival.receive(), wire.signal);
      } catch (error) {
        await arrival.close(wire.signal.aborted || isInterruption(error));
        throw error;
      }
      await arrival.close(false);
    }
    pulled.remember(id, names.copyOf, { wasHere, isPushed: offer.isPushed === true });
    log.info('image.received', { image, id });
    await wire.send({ kind: 'done' });
    return id;
  }

  async #send(wire: ImageWire, image: string): Promise<void> {
    const { engine, signal } = this.#options;
    const saved = this.#saved.get(image) ?? { archive: engine.save(image, signal), users: 0 };
    this.#saved.set(image, saved);
    saved.users += 1;
    try {
      const archive = await saved.archive;
      const { images } = archive;
      const content = images.find(({ platform }) => platform === `linux/${process.arch}`) ?? images[0];
      if (content !== undefined) await sendImage(wire, content, archive);
    } finally {
      saved.users -= 1;
      if (saved.users === 0) {
        this.#saved.delete(image);
        await (await saved.archive).close();
      }
    }
  }
}

/** A tag missing from the registry may be a typo, so it must not resolve to another cell's copy. */
const mayCopyAfter = (image: string, error: unknown): boolean =>
  isExact(image) || causeOf(error).code === 'image-unreachable';

function notCopied(image: string, error: unknown): StartError {
  if (error instanceof StartError) return error;
  const isLost = error instanceof SkepError && error.code === 'ResourceNotFound';
  const [tag] = image.split('@');
  const said = `cannot fetch image ${tag}: ${messageOf(error)}${isLost ? `; push it again: skep image push ${tag}` : ''}`;
  return new StartError(isLost ? 'ResourceNotFound' : 'Unavailable', said, { code: 'refused', said });
}
