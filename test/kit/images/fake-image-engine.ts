/** An in-memory implementation of an engine's `save` and `load`. */
import { tmpdir } from 'node:os';
import { Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { readArchive } from '../../../src/agent/docker/image-archive.ts';
import type { ImageEngine, ImageNames, LayerData } from '../../../src/agent/images/ports.ts';
import { SkepError } from '../../../src/base/core/errors.ts';
import type { ImageContent } from '../../../src/model/image-content.ts';
import { fullImageName, isExact } from '../../../src/model/image-name.ts';
import { digestOf, type MadeImage, oldLayout, tarOf } from './image-files.ts';

export class FakeImageEngine implements ImageEngine {
  readonly pack = () => Promise.reject(new Error('this engine writes no tar'));
  readonly unpack = () => Promise.reject(new Error('this engine reads no tar'));
  /** The engine's images, by full name. */
  readonly held = new Map<string, MadeImage>();
  /** The tags in `held` that name a copy from another host. */
  readonly copied = new Set<string>();
  /** Require all layers on load, as the containerd store does when the base image was pulled. */
  wantsAllLayers = false;
  store: string;

  constructor(store: string) {
    this.store = store;
  }

  find(image: string): MadeImage | undefined {
    return this.held.get(fullImageName(image)) ?? [...this.held.values()].find(({ id }) => id === image);
  }

  hold(image: MadeImage, { copyOf, tag = copyOf }: ImageNames): string {
    for (const name of [copyOf, tag]) this.held.set(fullImageName(name), image);
    return image.id;
  }

  #receive(image: MadeImage, names: ImageNames): string {
    if (names.tag === undefined && !isExact(names.copyOf)) this.copied.add(names.copyOf);
    return this.hold(image, names);
  }

  async copies(images: readonly string[]) {
    const copies = images.flatMap((image) => {
      const found = this.find(image);
      if (found === undefined) return [];
      const { id, layers } = found;
      return {
        image,
        id,
        layers: layers.map(digestOf),
        fingerprint: id.slice(7),
        isCopy: this.copied.has(image),
      };
    });
    return { store: this.store, copies };
  }

  async save(image: string) {
    const found = this.find(image);
    if (found === undefined) throw new SkepError('ResourceNotFound', `no image ${image}`);
    return await readArchive(Readable.from(await tarOf(oldLayout(found))), image, tmpdir());
  }

  async baseOf({ layers }: ImageContent) {
    const bases = [...this.held.values()].map((one) => {
      const own = one.layers.map(digestOf);
      return {
        image: one.id,
        layers: [...layers, { digest: '' }].findIndex(({ digest }, place) => digest !== own[place]),
      };
    });
    return bases.sort((a, b) => b.layers - a.layers).find((base) => base.layers > 0);
  }

  async name({ id }: ImageContent, names: ImageNames) {
    const found = this.find(id);
    return found && this.#receive(found, names);
  }

  async load(
    content: ImageContent,
    names: ImageNames,
    given: readonly LayerData[],
    _: AbortSignal,
    onTaken?: () => Promise<void>,
  ) {
    const base = this.wantsAllLayers ? undefined : await this.baseOf(content);
    const layers = (base && this.find(base.image)?.layers.slice(0, base.layers)) ?? [];
    for (const { digest } of content.layers.slice(layers.length)) {
      const layer = given.find((one) => one.digest === digest);
      if (layer === undefined)
        throw new SkepError('Internal', 'Some layer tarfiles are missing in the tarball');
      layers.push(await buffer(layer.read()));
    }
    await onTaken?.();
    return this.#receive({ id: content.id, config: Buffer.from(content.config), layers }, names);
  }
}
