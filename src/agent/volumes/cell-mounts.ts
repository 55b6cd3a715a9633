/** Prepares volumes and bind mounts for new containers. A container waits until all of its mounts are available. */

import type { AssignedVolume, AssignedVolumes } from '../../api/volumes/volume-protocol.ts';
import { pause } from '../../base/clock.ts';
import { SkepError } from '../../base/core/errors.ts';
import { boundDirectory, type HostPath, hostMountRefusal, isWithin } from '../../model/host-mounts.ts';
import type { Mount } from '../../model/mount.ts';
import { isSameVolume, type VolumeUse, volumesOf, volumeText } from '../../model/volume-use.ts';
import type { Assigned } from '../core/assignments.ts';
import type { ContainerIdentity, ContainerMount, ContainerSpec, MountedSet } from '../core/container.ts';
import { requireConsent, requireNoStrayWriter } from './after-restore.ts';
import { driverOf, inTheWay } from './core/mounts.ts';
import { fill, undoFill } from './fill.ts';
import { requireGranted } from './granted-directories.ts';
import { isMissingTimeFile } from './host-directories.ts';
import type { HostPaths, ResolvedPath } from './host-paths.ts';
import type { ImageFiles } from './image-files.ts';
import type { ImageMounting, MountingCell, Starting } from './image-mounts.ts';
import { addImageMounts } from './image-mounts.ts';
import { MountWait } from './mount-wait.ts';
import { compareWriters, onDisk, openVolume } from './open.ts';
import { requireNoOriginal } from './originals.ts';
import { requireOwners } from './remapped.ts';

const firstLookMs = 100;
const lastLookMs = 3_000;

interface Prepared {
  readonly mounts: ContainerMount[];
  readonly sets: MountedSet[];
  readonly joined: string[];
  /** Paths that a container could replace with a symlink. */
  readonly watched: ResolvedPath[];
}

type Use = VolumeUse & { readonly record: AssignedVolume };

interface Options {
  readonly hostPaths?: HostPaths | undefined;
  readonly imageFiles?: ImageFiles | undefined;
  cell(): MountingCell;
  assigned(): Assigned;
}

export class CellMounts {
  readonly #options: Options;
  /** Mounts of the containers being created, by instance guid. */
  readonly #prepared = new Map<string, Prepared>();
  /** The latest epoch that this agent knows a quorum has confirmed, by volume ID. */
  readonly #agreed = new Map<string, number>();

  constructor(options: Options) {
    this.#options = options;
  }

  /**
   * Calls `start` once the mounts are ready and a creation slot is free. The volumes cannot be paused or switched
   * during the call.
   */
  async run(starting: Starting, start: () => Promise<void>): Promise<void> {
    const { clock, log } = this.#options.cell();
    const { signal, patienceMs = Infinity } = starting;
    const giveUpAt = clock.monotonic() + patienceMs;
    let lastReported: string | undefined;
    for (let waitMs = firstLookMs; ; waitMs = Math.min(lastLookMs, 1.5 * waitMs)) {
      try {
        return await this.#try(starting, start, lastReported === undefined);
      } catch (error) {
        if (!(error instanceof MountWait) || signal.aborted || clock.monotonic() >= giveUpAt) throw error;
        if (error.message !== lastReported)
          log.info('mount.waits', { of: starting.user.guid, reason: error.message });
        lastReported = error.message;
        starting.onWait(lastReported);
      }
      if (!(await pause(clock, waitMs, signal))) throw signal.reason;
    }
  }

  addTo(spec: ContainerSpec): ContainerSpec {
    const prepared = this.#prepared.get(spec.identity.instanceGuid);
    if (prepared === undefined || prepared.mounts.length === 0) return spec;
    const { mounts, sets, joined } = prepared;
    const data = { ...(sets.length > 0 && { volumes: sets }), ...(joined.length > 0 && { joined }) };
    return { ...spec, mounts, identity: { ...spec.identity, ...data } };
  }

  /**
   * Records a running container's epochs as confirmed. The servers approved its start, even if under a previous agent.
   */
  sawRunning({ volumes = [] }: ContainerIdentity): void {
    for (const { volumeId, epoch } of volumes)
      this.#agreed.set(volumeId, Math.max(epoch, this.#agreed.get(volumeId) ?? 0));
  }

  isActive({ volumeId, setId }: MountedSet): boolean {
    return this.#assigned.records.some((record) => record.volumeId === volumeId && record.data === setId);
  }

  get #assigned(): AssignedVolumes {
    return this.#options.assigned().volumes;
  }

  get #paths(): HostPaths {
    if (this.#options.hostPaths !== undefined) return this.#options.hostPaths;
    throw new SkepError('InvalidConfig', 'this host does not support mounts');
  }

  async #try(starting: Starting, start: () => Promise<void>, isFirst: boolean): Promise<void> {
    const { volumes, creations, config, failover } = this.#options.cell();
    const { user, instanceGuid, work, signal } = starting;
    await requireConsent(this.#options.cell(), this.#options.assigned(), starting);

    const place = user.kind === 'lrp' ? { index: user.index, cellId: config.cellId } : {};
    const uses = volumesOf(work, place).map((use) => ({ ...use, record: this.#recordOf(use) }));
    const inTurns = async (): Promise<void> => {
      const prepared = await this.#prepare(starting, uses);
      this.#prepared.set(instanceGuid, prepared);
      await creations
        .run(
          () =>
            this.#startWatched(instanceGuid, prepared, () => failover.start(starting, prepared.sets, start)),
          signal,
        )
        .finally(() => this.#prepared.delete(instanceGuid));
    };
    if (isFirst && uses.length > 0)
      starting.onWait('its volumes are being prepared, or one of them is being copied');
    await volumes.leases.inTurn(
      uses.map(({ record }) => record.volumeId),
      signal,
      inTurns,
    );
  }

  #recordOf(use: VolumeUse): AssignedVolume {
    const record = this.#assigned.records.find((record) => isSameVolume(record, use));
    if (record === undefined)
      throw new MountWait(`this host has not received the configuration for volume ${volumeText(use)}`);
    if (record.hold !== undefined) throw new MountWait(`volume ${volumeText(use)} is locked: ${record.hold}`);
    return record;
  }

  /** Validates and opens all of the container's mounts. The caller holds the volume locks. */
  async #prepare(starting: Starting, uses: readonly Use[]): Promise<Prepared> {
    const prepared: Prepared = { mounts: [], sets: [], joined: [], watched: [] };

    // Reject disallowed mounts before touching any volume.
    for (const mount of starting.work.mounts ?? [])
      if (mount.kind === 'host' && !(await onDisk(() => isMissingTimeFile(this.#paths, mount.source))))
        await this.#addHostPath(prepared, starting.work.domain, mount, mount);
    const binds = { domain: starting.work.domain, mounts: prepared.mounts };
    await onDisk(() => requireNoOriginal(this.#options.cell(), this.#assigned, binds, starting.signal));
    await requireNoStrayWriter(this.#options.cell(), this.#options.assigned(), starting);
    for (const use of uses) {
      const set = this.#currentSet(use);
      await this.#requireFree(starting, use.record, set);
      prepared.sets.push(set);
    }

    const homed = uses.filter(({ record }) => record.driver === undefined);
    for (const use of uses) if (!homed.includes(use)) await this.#addDriver(prepared, use);

    for (const record of new Set(homed.map((use) => use.record))) {
      const isWritten = homed.some((use) => use.record === record && use.mount.readOnly !== true);
      await this.#open(starting, record, isWritten);
    }
    for (const use of homed) await this.#addSet(prepared, starting, use);
    await this.#addImageFolders(prepared, starting, homed);
    return prepared;
  }

  /** Returns the copy to mount. Throws `MountWait` if the volume changed while waiting for the lock. */
  #currentSet({ record, mount }: Use): MountedSet {
    const { volumeId, data: setId, epoch } = record;
    const latest = this.#recordOf({ ...record, mount });
    if (latest.volumeId !== volumeId || latest.epoch !== epoch)
      throw new MountWait(`volume ${volumeText(record)} was modified concurrently`);
    return { volumeId, setId, epoch, isReadOnly: mount.readOnly === true };
  }

  /** Opens a volume stored on this cell, and records its epoch as confirmed. */
  async #open(starting: Starting, record: AssignedVolume, isWritten: boolean): Promise<void> {
    const isAgreed = starting.isRestart === true && this.#agreed.get(record.volumeId) === record.epoch;
    await onDisk(() => this.#options.cell().adopted.locate(record.data, starting.signal));
    await onDisk(() => undoFill(this.#options.cell(), record.data));

    const cell = this.#options.cell();
    const writer = isWritten ? starting.writer : undefined;
    const writes = writer && { ...writer, restoredAt: cell.restoredAt() };
    await openVolume({ ...starting, cell, record, assigned: this.#assigned, isAgreed, writes });
    this.#agreed.set(record.volumeId, record.epoch);
  }

  async #addImageFolders(prepared: Prepared, starting: Starting, uses: readonly Use[]): Promise<void> {
    const { imageFiles: files } = this.#options;
    if (files === undefined) return;
    const homed = uses.map((use) => ({ ...use, volumeId: use.record.volumeId, setId: use.record.data }));
    const folderIn = async (root: string, below: string) => {
      const source = await this.#resolve(prepared, `${root}/${below}`, true, (path) => {
        if (isWithin(path, root)) return;
        throw new SkepError('InvalidRequest', `image VOLUME ${below} resolves to a path outside its volume`);
      });
      return { source, isEmpty: await onDisk(() => this.#paths.isEmptyFolder(source)) };
    };

    const cell = this.#options.cell();
    const assigned = this.#options.assigned();
    const filled: ImageMounting['filled'] = (mount, set) => this.#fill(mount, set, starting);
    await addImageMounts({ cell, assigned, files, starting, prepared, homed, folderIn, filled });
  }

  async #fill(
    mount: ContainerMount,
    set: Pick<MountedSet, 'volumeId' | 'setId'>,
    { image, signal }: Starting,
  ) {
    if (mount.isFilled !== true) return mount;
    const cell = this.#options.cell();
    const { path: root } = await onDisk(() => this.#paths.resolve(cell.volumes.folders.pathOf(set.setId)));
    return await fill(cell, mount, { image, set, root, signal });
  }

  /** Throws `MountWait` if another container must exit before this one can use the volume. */
  async #requireFree(starting: Starting, record: AssignedVolume, set: MountedSet): Promise<void> {
    const { user, instanceGuid, signal } = starting;
    const running = await this.#options.cell().volumes.mounting(set.volumeId, signal);
    const { lrps, tasks } = this.#options.assigned();
    const why = inTheWay({ index: 0, ...user, instanceGuid }, set, running, (other) =>
      other.kind === 'lrp'
        ? lrps.has(other.instanceGuid)
        : tasks.get(other.guid)?.attempt === other.instanceGuid,
    );
    if (why === undefined) return;

    await compareWriters({
      ...starting,
      cell: this.#options.cell(),
      record,
      assigned: this.#assigned,
      isAgreed: false,
    });
    throw new MountWait(`volume ${volumeText(record)} is in use: ${why}`);
  }

  /** Mounts the active copy or a subdirectory of it. An empty volume is first populated from the image. */
  async #addSet(prepared: Prepared, starting: Starting, { record, mount }: Use): Promise<void> {
    const {
      volumes: { folders },
      adopted,
      engine,
      signal,
    } = this.#options.cell();
    const how = { isWhole: mount.subpath === undefined, isRestart: starting.isRestart === true };
    const place = {
      kind: 'folder',
      target: mount.path,
      isReadOnly: mount.readOnly === true,
      ...(await adopted.claim(record, how, signal)),
    } as const;
    const { path: root } = await onDisk(() => this.#paths.resolve(folders.pathOf(record.data)));
    await requireOwners(this.#paths, { name: volumeText(record), path: root }, engine.status.remappedTo);

    if (mount.subpath === undefined) {
      const isTaken = prepared.mounts.some((mount) => mount.kind === 'folder' && mount.source === root);
      const isFilled =
        !isTaken && mount.noCopy !== true && (await onDisk(() => this.#paths.isEmptyFolder(root)));
      const set = { volumeId: record.volumeId, setId: record.data };
      prepared.mounts.push(await this.#fill({ ...place, source: root, isFilled }, set, starting));
      return;
    }

    const source = await this.#resolve(prepared, `${root}/${mount.subpath}`, true, (path) => {
      if (isWithin(path, root)) return;
      throw new SkepError(
        'InvalidRequest',
        `subpath ${mount.subpath} resolves outside volume ${volumeText(record)}`,
      );
    });
    prepared.mounts.push({ ...place, source });
  }

  async #addDriver(prepared: Prepared, { record, mount }: Use): Promise<void> {
    const bound = boundDirectory(record);
    if (bound !== undefined) {
      const source = mount.subpath === undefined ? bound.source : `${bound.source}/${mount.subpath}`;
      const readOnly = bound.readOnly === true || mount.readOnly === true;
      const path = await this.#addHostPath(prepared, record.domain, { source, readOnly }, mount);
      if (isWithin(path, (await onDisk(() => this.#paths.resolve(bound.source))).path)) return;
      throw new SkepError(
        'InvalidRequest',
        `subpath ${mount.subpath} resolves outside volume ${volumeText(record)}`,
      );
    }
    if (mount.subpath !== undefined)
      throw new SkepError(
        'InvalidRequest',
        `volume ${volumeText(record)} uses a driver, so subpath mounts are not supported`,
      );

    const driver = driverOf(record, this.#options.cell().config.allowPrivileged);
    const place = { target: mount.path, isReadOnly: mount.readOnly === true };
    prepared.mounts.push({ kind: 'driver', ...driver, ...place, isFilled: mount.noCopy !== true });
  }

  /** Returns the path with symlinks resolved. */
  async #addHostPath(
    prepared: Prepared,
    domain: string,
    { source, readOnly = false }: HostPath,
    mount: Mount,
  ): Promise<string> {
    const { cellId } = this.#options.cell().config;
    if (!source.startsWith('/'))
      throw new SkepError(
        'InvalidRequest',
        `bind mount source ${JSON.stringify(source)} must be an absolute path`,
      );

    const allowed = await this.#paths.allowed();
    const isMade = mount.kind === 'host' && mount.create === true;
    const grants = this.#assigned.directoryGrants?.find((grant) => grant.domain === domain);
    const path = await this.#resolve(prepared, source, isMade, async (real, isMissing) => {
      await requireGranted(this.#paths, grants, { source, readOnly }, real);
      // Creating a directory requires write access.
      const refusal = hostMountRefusal(
        { source: real, readOnly: readOnly && !(isMade && isMissing) },
        allowed,
      );
      if (refusal === undefined) return;
      if (hostMountRefusal({ source: real, readOnly }, allowed) === undefined)
        throw new SkepError('InvalidRequest', `${real} does not exist on host ${cellId}. Create it first`);
      const link = real === source ? '' : `${source} resolves to ${real}, and `;
      throw new SkepError('InvalidRequest', `${link}host ${cellId} ${refusal.text}; ${refusal.hint}`);
    });
    const isAlone = !allowed.writable.some((folder) => isWithin(path, folder));
    prepared.mounts.push({ kind: 'folder', source: path, target: mount.path, isReadOnly: readOnly, isAlone });
    return path;
  }

  /**
   * Resolves symlinks before the path is passed to the engine, so changing them later has no effect.
   * @param check throws if the path is not allowed
   */
  async #resolve(
    prepared: Prepared,
    path: string,
    isMade: boolean,
    check: (real: string, isMissing: boolean) => void | Promise<void>,
  ): Promise<string> {
    const found = await onDisk(() => this.#paths.resolve(path));
    await check(found.path, found.inode === undefined);
    if (found.inode !== undefined) {
      prepared.watched.push(found);
      return found.path;
    }
    if (!isMade) throw new MountWait(`${path} does not exist on the host. Create it, or mount its disk`);
    await onDisk(() => this.#paths.makeFolder(found.path, this.#options.cell().engine.status.remappedTo));
    return await this.#resolve(prepared, path, false, check);
  }

  /**
   * Starts the container, and kills it if a mounted path was replaced during startup. The engine resolves each path
   * again, and a component may have become a symlink by then.
   */
  async #startWatched(
    instanceGuid: string,
    { watched }: Prepared,
    start: () => Promise<void>,
  ): Promise<void> {
    const cell = this.#options.cell();
    const swapped = async (): Promise<string | undefined> => {
      for (const { path, inode } of watched) {
        const now = await this.#paths.resolve(path).catch(() => undefined);
        if (now?.path !== path || now.inode !== inode)
          return `${path} was replaced while the container was starting`;
      }
      return undefined;
    };

    const before = await swapped();
    if (before !== undefined) throw new MountWait(before);
    await start();
    const after = await swapped();
    if (after === undefined) return;

    const { signal } = cell;
    const only = (identity: { readonly instanceGuid: string }) => identity.instanceGuid === instanceGuid;
    for (const { id } of await cell.runtime.list({ ...cell.owner(), signal, only }))
      await cell.runtime.kill(id, 'SIGKILL', { signal });
    throw new SkepError('InvalidRequest', after);
  }
}
