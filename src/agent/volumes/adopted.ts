/** Lists the Docker volumes on this cell and the containers using them, and adopts them as Skep volumes. */

import { matchesGlob } from 'node:path';
import type { DockerVolume, EngineSurvey, ForeignAsk } from '../../api/applications/foreign-shapes.ts';
import { withDeadline } from '../../base/clock.ts';
import { SkepError } from '../../base/core/errors.ts';
import { matchDockerVolume } from '../../model/docker-volume.ts';
import { volumeText } from '../../model/volume-use.ts';
import type { CellParts } from '../cell-parts.ts';
import type { Foreign, ForeignVolume } from '../foreign.ts';
import type { SetLabel } from './core/set-label.ts';
import { compareWithImport, composeContainers, usedPaths } from './host-directories.ts';
import { MountWait } from './mount-wait.ts';
import { onDisk } from './open.ts';

/** Limits the time spent measuring a volume, so that millions of files do not delay a plan. */
const measureMs = 3_000;
/** A waiting container retries more often than this. */
const awaitedMs = 5_000;

type Ask<A> = Extract<ForeignAsk, { action: A }>;

export class AdoptedVolumes {
  readonly #foreign: Foreign | undefined;
  readonly #cell: () => CellParts;
  /** When a container last waited for each Docker volume, on the monotonic clock. */
  readonly #awaitedAt = new Map<string, number>();

  constructor(foreign: Foreign | undefined, cell: () => CellParts) {
    this.#foreign = foreign;
    this.#cell = cell;
  }

  async answer(ask: ForeignAsk, signal: AbortSignal): Promise<unknown> {
    if (ask.action === 'usedPaths') return await usedPaths(this.#cell().hostPaths, ask.paths);
    if (ask.action === 'importedPath') return await compareWithImport(this.#cell(), ask, signal);

    const foreign = this.#foreign;
    if (foreign === undefined) {
      if (ask.action === 'survey') return { hostname: '', volumes: [] };
      throw new SkepError('InvalidConfig', 'this host cannot inspect containers that Skep does not manage');
    }
    switch (ask.action) {
      case 'survey':
        return await this.#survey(foreign, ask, signal);
      case 'adopt':
        return await this.#cell().volumes.inTurn(`docker ${ask.volume}`, signal, () =>
          this.#adopt(foreign, ask, signal),
        );
      case 'secret':
        return Buffer.from(await foreign.secret(ask.container, ask.secret, signal)).toString('base64');
    }
  }

  /** Throws `MountWait` while a container that Skep does not manage is using the volume. */
  async requireAlone({ docker, ...label }: SetLabel, signal: AbortSignal): Promise<void> {
    if (docker === undefined) return;
    const [user] = await onDisk(async () => (await this.#foreign?.users(docker.name, signal)) ?? []);
    if (user === undefined) return void this.#awaitedAt.delete(docker.name);
    this.#awaitedAt.set(docker.name, this.#cell().clock.monotonic());
    throw new MountWait(
      `volume ${volumeText(label)} uses Docker volume ${docker.name}, which is still in use by ${user.service ?? user.name}. Stop it, or run: skep up --take-over`,
    );
  }

  /** Releases Skep's hold on the Docker volume without deleting it. */
  async release(setId: string, signal: AbortSignal): Promise<void> {
    const { docker } = (await this.#cell().volumes.folders.list()).find(({ id }) => id === setId) ?? {};
    if (docker !== undefined) await this.#foreign?.release(docker.name, signal);
  }

  async #survey(foreign: Foreign, ask: Ask<'survey'>, signal: AbortSignal): Promise<EngineSurvey> {
    const { volumes, clock } = this.#cell();
    const node = await foreign.node(signal);
    const all = ask.volumes.length === 0 ? [] : await foreign.volumes(signal);
    const meant = all.filter(({ name }) =>
      ask.volumes.some((volumeName) => matchDockerVolume(volumeName, name, node)),
    );
    const late = () => new SkepError('Timeout', 'timed out measuring the volume');
    const view = async ({ name, path }: ForeignVolume): Promise<DockerVolume> => ({
      name,
      isPlain: path !== undefined,
      ...(!this.#mayAdopt(name) && { isForbidden: true }),
      bytes:
        path === undefined || !ask.isMeasured
          ? undefined
          : await withDeadline(clock, measureMs, signal, late, (within) =>
              volumes.folders.sizeAt(path, { signal: within }),
            ).catch(() => undefined),
      users: await foreign.users(name, signal),
      isAwaited: clock.monotonic() - (this.#awaitedAt.get(name) ?? -Infinity) < awaitedMs,
      set: await this.#setOf(name),
    });
    const containers = ask.project ? await composeContainers(this.#cell(), ask.project, signal) : undefined;
    return { ...node, containers, volumes: await Promise.all(meant.map(view)) };
  }

  #mayAdopt(name: string): boolean {
    return this.#cell().config.allowAdopting?.some((pattern) => matchesGlob(name, pattern)) ?? true;
  }

  async #setOf(name: string): Promise<SetLabel | undefined> {
    const { folders } = this.#cell().volumes;
    for (const { id, docker } of await folders.list()) {
      // Ignore the label if the Docker volume was removed and recreated.
      const label = docker?.name === name ? await folders.read(id) : undefined;
      if (label !== undefined) return label;
    }
    return undefined;
  }

  async #adopt(foreign: Foreign, { volume, set }: Ask<'adopt'>, signal: AbortSignal) {
    if (!this.#mayAdopt(volume))
      throw new SkepError(
        'InvalidStateTransition',
        `Docker volume ${volume} is not listed in cell.allowAdopting`,
      );

    const known = await this.#setOf(volume);
    if (known !== undefined) return known;
    const { path } = (await foreign.volumes(signal)).find(({ name }) => name === volume) ?? {};
    if (path === undefined)
      throw new SkepError('ResourceNotFound', `Docker volume ${volume} no longer exists`);
    await this.#cell().volumes.folders.adopt({ ...set, epoch: 1 }, { name: volume, path });
    return set;
  }
}
