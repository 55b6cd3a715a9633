/** Checks this host's standby copies regularly, and fingerprints each snapshot and old copy once. */

import { addsFinding, type CopyCheck } from '../../api/volumes/copy-checks.ts';
import type { AssignedVolume } from '../../api/volumes/volume-protocol.ts';
import { messageOf } from '../../base/core/errors.ts';
import { type KeyedQueue, keyedQueue } from '../../base/keyed-queue.ts';
import type { CellContext } from '../cell-context.ts';
import { checkCopy } from './check-copy.ts';
import type { SetLabel } from './core/set-label.ts';

/** The minimum time between checks of a copy, which grows for copies that are slow to scan. */
export const checkRest = { minMs: 45_000, factor: 50 } as const;

type AssignedSet = AssignedVolume['sets'][number];

function needsCheck({ kind, fingerprint, damage }: AssignedSet, label: SetLabel): boolean {
  // A restored store may not know that the copy has been activated.
  if (label.hasCounted === true && (kind !== 'aside' || label.replacedIn === undefined)) return false;

  return kind === 'standby' || (kind !== undefined && (fingerprint ?? damage) === undefined);
}

export class CopyChecker {
  readonly #cell: CellContext;
  readonly #queue: KeyedQueue<string>;
  /** Monotonic times, by copy ID. */
  readonly #dueAt = new Map<string, number>();

  constructor(cell: CellContext) {
    this.#cell = cell;
    this.#queue = keyedQueue(2, (set, error) => {
      if (!cell.signal.aborted) cell.log.warn('volume.check_failed', { set, reason: messageOf(error) });
    });
  }

  startDueChecks(labels: readonly SetLabel[], records: readonly AssignedVolume[]): void {
    const onDisk = new Map(labels.map((label) => [label.id, label]));
    for (const id of this.#dueAt.keys()) if (!onDisk.has(id)) this.#dueAt.delete(id);

    for (const record of records) {
      for (const set of record.sets) {
        const label = onDisk.get(set.id);
        if (label?.isComplete && needsCheck(set, label)) this.#startIfDue(record, set, label);
      }
    }
  }

  #startIfDue(record: AssignedVolume, set: AssignedSet, label: SetLabel): void {
    const { clock } = this.#cell;
    const isJustSynced = set.fingerprint !== undefined && Math.abs(clock.now() - label.at) < checkRest.minMs;
    if (isJustSynced || clock.monotonic() < (this.#dueAt.get(set.id) ?? -Infinity)) return;

    this.#dueAt.set(set.id, Infinity);
    this.#queue.push(set.id, async () => {
      const { volumes, signal } = this.#cell;
      let restMs: number = checkRest.minMs;
      try {
        if (label.hasCounted === true && (await this.#isMounted(label))) return;

        const startedAt = clock.monotonic();
        const copy = { volumeId: record.volumeId, setId: set.id, expected: set.fingerprint };
        const check = await checkCopy({ folders: volumes.folders, clock, signal }, copy);
        restMs = Math.max(restMs, checkRest.factor * (clock.monotonic() - startedAt));
        if (addsFinding(set, check)) await this.#report(record, set.id, check);
      } finally {
        this.#dueAt.set(set.id, clock.monotonic() + restMs);
      }
    });
  }

  /** After a failover, containers may write to the old copy until they have stopped. */
  async #isMounted({ id, volumeId }: SetLabel): Promise<boolean> {
    const running = await this.#cell.volumes.mounting(volumeId, this.#cell.signal);
    return running.some(({ identity }) => identity.volumes?.some(({ setId }) => setId === id));
  }

  async #report(
    { domain, name, volumeId, epoch }: AssignedVolume,
    id: string,
    check: CopyCheck,
  ): Promise<void> {
    const { links, signal } = this.#cell;
    const checked = { domain, name, volumeId, epoch, id, ...check };
    await links.request('reportVolumes', { sizes: [], deleted: [], checked }, { signal });
  }
}
