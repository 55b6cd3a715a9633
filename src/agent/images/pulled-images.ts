/**
 * Tracks the images Skep has fetched to this host and removes old ones when the disk fills up. core/old-images.ts
 * selects them.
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

/** Short, because the disk is full and other cleanup must start soon if no server responds. */
const answerDeadlineMs = 5_000;

/** Persists the image list across agent restarts. */
export interface ImageMemory {
  /** Never throws. An unreadable list is treated as empty, so no images are removed. */
  read(): readonly PulledImage[];
  write(images: readonly PulledImage[]): void;
}

export interface PulledImagesOptions {
  readonly runtime: Pick<Runtime, 'ensureImage' | 'images' | 'removeImage'>;
  readonly imageMemory?: ImageMemory | undefined;
  /** Used to query which images the cluster needs. */
  readonly links: Pick<Links, 'request'>;
  readonly clock: Pick<Clock, 'now'>;
  readonly log: Log;
  readonly signal: AbortSignal;
}

export class PulledImages implements Pick<Runtime, 'ensureImage'> {
  readonly #options: PulledImagesOptions;
  #pulled: readonly PulledImage[];
  #making: Promise<boolean> | undefined;
  /** Full names of the images currently being considered for removal. */
  #leaving: ReadonlySet<string> = new Set();

  constructor(options: PulledImagesOptions) {
    this.#options = options;
    this.#pulled = options.imageMemory?.read() ?? [];
  }

  /** Like `Runtime.ensureImage`, but removes old images if the disk is full. */
  async ensureImage(image: string, options: Parameters<Runtime['ensureImage']>[1]) {
    const id = await this.withRoom(() => this.#options.runtime.ensureImage(image, options), options.signal);
    if (id !== undefined) this.remember(id, image);
    return id;
  }

  /** Whether this cell may be about to remove an image. Then other cells must not count on its copy. */
  isLeaving(image: string): boolean {
    return this.#leaving.has(fullImageName(image));
  }

  /** Retries `work` after a disk-full error for as long as there are old images to remove. */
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

  /** Like `makeRoom`, but keeps images that a rollback needs. */
  tidy(): Promise<boolean> {
    const isOld = (image: PulledImage) => !isJustPushed(image, this.#options.clock.now());
    return this.#try(async () => await this.#remove(imagesToRemove(await this.#unnamed(isOld), new Set())));
  }

  /** Lists unreferenced images. With `ids`, removes the matching ones and returns those that were removed. */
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
      // Remove images of older definitions only as a last resort.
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
    // Images that arrived during the call may be missing from the engine's list.
    this.#keep((image) => isHere.has(image.id) || !before.has(image));
    return unusedImages(this.#pulled.filter(mayGo), stored);
  }

  async #unnamed(mayGo: (image: PulledImage) => boolean): Promise<readonly StoredImage[]> {
    const unused = await this.#unused(mayGo);
    const { named } = await this.#askAbout(unused);
    return unused.filter(({ names }) => !names.some((name) => named.has(name)));
  }

  /** Queries which images are in use. `named` includes those needed only for a rollback. Throws if no server knows. */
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

  /** Returns the IDs of the removed images. */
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

  /** @param wasHere the image already existed and was only tagged. It stays untracked unless Skep fetched it */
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

  /** On a full disk the write may fail. The stale file then lists removed images, which is harmless. */
  #write(pulled: readonly PulledImage[]): void {
    this.#pulled = pulled;
    try {
      this.#options.imageMemory?.write(pulled);
    } catch (error) {
      this.#options.log.warn('image.not_remembered', { reason: messageOf(error) });
    }
  }
}
