/** Lists the Docker volumes on this cell and the containers using them, adopts them, and detaches their data. */

import { dirname, matchesGlob } from 'node:path';
import type { DockerVolume, EngineSurvey, ForeignAsk } from '../../api/applications/foreign-shapes.ts';
import type { AssignedVolume } from '../../api/volumes/volume-protocol.ts';
import { withDeadline } from '../../base/clock.ts';
import { messageOf, SkepError } from '../../base/core/errors.ts';
import type { CellPresence } from '../../model/cell.ts';
import { keeperOf, matchDockerVolume } from '../../model/docker-volume.ts';
import { isWithin } from '../../model/host-mounts.ts';
import { volumeText } from '../../model/volume-use.ts';
import { clipReason } from '../../model/workload.ts';
import type { CellParts } from '../cell-parts.ts';
import type { ContainerMount } from '../core/container.ts';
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
  /** The copies that this agent has seen a container use. */
  readonly #wasMounted = new Set<string>();
  /** Why the last attempt to rename each copy failed. */
  readonly #renameFailures = new Map<string, string>();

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
      case 'attach':
        await this.#attach(foreign, ask, signal);
        return {};
      case 'secret':
        return Buffer.from(await foreign.secret(ask.container, ask.secret, signal)).toString('base64');
    }
  }

  /** The assigned copies that Compose and `docker volume prune` can still reach, because their rename failed. */
  exposedAmong(records: readonly AssignedVolume[]): NonNullable<CellPresence['exposedVolumes']> {
    return records.flatMap(({ data: set, isComposeOwned }) => {
      const reason = isComposeOwned ? undefined : this.#renameFailures.get(set);
      return reason === undefined ? [] : { set, reason: clipReason(reason) };
    });
  }

  /** Follows a moved `data-root`, and detaches the volumes whose services have stopped. */
  async tend(labels: readonly SetLabel[], records: readonly AssignedVolume[]): Promise<void> {
    const { volumes, engine, signal } = this.#cell();
    if (this.#foreign === undefined || !engine.status.ok) return;
    const listed = await this.#foreign.volumes(signal);

    for (const label of labels) {
      const { id, volumeId, docker } = label;
      const record = records.find(({ data, isComposeOwned }) => data === id && !isComposeOwned);
      if (listed.some(({ name, path }) => name === docker?.name && path !== docker.path))
        await volumes.inTurn(volumeId, signal, () => this.#follow(label, listed, signal));
      else if (record === undefined || volumes.folders.pathOf(id) !== docker?.path) continue;
      else if (await volumes.isInUse([volumeId], signal)) this.#wasMounted.add(id);
      else
        await volumes.inTurn(volumeId, signal, () => this.#detach(record, this.#wasMounted.has(id), signal));
    }
  }

  /** Asks Docker where an adopted copy is. Throws `MountWait` if Docker would mount something else in its place. */
  async locate(setId: string, signal: AbortSignal): Promise<void> {
    const { folders } = this.#cell().volumes;
    // The recorded directory may be gone, in which case only the list has the label.
    const label = (await folders.read(setId)) ?? (await folders.list()).find(({ id }) => id === setId);
    if (label?.docker === undefined || this.#foreign === undefined) return;

    const { name, path } = label.docker;
    const isFound = await this.#follow(label, await this.#foreign.volumes(signal), signal);
    if (!isFound && (await folders.read(setId)) && folders.pathOf(setId) === path)
      throw new MountWait(
        `Docker no longer has volume ${name}, whose data is in ${path}. Copy ${dirname(path)} into Docker's current data-root, and restart Docker`,
      );
  }

  /** Detaches an adopted copy if possible, and returns how to mount it. The caller holds the volume lock. */
  async claim(
    record: AssignedVolume,
    { isWhole, isRestart }: { readonly isWhole: boolean; readonly isRestart: boolean },
    signal: AbortSignal,
  ): Promise<Pick<Extract<ContainerMount, { kind: 'folder' }>, 'adopted'>> {
    const { folders } = this.#cell().volumes;
    const label = await onDisk(() => folders.read(record.data));
    if (label === undefined) throw new MountWait(`${folders.pathOf(record.data)} is missing`);
    if (label.docker === undefined) return {};

    await this.#requireAlone(label, signal);
    // A crashed container must restart even while the servers are unreachable.
    if (!isRestart) await onDisk(() => this.#detach(record, true, signal));
    const { name, path } = label.docker;
    return { adopted: { name, isWhole: isWhole && folders.pathOf(label.id) === path } };
  }

  async #follow({ id, volumeId, docker }: SetLabel, listed: readonly ForeignVolume[], signal: AbortSignal) {
    const { volumes } = this.#cell();
    const { path } = listed.find(({ name }) => name === docker?.name) ?? {};
    if (path === undefined || path === docker?.path) return path !== undefined;
    return await volumes.folders.follow(id, path, await volumes.isInUse([volumeId], signal));
  }

  /** Does nothing while the data is in use, or unless the servers agree. */
  async #detach(record: AssignedVolume, isPlannedStop: boolean, signal: AbortSignal): Promise<void> {
    const { volumes, links, log } = this.#cell();
    const { domain, name, volumeId, data: id } = record;
    const { docker } = (await volumes.folders.read(id)) ?? {};
    if (docker === undefined || this.#foreign === undefined) return;
    // This completes a rename that a crash interrupted.
    if (volumes.folders.pathOf(id) !== docker.path) return await volumes.folders.detach(id);
    if (await volumes.isInUse([volumeId], signal)) return;

    const others = (await this.#foreign.allContainers(signal)).filter(
      ({ name, isManaged, mounts, readOnlyMounts }) =>
        !isManaged &&
        name !== keeperOf(docker.name) &&
        [...mounts, ...readOnlyMounts].some(
          ({ volume, source }) => volume === docker.name || isWithin(source, docker.path),
        ),
    );
    if (others.some(({ isRunning }) => isRunning)) return;

    const mountedBy = others.map(({ name, composeProject: project }) => ({ name, project }));
    const detaching = { domain, name, volumeId, id, isPlannedStop, mountedBy };
    try {
      const { mayDetach } = await links.request(
        'reportVolumes',
        { sizes: [], deleted: [], detaching },
        { signal },
      );
      if (!mayDetach || volumes.isUsed(id)) return;
      await volumes.folders.detach(id);
      this.#renameFailures.delete(id);
    } catch (error) {
      // Refusing the start would take a deployed service down, so report it. The next stop tries again.
      signal.throwIfAborted();
      this.#renameFailures.set(id, messageOf(error));
      log.warn('volume.detach_failed', { volume: volumeText(record), reason: messageOf(error) });
    }
  }

  async #attach(foreign: Foreign, { set, ifNeeded }: Ask<'attach'>, signal: AbortSignal): Promise<void> {
    const { volumes } = this.#cell();
    const { volumeId, docker } = (await volumes.folders.read(set)) ?? {};
    if (volumeId === undefined || docker === undefined) return;

    // Swarm keeps no containers for a service that is scaled down.
    const isNeeded = async (): Promise<boolean> =>
      (await foreign.node(signal)).nodeId !== undefined ||
      (await foreign.allContainers(signal)).some(
        ({ name, isManaged, mounts }) =>
          !isManaged && name !== keeperOf(docker.name) && mounts.some(({ volume }) => volume === docker.name),
      );
    if (ifNeeded && !(await isNeeded())) return;

    await volumes.whileStopped(volumeId, signal, async () => {
      await this.locate(set, signal);
      if (await volumes.folders.attach(set)) return;
      throw new SkepError(
        'InvalidStateTransition',
        `Docker volume ${docker.name} was recreated or moved to another disk, so its data remains in ${volumes.folders.pathOf(set)}`,
      );
    });
  }

  /** Throws `MountWait` while a container that Skep does not manage is using the volume. */
  async #requireAlone({ docker, ...label }: SetLabel, signal: AbortSignal): Promise<void> {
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
    const label = (await this.#cell().volumes.folders.list()).find(({ id }) => id === setId);
    if (label?.docker === undefined || this.#foreign === undefined) return;
    await this.#follow(label, await this.#foreign.volumes(signal), signal);
    await this.#foreign.release(label.docker.name, signal);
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
