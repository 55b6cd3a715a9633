/** The anonymous volumes that a simulated engine creates for image `VOLUME`s, and the cell's records of them. */
import type { CellOptions } from '../../src/agent/cell.ts';
import type { Runtime } from '../../src/agent/runtime.ts';
import type { NotedVolume } from '../../src/agent/volumes/core/image-volumes.ts';
import type { ImageFiles } from '../../src/agent/volumes/image-files.ts';
import type { FakeRuntime } from '../kit/cells/fake-runtime.ts';

const lacking = (): never => {
  throw new Error('no simulated VOLUME lies below a volume');
};

export class SimImageVolumes {
  /** The files in each volume, by volume name. */
  readonly files = new Map<string, Map<string, string>>();
  readonly #engine: FakeRuntime;
  #notes: readonly NotedVolume[] = [];

  constructor(engine: FakeRuntime) {
    this.#engine = engine;
  }

  portsAround(runtime: Runtime): Pick<CellOptions, 'runtime' | 'imageFiles'> {
    const imageFiles: ImageFiles = {
      readNotes: () => [...this.#notes],
      writeNotes: async (notes) => {
        this.#notes = notes;
      },
      markOf: async () => undefined,
      lackedBy: async () => [],
      mark: lacking,
      copyIn: lacking,
    };
    return { runtime: this.#withVolumes(runtime), imageFiles };
  }

  #withVolumes(runtime: Runtime): Runtime {
    const { containers } = this.#engine;
    const remove = (name: string): boolean => {
      const isUsed = [...containers.values()].some((one) =>
        one.imageVolumes?.some((own) => own.name === name),
      );
      if (!isUsed) this.files.delete(name);
      return !isUsed;
    };
    return {
      ...runtime,
      volumes: {
        has: async (name) => this.files.has(name),
        remove: async (name) => remove(name),
        fill: lacking,
      },
      create: async (spec, how) => {
        const { volumes = [] } = (await runtime.heldImage(spec.image, how)) ?? {};
        const id = await runtime.create(spec, how);
        const imageVolumes = volumes.flatMap((target) => {
          const given = spec.mounts?.find((mount) => mount.target === target);
          if (given !== undefined && given.kind !== 'driver') return [];
          const name = given?.name ?? `${id}${target}`;
          this.files.set(name, this.files.get(name) ?? new Map());
          return { name, target, source: `/engine/${name}` };
        });
        if (imageVolumes.length > 0) Object.assign(containers.get(id) ?? {}, { imageVolumes });
        return id;
      },
      async remove(id, how) {
        const { imageVolumes = [] } = containers.get(id) ?? {};
        await runtime.remove(id, how);
        if (how.keepsVolumes !== true) for (const { name } of imageVolumes) remove(name);
      },
    };
  }
}
