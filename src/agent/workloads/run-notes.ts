/**
 * Local records that a restored store needs: the runs of one-shot instances, and the last starts of LRPs with mounts.
 */

import type { AssignedLrp } from '../../api/cells/cell-protocol.ts';
import type { Clock } from '../../base/clock.ts';
import { messageOf } from '../../base/core/errors.ts';
import type { Log } from '../../base/log.ts';
import type { CellPresence } from '../../model/cell.ts';
import type { KnownCause } from '../../model/crash-cause.ts';
import { writtenOnCell } from '../../model/data-places.ts';
import type { RecordedHostname } from '../../model/hostname.ts';
import { type LastStart, withStart } from '../../model/last-start.ts';
import { type Run, withRun } from '../../model/one-shot-run.ts';
import { isSameVolume, type VolumeId } from '../../model/volume-use.ts';
import type { Assigned } from '../core/assignments.ts';
import type { Container } from '../core/container.ts';
import { defaultHostname, runningHostname } from '../core/hostname.ts';
import { limit } from '../limit.ts';

export interface Notes {
  readonly runs: readonly Run[];
  readonly lastStarts: readonly LastStart[];
  /** Non-default hostnames of instances whose data is on this host but not in a volume. The newest is last. */
  readonly hostnames?: readonly RecordedHostname[] | undefined;
  /** The IDs of the containers that `skep host storage` last stopped while the agent was down. */
  readonly plannedStops?: readonly string[] | undefined;
}

const localHostnamesMax = 1_000;
export const noNotes: Notes = { runs: [], lastStarts: [] };

export interface RunFile {
  /** Returns empty notes if the file is unreadable. Never throws. */
  read(): Notes;
  write(notes: Notes): Promise<void>;
}

interface Options {
  readonly runFile?: RunFile | undefined;
  readonly clock: Pick<Clock, 'now'>;
  readonly log: Log;
  readonly signal: AbortSignal;
  assigned(): Assigned;
  /** Called when the presence fields change. */
  onChange(): void;
}

export class RunNotes {
  readonly #options: Options;
  readonly #writes = limit(1);
  #notes: Notes;

  constructor(options: Options) {
    this.#options = options;
    this.#notes = options.runFile?.read() ?? noNotes;
  }

  forPresence(): Pick<CellPresence, 'runs' | 'lastStarts'> {
    const { runs, lastStarts } = this.#notes;
    return {
      ...(runs.length > 0 && { runs: [...runs] }),
      ...(lastStarts.length > 0 && { lastStarts: [...lastStarts] }),
    };
  }

  /**
   * Returns the outcome to report instead of starting an instance that has or may have already run. Undefined if it may
   * start.
   */
  earlierEnd({ actual, run }: AssignedLrp): { reason: string; cause: KnownCause } | undefined {
    const own = this.#notes.runs.find((one) => one.instanceGuid === actual.instanceGuid && one.hasCompleted);
    const endedAt = own?.at ?? run?.completedAt;
    if (endedAt !== undefined)
      return {
        reason: 'It has already completed',
        cause: { code: 'exited', status: 0, endedAt, isEarlier: true },
      };
    if (run?.isHeld !== true) return undefined;
    return { reason: 'It may have run before the cluster state was restored', cause: { code: 'vanished' } };
  }

  /** Records a start. Call it before the instance's first container starts. */
  async noteStart(assigned: AssignedLrp, withAnonymousVolume?: string): Promise<void> {
    const { restoredAt, volumes } = this.#options.assigned();
    const idOf = (id: VolumeId) => volumes.records.find((one) => isSameVolume(one, id))?.volumeId;
    const start = { at: this.#options.clock.now(), restoredAt, withAnonymousVolume };
    const lastStarts = withStart(this.#notes.lastStarts, assigned.desired, idOf, start);
    if (lastStarts !== this.#notes.lastStarts) await this.#save(assigned.actual.guid, { lastStarts });
  }

  /** Anonymous volumes are known only once the container exists. */
  async noteAnonymousVolumes(
    assigned: AssignedLrp,
    { imageVolumes = [], identity }: Container,
  ): Promise<void> {
    const last = this.#notes.lastStarts.find(({ guid }) => guid === identity.guid);
    if (imageVolumes.length > 0 && last?.withAnonymousVolume !== identity.definition)
      await this.noteStart(assigned, identity.definition);
  }

  isPlannedStop({ id, state }: Container): boolean {
    return state === 'exited' && this.#notes.plannedStops?.includes(id) === true;
  }

  hostnameOf({ actual: { guid, index } }: AssignedLrp): string | undefined {
    return this.#notes.hostnames?.find((one) => one.service === guid && one.index === index)?.name;
  }

  /** Saves the hostname of a running container that writes to a bind mount or to its image's `VOLUME`. */
  async saveHostname(assigned: AssignedLrp, container: Container): Promise<void> {
    const { guid, index } = assigned.actual;
    const hasLocalData = container.imageVolumes?.length || writtenOnCell(assigned.desired, assigned.actual);
    const name = hasLocalData ? runningHostname(assigned, container) : undefined;
    if (name === undefined || name === (this.hostnameOf(assigned) ?? defaultHostname(guid, index))) return;

    const others = (this.#notes.hostnames ?? []).filter((one) => one.service !== guid || one.index !== index);
    await this.#save(guid, {
      hostnames: [...others, { service: guid, index, name }].slice(-localHostnamesMax),
    });
  }

  async noteRun(
    assigned: AssignedLrp | undefined,
    hasCompleted: boolean,
    at = this.#options.clock.now(),
  ): Promise<void> {
    if (assigned?.run === undefined) return;
    const { guid, index, instanceGuid = '' } = assigned.actual;
    const { restoredAt } = this.#options.assigned();
    const { hash } = assigned.run;
    const runs = withRun(this.#notes.runs, { guid, index, instanceGuid, hash, hasCompleted, at, restoredAt });
    await this.#save(guid, { runs });
  }

  /** On a full disk, the note is lost rather than blocking the instance. */
  async #save(guid: string, change: Partial<Notes>): Promise<void> {
    const { runFile, log, signal } = this.#options;
    this.#notes = { ...this.#notes, ...change };
    this.#options.onChange();
    await this.#writes
      .run(async () => await runFile?.write(this.#notes), signal)
      .catch((error: unknown) => log.warn('instance.run_not_noted', { of: guid, reason: messageOf(error) }));
  }
}
