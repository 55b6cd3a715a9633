/**
 * Preserves data in image `VOLUME`s. The cell removes every container through this class, so the data survives: it
 * passes to the instance's next container, moves into a volume, or is kept for the retention period.
 */

import type { KeptAsk, KeptOnCell } from '../../api/volumes/kept-data.ts';
import { messageOf, SkepError } from '../../base/core/errors.ts';
import { type Loop, startLoop } from '../../base/loop.ts';
import type { CellPresence } from '../../model/cell.ts';
import { defaults } from '../../model/defaults.ts';
import { type DesiredLrp } from '../../model/desired-lrp.ts';
import { isWithin } from '../../model/host-mounts.ts';
import { type ImageDirectories, imageDirectoriesMax, volumeAbove } from '../../model/image-data.ts';
import { isSameVolume, unmounted, volumesOf } from '../../model/volume-use.ts';
import type { CellOptions, CellParts } from '../cell-parts.ts';
import type { Assigned } from '../core/assignments.ts';
import type { Container } from '../core/container.ts';
import { containersIn, lrpOfPart, type Parts } from '../core/sidecars.ts';
import {
  dueForDeletion,
  isSoleUser,
  type Join,
  keptOf,
  type NotedVolume,
  notesOf,
  replacedBy,
  userText,
} from './core/image-volumes.ts';
import type { HostPaths } from './host-paths.ts';

interface Options extends Pick<CellOptions, 'imageFiles' | 'hostPaths' | 'clock' | 'rng' | 'log' | 'signal'> {
  cell(): CellParts;
  assigned(): Assigned;
  /** Called when the presence changes. */
  onChange(): void;
}

export class ImageVolumes {
  readonly #options: Options;
  readonly #notes: Map<string, NotedVolume>;
  /** Docker volumes that have been adopted as Skep volumes. */
  readonly #adopted = new Set<string>();
  readonly #loop: Loop | undefined;
  #isSaved = true;

  constructor(options: Options) {
    this.#options = options;
    this.#notes = new Map(options.imageFiles?.readNotes().map((note) => [note.name, note]));
    const pace = { everyMs: defaults.cellSweepMs, debounceMs: 20, maxDelayMs: 200 };
    this.#loop =
      options.imageFiles && startLoop({ ...options, ...pace, name: 'image-data', pass: () => this.#pass() });
  }

  get done(): Promise<void> | undefined {
    return this.#loop?.done;
  }

  get notes(): Iterable<NotedVolume> {
    return this.#notes.values();
  }

  get said(): Pick<CellPresence, 'keptData'> {
    const kept = keptOf(this.notes);
    if (kept[0] === undefined) return {};
    return { keptData: { count: kept.length, newest: `${kept[0].of} in ${kept[0].path}`.slice(0, 512) } };
  }

  /** Updates the records from a container's state as reported by the engine. */
  saw(container: Container | undefined): void {
    if (container?.imageVolumes === undefined || container.identity.isCopy) return;
    for (const note of notesOf(container, this.#notes, this.#options.clock.now())) {
      if (this.#adopted.has(note.name)) continue;
      this.#put({ ...note, joins: note.joins ?? this.#joinOf(note) });
      for (const older of replacedBy(note, this.notes)) this.#put({ ...older, fate: 'replaced' });
    }
  }

  /** Lists the cell's containers and refreshes the records, in case one was removed externally. */
  async look(signal: AbortSignal): Promise<readonly Container[]> {
    const cell = this.#options.cell();
    const before = new Map(this.#notes);
    const all = await cell.runtime.list({ ...cell.owner(), signal });

    // The list is stale for a volume whose container started or exited during the call.
    const userOf = (note: NotedVolume | undefined) => note && `${note.instanceGuid} ${note.leftAt}`;
    const isSteady = (name: string) => userOf(this.#notes.get(name)) === userOf(before.get(name));
    for (const container of all.filter((container) => namesOf(container).every(isSteady)))
      this.saw(container);

    const used = new Set(
      all.flatMap((container) => (container.state === 'exited' ? [] : namesOf(container))),
    );
    for (const note of this.notes)
      if (note.leftAt === undefined && !used.has(note.name) && isSteady(note.name))
        this.#put({ ...note, leftAt: cell.clock.now() });
    return all;
  }

  /** Records which data can move into a volume. Called when the assignments change. */
  heard(): void {
    for (const note of this.notes)
      if (note.joins === undefined) this.#put({ ...note, joins: this.#joinOf(note) });
    if ([...this.notes].some(({ fate }) => fate === 'taken')) this.#loop?.wake();
  }

  /**
   * Lists the image directories for an instance's record. Undefined if none of its images has an unmounted `VOLUME`.
   */
  foldersOf(instance: Parts & { readonly desired?: DesiredLrp | undefined }): ImageDirectories | undefined {
    const all = containersIn(instance).flatMap((container) =>
      this.#directoriesIn(container, instance.desired),
    );
    // The list may be truncated, so directories that are safe in a volume come last.
    all.sort((a, b) => Number(a.place === 'volume') - Number(b.place === 'volume'));
    return all.length === 0 ? undefined : all.slice(0, imageDirectoriesMax);
  }

  #directoriesIn({ identity, imageVolumes = [] }: Container, lrp: DesiredLrp | undefined): ImageDirectories {
    const { sidecar, joined = [] } = identity;
    const definition = lrp?.sidecars?.find(({ name }) => name === sidecar);
    // A one-shot sidecar's anonymous volumes are never read again.
    if (definition?.completes === 'must') return [];

    const owner = sidecar === undefined ? {} : { sidecar };
    const own = imageVolumes.filter(({ target }) => unmounted([target], definition ?? lrp ?? {}).length > 0);
    return [
      ...own.map(({ name, target: path }) => ({
        ...owner,
        path,
        place: this.#notes.get(name)?.joins ? ('joining' as const) : ('container' as const),
      })),
      ...joined.map((path) => ({ ...owner, path, place: 'volume' as const })),
    ];
  }

  /**
   * Removes a container. Data moves into its volume before the instance is reported as stopped.
   * @param mayJoin false if the caller holds the container's volume locks
   */
  async removeContainer(id: string, mayJoin = true): Promise<void> {
    const { runtime, volumes, logs, signal, clock } = this.#options.cell();
    if (logs !== undefined) await logs.beforeRemove(id);
    const container = this.#options.imageFiles && (await runtime.inspect(id, { signal }));
    if (container?.imageVolumes === undefined || container.identity.isCopy)
      return await runtime.remove(id, { signal });

    this.saw(container);
    await this.#save();
    await runtime.remove(id, { signal, keepsVolumes: true });

    for (const name of namesOf(container)) {
      const note = this.#notes.get(name);
      const isOwn = note?.instanceGuid === container.identity.instanceGuid;
      if (note === undefined || (note.leftAt === undefined && !isOwn)) continue;
      this.#put({ ...note, leftAt: clock.now(), bytes: undefined });
      if (note.joins === undefined || !mayJoin) continue;
      await volumes.inTurn(note.joins.volumeId, signal, () => this.tryJoin(name, note.joins));
    }
  }

  /** Retains volumes that hold a copy of an exited container's files. No container inherits them. */
  async retain(container: Container, imageVolumes: NonNullable<Container['imageVolumes']>): Promise<void> {
    for (const note of notesOf({ ...container, imageVolumes }, this.#notes, this.#options.clock.now()))
      this.#put({ ...note, fate: 'replaced' });
    await this.#save();
  }

  /** Moves all pending data into the volume. The caller holds the volume lock. */
  async joinAll(volumeId: string): Promise<void> {
    for (const { name, joins, target, ...user } of this.notes) {
      if (joins?.volumeId !== volumeId) continue;
      await this.#join(name, joins).catch((cause: unknown) => {
        const message = `cannot move ${userText(user)}'s data in ${target} into the volume: ${messageOf(cause)}`;
        throw new SkepError('Unavailable', message, { cause });
      });
    }
  }

  /**
   * Copies the data into its volume. Returns false if it stays in place, to be retried when its container next exits.
   * The caller holds the volume lock.
   */
  async tryJoin(name: string, joins: Join | undefined): Promise<boolean> {
    try {
      return joins !== undefined && (await this.#join(name, joins));
    } catch (error) {
      this.#options.log.warn('image_data.not_joined', { volume: name, reason: messageOf(error) });
      return false;
    }
  }

  /** Returns the instance or task whose directory was moved into a volume copy. */
  async ownerOf({ setId, subpath, below }: Omit<Join, 'volumeId'>): Promise<string | undefined> {
    const { imageFiles, hostPaths } = this.#options;
    if (!imageFiles || !hostPaths) return undefined;
    const { folders } = this.#options.cell().volumes;
    // Throws if the disk is not mounted, since the mark would appear to be missing.
    await folders.disk();
    return (await imageFiles.markOf(await rootOf(hostPaths, folders.pathOf(setId), subpath), below))?.owner;
  }

  /** Lists retained data, reserves a directory for a new volume, or deletes one. */
  async answer(ask: KeptAsk, signal: AbortSignal): Promise<KeptOnCell[]> {
    const { runtime, config, clock } = this.#options.cell();
    const containers = await this.look(signal);
    for (const { id } of keptOf(this.notes)) {
      const isAskedFor = ask.action === 'list' || ask.id === id;
      if (isAskedFor && !(await runtime.volumes?.has(id, { signal }))) this.#forget(id);
    }
    await this.#forgetAdopted();
    if (ask.action === 'list') return keptOf(this.notes);

    const note = this.#notes.get(ask.id);
    const kept = keptOf(note ? [note] : []);
    if (note === undefined || kept.length === 0)
      throw new SkepError(
        'ResourceNotFound',
        `the data was not found on host ${config.cellId}, or is in use again`,
      );

    // Prevent any container from inheriting the data.
    this.#put({ ...note, fate: 'taken', joins: undefined, leftAt: clock.now() });
    if (ask.action === 'take') await this.#save();
    else await this.#deleteNow(note, containers);
    return kept;
  }

  /** Deletes retained data at an operator's request, after removing any crashed containers that still reference it. */
  async #deleteNow(note: NotedVolume, containers: readonly Container[]): Promise<void> {
    for (const container of containers)
      if (container.state === 'exited' && namesOf(container).includes(note.name))
        await this.removeContainer(container.id);
    if (await this.#delete(note)) return;
    throw new SkepError(
      'ResourceConflict',
      `it is still mounted by a container on ${this.#options.cell().config.cellId}`,
    );
  }

  /** Returns the data's destination in the enclosing volume, or undefined if it cannot move into one. */
  #joinOf(note: NotedVolume): Join | undefined {
    const assigned = this.#options.assigned();
    const { cellId } = this.#options.cell().config;
    const desired = assigned.lrps.get(note.instanceGuid)?.desired;
    const work = desired && lrpOfPart(desired, note.sidecar);
    if (work === undefined || note.fate !== undefined) return undefined;

    const mount = volumeAbove(work, note.target);
    const use = volumesOf(work, { ...note, cellId }).find((use) => use.mount === mount);
    const record = use && assigned.volumes.records.find((record) => isSameVolume(record, use));
    if (use === undefined || record === undefined || record.driver !== undefined) return undefined;

    const ranOnActiveCopy = note.sets.includes(record.data);
    if (!ranOnActiveCopy || !isSoleUser(assigned, note, use, cellId)) return undefined;
    const below = note.target.slice(use.mount.path.length + 1);
    return { volumeId: record.volumeId, setId: record.data, subpath: use.mount.subpath, below };
  }

  /**
   * Moves the data into its volume, unless a container has the volume mounted. Returns whether the volume now holds the
   * data.
   */
  async #join(name: string, { volumeId, setId, subpath, below }: Join): Promise<boolean> {
    const { imageFiles, hostPaths, log } = this.#options;
    const { volumes, runtime, signal } = this.#options.cell();
    const note = this.#notes.get(name);
    if (note === undefined || note.fate !== undefined || !imageFiles || !hostPaths)
      return note?.fate === 'joined';
    if ((await volumes.mounting(volumeId, signal)).length > 0) return false;

    // Throws if the disk is not mounted, since the copy would appear to be missing.
    await volumes.folders.disk();
    const hasSet = (await volumes.folders.read(setId)) !== undefined;
    if (!hasSet || !(await runtime.volumes?.has(name, { signal }))) {
      this.#put({ ...note, joins: undefined });
      return false;
    }

    const root = await rootOf(hostPaths, volumes.folders.pathOf(setId), subpath);
    // Do not copy again if the agent crashed before updating its record: the volume may have newer data by now.
    if ((await imageFiles.markOf(root, below))?.from !== name) {
      const aside = await volumes.using(setId, () => imageFiles.copyIn(note.source, root, below, signal));
      await imageFiles.mark(root, below, { owner: userText(note), from: name });
      log.info('image_data.joined', { of: userText(note), path: note.target, aside });
    }

    this.#put({
      ...note,
      joins: undefined,
      fate: 'joined',
      leftAt: note.leftAt ?? this.#options.clock.now(),
    });
    return true;
  }

  /** Saves the records, measures retained data, and deletes what is due. */
  async #pass(): Promise<void> {
    await this.#save();
    const left = () => [...this.notes].filter(({ leftAt }) => leftAt !== undefined);
    if (left().length === 0) return;
    const { engine, clock } = this.#options.cell();
    if (!engine.status.ok) return;

    await this.#forgetAdopted();
    const unmeasured = left().filter(({ bytes, fate }) => bytes === undefined && fate !== 'joined');
    for (const note of unmeasured) await this.#measure(note);

    for (const note of dueForDeletion(this.notes, clock.now()))
      if (this.#isUnchanged(note)) await this.#delete(note);
  }

  /** Records the size of retained data. Only an empty directory gets 0, because that makes it eligible for deletion. */
  async #measure(note: NotedVolume): Promise<void> {
    const { runtime, volumes, signal } = this.#options.cell();
    if (!(await runtime.volumes?.has(note.name, { signal }))) this.#forget(note.name);

    const isEmpty = await this.#options.hostPaths?.isEmptyFolder(note.source).catch(() => false);
    const bytes = isEmpty
      ? 0
      : await volumes.folders.sizeAt(note.source, { signal }).then(
          (size) => size || 1,
          () => undefined,
        );
    if (this.#isUnchanged(note)) this.#put({ ...note, bytes });
  }

  /** Whether the record is still current. A container may have reused the data in the meantime. */
  #isUnchanged(note: NotedVolume): boolean {
    return this.#notes.get(note.name) === note;
  }

  /**
   * Drops the records of data adopted as a Skep volume. Throws if the volume disk is unavailable, because adoptions
   * cannot be checked.
   */
  async #forgetAdopted(): Promise<void> {
    const { folders } = this.#options.cell().volumes;
    await folders.disk();
    for (const { docker } of await folders.list()) if (docker) this.#adopted.add(docker.name);
    for (const name of this.#adopted) this.#forget(name);
  }

  /** Deletes the Docker volume. Returns false if a container still mounts it. */
  async #delete(note: NotedVolume): Promise<boolean> {
    const { runtime, signal, log } = this.#options.cell();
    if (!(await runtime.volumes?.remove(note.name, { signal }))) return false;
    this.#forget(note.name);
    log.info('image_data.deleted', {
      of: userText(note),
      path: note.target,
      bytes: note.bytes,
      fate: note.fate,
    });
    return true;
  }

  #put(note: NotedVolume): void {
    const text = (note: NotedVolume | undefined) =>
      JSON.stringify(
        Object.entries(note ?? {})
          .filter(([, value]) => value !== undefined)
          .sort(([a], [b]) => (a < b ? -1 : 1)),
      );
    if (text(this.#notes.get(note.name)) === text(note)) return;
    this.#notes.set(note.name, note);
    this.#changed();
  }

  #forget(name: string): void {
    if (this.#notes.delete(name)) this.#changed();
  }

  #changed(): void {
    this.#isSaved = false;
    this.#loop?.wake();
    this.#options.onChange();
  }

  /** Writes the records to disk. Never throws, because a full disk must not block container removal. */
  async #save(): Promise<void> {
    if (this.#isSaved) return;
    this.#isSaved = true;
    await this.#options.imageFiles?.writeNotes([...this.notes]).catch((error: unknown) => {
      this.#isSaved = false;
      this.#options.log.warn('image_data.not_noted', { reason: messageOf(error) });
    });
  }
}

const namesOf = ({ imageVolumes = [] }: Container): string[] => imageVolumes.map(({ name }) => name);

/** Resolves the directory of a volume copy that a container mounts. */
async function rootOf(hostPaths: HostPaths, set: string, subpath = ''): Promise<string> {
  const { path: whole } = await hostPaths.resolve(set);
  const { path: root } = await hostPaths.resolve(`${whole}/${subpath}`);
  if (!isWithin(root, whole))
    throw new SkepError('InvalidRequest', `subpath ${subpath} resolves outside the volume`);
  return root;
}
