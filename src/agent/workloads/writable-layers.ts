/**
 * Preserves the files that a Compose service writes outside its mounts. Its stopped container stays on the host, and
 * the instance's next container gets a copy of its changes. If the instance runs elsewhere instead, substantial data is
 * retained as an anonymous volume.
 */

import type { FilesAsk, InstanceFiles } from '../../api/workloads/container-files.ts';
import { isNoAnswer, messageOf, SkepError } from '../../base/core/errors.ts';
import { type Loop, startLoop } from '../../base/loop.ts';
import { type CellPresence, instanceFilesMax } from '../../model/cell.ts';
import { keepsFiles } from '../../model/container-files.ts';
import { instanceName } from '../../model/ids.ts';
import { withSidecarName } from '../../model/sidecar-use.ts';
import { volumeMounts } from '../../model/volume-use.ts';
import type { CellContext } from '../cell-context.ts';
import type { Container } from '../core/container.ts';
import { isSameSlot, mayReturn, predecessorOf } from '../core/predecessor.ts';
import { containersIn } from '../core/sidecars.ts';
import type { Instance } from './instance.ts';
import type { KeptContainers } from './kept-containers.ts';

const surveyEveryMs = 15 * 60_000;
const saveRetryMs = 15 * 60_000;

interface Options {
  readonly cell: CellContext;
  readonly kept: KeptContainers;
  instances(): readonly Instance[];
  /** Called when the presence changes. */
  onChange(): void;
}

const nameOf = ({ identity }: Container): string => instanceName(identity.guid, identity.index);

export class WritableLayers {
  readonly #options: Options;
  readonly #loop: Loop | undefined;
  /** The containers whose files no later container should get. */
  readonly #obsolete = new Set<string>();
  /** The running containers that had substantial data at their last survey. */
  readonly #withData = new Set<string>();
  readonly #saveFailedAt = new Map<string, number>();

  constructor(options: Options) {
    this.#options = options;
    const { clock, log, rng, signal, runtime } = options.cell;
    const pace = { everyMs: surveyEveryMs, debounceMs: 0, maxDelayMs: 0 };
    const pass = () => this.#surveyMovable();
    this.#loop =
      runtime.layers && startLoop({ name: 'container-files', clock, log, rng, signal, ...pace, pass });
  }

  get done(): Promise<void> | undefined {
    return this.#loop?.done;
  }

  appliesTo({ desired }: Instance): boolean {
    return this.#loop !== undefined && desired !== undefined && keepsFiles(desired);
  }

  forPresence(): Pick<CellPresence, 'instanceFiles'> {
    const running = this.#withData.size === 0 ? [] : this.#options.instances().flatMap(containersIn);
    const all = [...this.#options.kept.withFiles, ...running.filter(({ id }) => this.#withData.has(id))];
    const instanceFiles = [...new Set(all.map(nameOf))].sort().slice(0, instanceFilesMax);
    return instanceFiles.length === 0 ? {} : { instanceFiles };
  }

  /** Whether the exited container must stay for the instance's next start. */
  needs(instance: Instance, container: Container): boolean {
    const isKept = instance.desired ? this.appliesTo(instance) : container.identity.keepsFiles === true;
    return isKept && !this.#obsolete.has(container.id) && mayReturn(container, instance.assigned?.actual);
  }

  /** Frees the container's name for the instance's next container. */
  async setAside(container: Container): Promise<Container> {
    const { runtime, imageVolumes, signal } = this.#options.cell;
    imageVolumes.saw(container);
    await (await runtime.layers?.())?.setAside(container.id, signal);
    return (await runtime.inspect(container.id, { signal })) ?? container;
  }

  /**
   * Copies the previous container's changes into one that has not started yet. It can be repeated after an interruption,
   * because the previous container stays until the new one has run.
   */
  async restore(instance: Instance, next: Container | undefined): Promise<void> {
    if (next === undefined || !this.appliesTo(instance)) return;
    const { cell } = this.#options;
    const signal = AbortSignal.any([cell.signal, instance.launch?.signal ?? cell.signal]);
    const only = (identity: Container['identity']) => isSameSlot(identity, next.identity);
    const old = predecessorOf(next, await cell.runtime.list({ ...cell.owner(), signal, only }));
    if (old === undefined || this.#obsolete.has(old.id)) return;

    const { cellId } = cell.config;
    const { imageData, crashes } = instance.assigned?.actual ?? {};
    // The files are outdated if the instance has since run on another host.
    const isCurrent = [imageData?.cellId ?? cellId, crashes?.at(-1)?.cellId].includes(cellId);
    try {
      const isCopied = isCurrent && (await (await cell.runtime.layers?.())?.copy(old.id, next.id, signal));
      if (!isCopied) await this.#save(old, signal);
    } catch (cause) {
      if (isNoAnswer(cause)) throw cause;
      const message = `${messageOf(cause)}. To start without the previous container's files: skep restart --recreate ${instance.guid}`;
      throw new SkepError('InsufficientResources', message, { cause });
    }
  }

  /**
   * Releases a container whose instance is running again, after saving any data that its replacement did not get.
   * Returns the containers to remove.
   */
  async release(old: Container, isOutdated: boolean): Promise<Container[]> {
    const { cell, kept, instances, onChange } = this.#options;
    if (cell.clock.monotonic() - (this.#saveFailedAt.get(old.id) ?? -Infinity) < saveRetryMs) return [];
    const isCopied = instances()
      .flatMap(containersIn)
      .some(
        ({ identity, startedAt = 0 }) =>
          isSameSlot(identity, old.identity) && startedAt >= (old.finishedAt ?? 0),
      );
    try {
      const isSaved =
        !isOutdated && !isCopied && !this.#obsolete.has(old.id) && (await this.#save(old, cell.signal));
      this.#obsolete.add(old.id);
      return kept.releaseFiles(old.id, isSaved);
    } catch (error) {
      this.#saveFailedAt.set(old.id, cell.clock.monotonic());
      cell.log.warn('instance.files_not_saved', { instance: nameOf(old), reason: messageOf(error) });
      return [];
    } finally {
      onChange();
    }
  }

  /** Returns the instances that have files outside their mounts, or discards those files at the next start. */
  async answer({ instances, discard }: FilesAsk, signal: AbortSignal): Promise<InstanceFiles[]> {
    const names = new Set(instances);
    const current = this.#options.instances().flatMap(containersIn);
    const asked = [...current, ...this.#options.kept.withFiles].filter((one) => names.has(nameOf(one)));
    if (discard === true) for (const { id } of asked) this.#obsolete.add(id);

    const found: InstanceFiles[] = [];
    for (const container of discard === true ? [] : asked)
      found.push(...(await this.#survey(container, signal)));
    return found;
  }

  /** Forgets containers that no longer exist. */
  keepOnly(ids: ReadonlySet<string>): void {
    const current = new Set(
      this.#options
        .instances()
        .flatMap(containersIn)
        .map(({ id }) => id),
    );
    for (const known of [this.#obsolete, this.#withData, this.#saveFailedAt])
      for (const id of known.keys()) if (!ids.has(id) && !current.has(id)) known.delete(id);
  }

  async #survey(container: Container, signal: AbortSignal): Promise<InstanceFiles[]> {
    const layers = await this.#options.cell.runtime.layers?.();
    const { example, directories = [] } = (await layers?.survey(container.id, signal)) ?? {};
    if (directories.length > 0) this.#withData.add(container.id);
    else this.#withData.delete(container.id);
    this.#options.onChange();

    const { guid, index, sidecar } = container.identity;
    return example === undefined ? [] : [{ guid, index, sidecar, example, directories }];
  }

  /** Tells automatic rebalancing which instances to leave alone. It never moves those with volumes. */
  async #surveyMovable(): Promise<void> {
    const movable = this.#options
      .instances()
      .filter((one) => this.appliesTo(one) && volumeMounts(one.desired ?? {}).length === 0);
    const { signal, log } = this.#options.cell;
    for (const container of movable.flatMap(containersIn))
      await this.#survey(container, signal).catch((error: unknown) =>
        log.debug('instance.files_not_checked', { instance: nameOf(container), reason: messageOf(error) }),
      );
  }

  /** Returns false if the container has no substantial data. */
  async #save(old: Container, signal: AbortSignal): Promise<boolean> {
    const { runtime, imageVolumes, log } = this.#options.cell;
    const volumes = (await (await runtime.layers?.())?.save(old.id, signal)) ?? [];
    await imageVolumes.retain(old, volumes);
    const instance = withSidecarName(nameOf(old), old.identity.sidecar);
    for (const { target } of volumes) log.info('instance.files_saved', { instance, path: target });
    return volumes.length > 0;
  }
}
