/**
 * Takes the snapshots that updates keep. The cell clones a volume while the old instance is still running, so only the
 * changes remain to be cloned after it stops.
 */
import type { AssignedVolume } from '../../api/volumes/volume-protocol.ts';
import { type Clock, pause } from '../../base/clock.ts';
import { messageOf, SkepError } from '../../base/core/errors.ts';
import { type Rng, randomName } from '../../base/core/rng.ts';
import type { Log } from '../../base/log.ts';
import { volumeText } from '../../model/volume-use.ts';
import type { CellVolumes } from './cell-volumes.ts';
import type { LocalCopy } from './directories.ts';
import { requirePoolSpace } from './free-space.ts';
import { pidsOf } from './pauses.ts';

/** The longest that other users of the volume are paused for a snapshot. */
export const snapshotPauseMs = 30_000;
/** A draft retains overwritten blocks, so it is removed if no update uses it within this time. */
export const draftKeptMs = 3_600_000;

interface Cell {
  readonly volumes: CellVolumes;
  readonly clock: Clock;
  readonly rng: Rng;
  readonly log: Log;
  readonly signal: AbortSignal;
}

/** An incomplete data set. The cell removes any that a crash leaves behind. */
interface Draft {
  readonly id: string;
  readonly copy: LocalCopy;
}

interface Waiting {
  /** Resolves to undefined if the draft failed. */
  readonly draft: Promise<Draft | undefined>;
  /** Aborts when an update claims the draft. */
  readonly taken: AbortController;
}

export const snapshotFailure = (record: AssignedVolume, cause: unknown): SkepError =>
  new SkepError(
    'InvalidStateTransition',
    `the snapshot of volume ${volumeText(record)} failed, so the update did not modify its data: ${messageOf(cause)}${cause instanceof SkepError && cause.hint ? `; ${cause.hint}` : ''}. To skip the snapshot, add --no-snapshot to 'skep update' or 'skep up'. Without a snapshot, you cannot roll back the data`,
  );

export class UpdateSnapshots {
  readonly #cell: Cell;
  /** Keyed by the ID of the source data set. */
  readonly #waiting = new Map<string, Waiting>();

  constructor(cell: Cell) {
    this.#cell = cell;
  }

  /**
   * Creates or refreshes a draft of the snapshot that the next start will take. If this fails, the start takes the
   * snapshot from scratch. Throws if the pool is too full, so that the update fails before the old instance stops.
   */
  async prepare(record: AssignedVolume, signal: AbortSignal): Promise<void> {
    await requirePoolSpace(this.#cell.volumes).catch((error: unknown) => {
      throw snapshotFailure(record, error);
    });

    const before = this.#claim(record);
    const draft = before.then((previous) => this.#catchUp(record, previous, signal));
    const waiting = { draft, taken: new AbortController() };
    this.#waiting.set(record.data, waiting);
    void this.#keep(record, waiting);
    await draft;
    signal.throwIfAborted();
  }

  /** The caller must hold the volume's lock. The snapshot includes every write before `at`. */
  async take(record: AssignedVolume, signal: AbortSignal): Promise<{ id: string; at: number }> {
    const { volumes } = this.#cell;
    const running = () => volumes.mounting(record.volumeId, signal);
    const { id, copy } = (await this.#claim(record)) ?? (await this.#begin(record));
    try {
      return await volumes.using(id, async () => {
        await requirePoolSpace(volumes);
        if ((await running()).length > 0) await copy.catchUp(signal);
        const { at } = await volumes.pauses.during(
          running,
          { limitMs: snapshotPauseMs, signal },
          (within, all) => copy.finish(pidsOf(all), within),
        );
        await volumes.folders.complete(id, { signal });
        return { id, at };
      });
    } catch (error) {
      await this.#remove(id);
      throw error;
    }
  }

  async #claim({ data }: AssignedVolume): Promise<Draft | undefined> {
    const waiting = this.#waiting.get(data);
    this.#waiting.delete(data);
    waiting?.taken.abort();
    return await waiting?.draft;
  }

  async #begin(record: AssignedVolume): Promise<Draft> {
    const { folders } = this.#cell.volumes;
    const id = randomName(this.#cell.rng);
    try {
      await folders.begin({ ...record, id });
      return { id, copy: await folders.copyInPasses(record.data, id, true) };
    } catch (error) {
      await this.#remove(id);
      throw error;
    }
  }

  async #catchUp(record: AssignedVolume, begun: Draft | undefined, signal: AbortSignal) {
    const { volumes, log } = this.#cell;
    let draft = begun;
    try {
      if (!(await volumes.canSnapshot(record.data))) return undefined;
      const { id, copy } = (draft ??= await this.#begin(record));
      await volumes.using(id, () => copy.catchUp(signal));
      return draft;
    } catch (error) {
      log.info('volume.snapshot_not_prepared', { volume: volumeText(record), reason: messageOf(error) });
      if (draft !== undefined) await this.#remove(draft.id);
      return undefined;
    }
  }

  async #keep(record: AssignedVolume, { draft, taken }: Waiting): Promise<void> {
    const { volumes, clock, signal } = this.#cell;
    const { id } = (await draft) ?? {};
    if (id === undefined) return;
    const isLate = await volumes.using(id, () =>
      pause(clock, draftKeptMs, AbortSignal.any([signal, taken.signal])),
    );
    if (!isLate || taken.signal.aborted) return;
    this.#waiting.delete(record.data);
    await this.#remove(id);
  }

  #remove(id: string): Promise<void> {
    const { volumes, signal } = this.#cell;
    return volumes.folders.remove(id, { signal }).catch(() => undefined);
  }
}
