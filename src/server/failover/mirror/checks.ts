/** What the leader's mirror monitors share: asking the primary, timing a condition, and saving a finding. */

import type { PrimaryStatus } from '../../../api/mirror/protocol.ts';
import type { Clock } from '../../../base/clock.ts';
import type { CellId } from '../../../model/ids.ts';
import { type Volume, volumeSchema } from '../../../model/volume.ts';
import { askCell } from '../../ask-cell.ts';
import { whileHostIsUp } from '../../away-cells.ts';
import type { ApiContext, Call } from '../../context.ts';
import { changeVolumes } from '../../volumes/change.ts';

export const askTimeoutMs = 10_000;

export const askPrimary = (
  context: ApiContext,
  call: Call,
  { id: volumeId }: Volume,
  home: CellId,
): Promise<PrimaryStatus> =>
  whileHostIsUp(context, home, call.signal, (signal) =>
    askCell(context, home, 'primaryStatus', { volumeId }, signal, askTimeoutMs),
  );

export class Conditions {
  readonly #clock: Clock;
  readonly #since = new Map<string, { readonly subject: unknown; readonly at: number }>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Returns how long a condition has held for the same subject. `false` means that it does not hold. */
  track(condition: string, subject: string | number | false): number {
    const now = this.#clock.monotonic();
    const known = this.#since.get(condition);
    if (subject !== false && known?.subject === subject) return now - known.at;

    this.#since.set(condition, { subject, at: now });
    return 0;
  }
}

const canonical = (volume: Volume): string => JSON.stringify(volumeSchema.parse(volume));

/** A finding applies only to the epoch that was checked. Skips the store if the cached record needs no change. */
export async function saveFinding(
  context: ApiContext,
  call: Call,
  volume: Volume,
  apply: (stored: Volume) => Volume,
  message?: string,
): Promise<Volume> {
  const change = (stored: Volume): Volume => {
    const next = stored.id === volume.id && stored.epoch === volume.epoch ? apply(stored) : stored;
    return canonical(next) === canonical(stored) ? stored : next;
  };
  if (change(volume) === volume) return volume;

  const event = message === undefined ? {} : ({ line: { type: 'volume.changed', message } } as const);
  const [changed = volume] = await changeVolumes(context, call, [volume], { change, ...event });
  return changed;
}
