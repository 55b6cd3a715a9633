/**
 * Remembers which images Skep has brought to this host, and removes old ones when the disk fills. core/old-images.ts
 * decides which.
 */

import type { Clock } from '../../base/clock.ts';
import { messageOf, SkepError } from '../../base/core/errors.ts';
import type { Log } from '../../base/log.ts';
import { fullImageName } from '../../model/image-name.ts';
import { causeOf } from '../core/start-error.ts';
import type { StoredImage } from '../core/stored-image.ts';
import type { Links } from '../links/links.ts';
import type { Runtime } from '../runtime.ts';
import { imagesToRemove, isJustPushed, type PulledImage, unusedImages } from './core/old-images.ts';

/** The disk is full, so other things must go soon if no server answers. */
const answerDeadlineMs = 5_000;

/** Keeps the list while the agent is away. */
export interface ImageMemory {
  /** Never throws. A list that cannot be read is empty: then all images stay. */
  read(): readonly PulledImage[];
  write(images: readonly PulledImage[]): void;
}

export interface PulledImagesOptions {
  readonly runtime: Pick<Runtime, 'ensureImage' | 'images' | 'removeImage'>;
  readonly imageMemory?: ImageMemory | undefined;
  /** To ask which images the cluster needs. */
  readonly links: Pick<Links, 'request'>;
  readonly clock: Pick<Clock, 'now'>;
  readonly log: Log;
  readonly signal: AbortSignal;
}

export class PulledImages implements Pick<Runtime, 'ensureImage'> {
  readonly #options: PulledImagesOptions;
  #pulled: readonly PulledImage[];
  #making: Promise<boolean> | undefined;
  /** The full names of the images that may go now. */
  #leaving: ReadonlySet<string> = new Set();

  constructor(options: PulledImagesOptions) {
    this.#options = options;
    this.#pulled = options.imageMemory?.read() ?? [];
  }

  /** As the engine does it. If the disk has no room for the image, old ones go first. */
  async ensureImage(image: string, options: Parameters<Runtime['ensureImage']>[1]) {
    const id = await this.withRoom(() => this.#options.runtime.ensureImage(image, options), options.signal);
    if (id !== undefined) this.remember(id, image);
    return id;
  }

  /** Whether this cell may be about to remove an image. Then other cells must not count on its copy. */
  isLeaving(image: string): boolean {
    return this.#leaving.has(fullImageName(image));
  }

  /** Tries again for as long as the disk is full and old images can go. */
  async withRoom<T>(work: () => Promise<T>, signal: AbortSignal): Promise<T> {
    for (;;) {
      try {
        return await work();
      } catch (error) {
        const isFull = !signal.aborted && causeOf(error).code === 'disk-full';
        if (!isFull || !(await this.makeRoom())) throw error;
      }
    }
  }

  /** Removes some old images, and resolves with whether there were any. Never throws. */
  makeRoom(): Promise<boolean> {
    this.#making ??= this.#removeSome().finally(() => {
      this.#making = undefined;
      this.#leaving = new Set();
    });
    return this.#making;
  }

  /** The same, but only images that not even a rollback needs. */
  tidy(): Promise<boolean> {
    const isOld = (image: PulledImage) => !isJustPushed(image, this.#options.clock.now());
    return this.#try(async () => await this.#remove(imagesToRemove(await this.#unnamed(isOld), new Set())));
  }

  /** Lists the images that nothing names. With `ids` it removes those among them, and lists what is gone. */
  async prune(ids?: readonly string[]): Promise<readonly StoredImage[]> {
    const unnamed = await this.#unnamed(({ id }) => ids?.includes(id) ?? true);
    if (ids === undefined) return unnamed;
    const removed = await this.#remove(unnamed.map(({ id }) => id));
    return unnamed.filter(({ id }) => removed.includes(id));
  }

  #removeSome(): Promise<boolean> {
    return this.#try(async () => {
      const unused = await this.#unused(() => true);
      this.#leaving = new Set(unused.flatMap(({ names }) => names.map(fullImageName)));
      const { needed, named } = await this.#askAbout(unused);
      const removed = await this.#remove(imagesToRemove(unused, named));
      // Those of older definitions go only when no other image does.
      return removed.length > 0 ? removed : await this.#remove(imagesToRemove(unused, needed));
    });
  }

  async #try(remove: () => Promise<readonly string[]>): Promise<boolean> {
    const { log, signal } = this.#options;
    try {
      return (await remove()).length > 0;
    } catch (error) {
      if (!signal.aborted) log.warn('image.no_room_made', { reason: messageOf(error) });
      return false;
    }
  }

  async #unused(mayGo: (image: PulledImage) => boolean): Promise<readonly StoredImage[]> {
    const { runtime, signal } = this.#options;
    const before = new Set(this.#pulled);
    if (before.size === 0) return [];
    const stored = await runtime.images({ signal });
    const isHere = new Set(stored.map(({ id }) => id));
    // What has arrived meanwhile may not be in that list.
    this.#keep((image) => isHere.has(image.id) || !before.has(image));
    return unusedImages(this.#pulled.filter(mayGo), stored);
  }

  async #unnamed(mayGo: (image: PulledImage) => boolean): Promise<readonly StoredImage[]> {
    const unused = await this.#unused(mayGo);
    const { named } = await this.#askAbout(unused);
    return unused.filter(({ names }) => !names.some((name) => named.has(name)));
  }

  /** `named` also has the names that only a rollback needs. Throws when no server can tell. */
  async #askAbout(unused: readonly StoredImage[]): Promise<Record<'needed' | 'named', ReadonlySet<string>>> {
    const { links, signal } = this.#options;
    if (unused.length === 0) return { needed: new Set(), named: new Set() };
    const asked = { instances: [], tasks: [], images: unused.flatMap(({ names }) => names) };
    const { images, olderImages = [] } = await links.request('confirm', asked, {
      signal,
      deadlineMs: answerDeadlineMs,
    });
    if (images === undefined)
      throw new SkepError(
        'Unavailable',
        'cannot determine which images are in use: the server that this host is connected to is disconnected from the cluster, or the cluster state was restored in the last 24 hours',
      );
    return { needed: new Set(images), named: new Set([...images, ...olderImages]) };
  }

  /** Returns those that are gone. */
  async #remove(ids: readonly string[]): Promise<string[]> {
    const { runtime, log, signal } = this.#options;
    const removed: string[] = [];
    for (const id of ids) {
      if (!(await runtime.removeImage(id, { signal }))) continue;
      removed.push(id);
      log.info('image.removed', { image: this.#pulled.find((one) => one.id === id)?.names.join(), id });
    }
    this.#keep(({ id }) => !removed.includes(id));
    return removed;
  }

  /** @param wasHere the image only got another name. If somebody else brought it, it stays theirs */
  remember(id: string, image: string, { wasHere = false, isPushed = false } = {}): void {
    const before = this.#pulled.find((one) => one.id === id);
    if (wasHere && before === undefined) return;
    const names = [...new Set([...(before?.names ?? []), image])];
    const others = this.#pulled.filter((one) => one !== before);
    this.#write([...others, { id, names, at: this.#options.clock.now(), ...(isPushed && { isPushed }) }]);
  }

  #keep(isKept: (image: PulledImage) => boolean): void {
    const kept = this.#pulled.filter(isKept);
    if (kept.length < this.#pulled.length) this.#write(kept);
  }

  /** On a full disk the file may stay old. It then names images that are gone, which does no harm. */
  #write(pulled: readonly PulledImage[]): void {
    this.#pulled = pulled;
    try {
      this.#options.imageMemory?.write(pulled);
    } catch (error) {
      this.#options.log.warn('image.not_remembered', { reason: messageOf(error) });
    }
  }
}
