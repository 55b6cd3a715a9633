/** The image store and registry of the in-memory engine (fake-runtime.ts). */
import type { StoredImage } from '../../../src/agent/core/stored-image.ts';
import type { Runtime } from '../../../src/agent/runtime.ts';
import type { HeldImage, RegistryImage } from '../../../src/api/images/image-shapes.ts';
import type { Clock } from '../../../src/base/clock.ts';
import { SkepError } from '../../../src/base/core/errors.ts';
import type { ImageScript } from '../cells/fake-container.ts';

const platform = { os: 'linux', arch: process.arch };

export class FakeImages {
  readonly pulls: string[] = [];
  readonly #present = new Set<string>();
  readonly #clock: Clock;
  readonly #script: (image: string) => ImageScript | undefined;

  constructor(clock: Clock, script: (image: string) => ImageScript | undefined) {
    this.#clock = clock;
    this.#script = script;
  }

  async ensure(image: string, { signal, onProgress }: Parameters<Runtime['ensureImage']>[1]) {
    if (this.#present.has(image)) return undefined;
    const script = this.#script(image);
    if (script === undefined) {
      throw new SkepError('ResourceNotFound', `pull access denied for ${image}: repository does not exist`);
    }
    this.pulls.push(image);
    onProgress?.({ layers: 2, layersDone: 1, bytes: 3_000_000, bytesTotal: 9_000_000 });
    if (script.pullMs !== undefined) await this.#clock.sleep(script.pullMs, signal);
    if (script.pullError !== undefined) throw script.pullError;
    this.#present.add(image);
    return idOf(image);
  }

  held(image: string): HeldImage | undefined {
    const { isLocal = false, volumes = [] } = this.#script(image) ?? {};
    if (!isLocal && !this.#present.has(image)) return undefined;
    return { id: idOf(image), isFromRegistry: !isLocal, platform, volumes: [...volumes], entrypoint: [] };
  }

  async inRegistry(image: string, signal: AbortSignal): Promise<RegistryImage> {
    const { registryMs = 0, digest } = this.#script(image) ?? {};
    if (registryMs > 0) await this.#clock.sleep(registryMs, signal);
    if (digest !== undefined) return { digest, platforms: [platform] };
    throw new SkepError('ResourceNotFound', `cannot query the registry for image ${image}: manifest unknown`);
  }

  /** @param used the images of all containers */
  list(used: ReadonlySet<string>): StoredImage[] {
    return [...this.#present].map((image) => ({
      id: idOf(image),
      names: [image],
      isUsed: used.has(image),
      bytes: 100 * 1_048_576,
    }));
  }

  remove(id: string, used: ReadonlySet<string>): boolean {
    const image = [...this.#present].find((one) => idOf(one) === id) ?? '';
    if (used.has(image)) return false;
    this.#present.delete(image);
    return true;
  }
}

const idOf = (image: string): string => `id of ${image}`;
