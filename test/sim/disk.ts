/** The disk with a host's volumes. It outlives agents. Each call takes time, so an agent can die between any two. */

import type { CellOptions } from '../../src/agent/cell.ts';
import type { OpenRepository, Repositories, VolumeFiles } from '../../src/agent/volumes/backups/ports.ts';
import type { VolumeDirectories } from '../../src/agent/volumes/directories.ts';
import { SkepError } from '../../src/base/core/errors.ts';
import { intBetween, type Rng, seededRng } from '../../src/base/core/rng.ts';
import { type FakeCopier, fakeCopier } from '../kit/volumes/fake-copier.ts';
import type { FakePointDirectories } from '../kit/volumes/fake-point-directories.ts';
import {
  type FakeVolumeDirectories,
  fakeHostPaths,
  fakeVolumeDirectories,
} from '../kit/volumes/fake-volume-directories.ts';
import { awaited, type SimProcess } from './process.ts';
import type { World } from './world.ts';

const never = new AbortController().signal;

export class SimDisk {
  readonly folders: FakeVolumeDirectories;
  /** The running agent's copier, for injecting faults. */
  copier: FakeCopier | undefined;
  /** Set it to have every container write there instead of to its volume. */
  strayDirectory: string | undefined;
  /** Set it before the agent starts to have the host keep restore points. */
  points: FakePointDirectories | undefined;
  readonly #world: World;
  readonly #rng: Rng;

  constructor(world: World) {
    this.#world = world;
    this.#rng = seededRng(intBetween(world.rng, 1, 2 ** 31));
    this.folders = fakeVolumeDirectories(world.clock);
    this.folders.state.canSnapshot = this.#rng.next() < 0.7;
  }

  portsFor(
    process: SimProcess,
  ): Pick<
    CellOptions,
    'volumeDirectories' | 'pointDirectories' | 'hostPaths' | 'copier' | 'backupTools' | 'findStrayWrites'
  > {
    const { folders } = this;
    const slow =
      <A extends unknown[], R>(work: (...all: A) => Promise<R>) =>
      (...all: A): Promise<R> =>
        awaited<R>(process, never, (done, failed) => {
          this.#world.clock.after(intBetween(this.#rng, 1, 5), () => {
            work.apply(folders, all).then(done, failed);
          });
        });
    const volumeDirectories: VolumeDirectories = {
      ...folders,
      begin: slow(folders.begin),
      rename: slow(folders.rename),
      complete: slow(folders.complete),
      stamp: slow(folders.stamp),
      copy: slow(folders.copy),
      async copyInPasses(from, to, isSnapshot) {
        const copy = await folders.copyInPasses.call(volumeDirectories, from, to, isSnapshot);
        const takeTime = (signal: AbortSignal) =>
          process.clock.sleep(isSnapshot ? 1 : copier.state.runMs, signal);
        return {
          catchUp: (signal) => takeTime(signal).then(() => copy.catchUp(signal)),
          finish: (pids, signal) => takeTime(signal).then(() => copy.finish(pids, signal)),
        };
      },
      remove: slow(folders.remove),
      read: slow(folders.read),
      scan: slow(folders.scan),
      notePause: slow(folders.notePause),
    };
    const copier = fakeCopier(folders, process.clock);
    this.copier = copier;
    // Ranges from nearly instant to longer than a short pause limit.
    copier.state.runMs = Math.round(10 * 200 ** this.#rng.next());
    const lacking = (): never => {
      throw new SkepError('InvalidConfig', 'a simulated cell makes no archives');
    };
    const files: VolumeFiles = {
      flush: slow(async () => process.clock.now()),
      mountIdOf: async () => 'mount',
      markWritten: slow(async () => undefined),
      count: slow(async () => ({ entries: 1, diskBytes: 1 })),
      pack: lacking,
      unpack: lacking,
      tree: lacking,
      oddLinks: async () => [],
      shiftOwners: lacking,
    };
    const repositories: Repositories = {
      open: (repository, _signal, use) => use(this.#withFiles(this.#world.target.openVolume(repository))),
    };
    const backupTools = { files, repositories };
    const hostPaths = fakeHostPaths({ writable: ['/srv'] });
    return {
      volumeDirectories,
      pointDirectories: this.points,
      hostPaths,
      copier,
      backupTools,
      findStrayWrites: async () => this.strayDirectory,
    };
  }

  /** Makes a repository store and restore the files of this disk. */
  #withFiles(repository: OpenRepository): OpenRepository {
    const { folders } = this;
    const { volumeFiles } = this.#world.target;
    const filesAt = (path: string) =>
      [...folders.sets.values()].find(({ label }) => folders.pathOf(label.id) === path)?.files;

    return {
      ...repository,
      async pass(path, options) {
        const pass = await repository.pass(path, options);
        volumeFiles.set(pass.id, new Map(filesAt(path)));
        return pass;
      },
      async restore(id, path) {
        for (const [name, content] of volumeFiles.get(id) ?? []) filesAt(path)?.set(name, content);
      },
    };
  }
}
