/** Measures volumes for a plan. The recorded size can be minutes old, and a new volume fills within seconds. */

import { measuredSchema } from '../../api/volumes/backup-asks.ts';
import { withDeadline } from '../../base/clock.ts';
import { SkepError } from '../../base/core/errors.ts';
import { someOf } from '../../base/core/text.ts';
import { withParts } from '../../base/core/with-parts.ts';
import type { CellId } from '../../model/ids.ts';
import type { Volume } from '../../model/volume.ts';
import { volumeText } from '../../model/volume-use.ts';
import { volumeKey } from '../../store/core/keys.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { type Asking, answerOn } from '../ask-cell.ts';

/** Short, because a user is waiting and the plan can fall back to the recorded size. */
const measureDeadlineMs = 3_000;

interface CurrentSizes {
  /** The state with the measured sizes. Nothing is stored. */
  readonly state: ClusterState;
  /** Returns the volume with its measured size, or else its recorded one. */
  readonly withSize: (volume: Volume) => Volume;
  /** Appends a caveat to an estimate if it relies on a recorded size. */
  readonly withCaveat: (text: string, volumes: readonly Volume[]) => string;
}

export async function measureVolumes(
  asking: Asking,
  state: ClusterState,
  volumes: readonly Volume[],
  signal: AbortSignal,
): Promise<CurrentSizes> {
  const measurable = [...new Map(volumes.map((one) => [one.id, one])).values()].filter(
    ({ driver, isNew, bytes }) => driver === undefined && (isNew !== true || bytes !== undefined),
  );
  const sizes = new Map<string, number | undefined>();
  await Promise.all(
    [...Map.groupBy(measurable, ({ home }) => home)].map(async ([home, group]) => {
      if (home === undefined || !state.cells.has(home)) return;
      // On failure, the plan uses the recorded size.
      const answer = await askSizes(asking, home, group, signal).catch(() => undefined);
      for (const [place, { id }] of group.entries()) sizes.set(id, answer?.sets[place]?.bytes);
    }),
  );
  signal.throwIfAborted();

  const withSize = (volume: Volume): Volume => ({ ...volume, bytes: sizes.get(volume.id) ?? volume.bytes });
  const all = new Map(state.volumes.all);
  for (const key of measurable.map(volumeKey)) {
    const record = all.get(key);
    if (record !== undefined) all.set(key, { ...record, value: withSize(record.value) });
  }

  return {
    state: withParts(state, { volumes: withParts(state.volumes, { all }) }),
    withSize,
    withCaveat(text, used) {
      const stale = used.filter(({ id, bytes }) => bytes !== undefined && sizes.get(id) === undefined);
      if (stale.length === 0) return text;
      const names = someOf([...new Set(stale.map(volumeText))], 3);
      return `${text} The size of ${names} could not be measured just now, so this estimate may be out of date.`;
    },
  };
}

function askSizes({ dispatcher, clock }: Asking, cellId: CellId, group: Volume[], outer: AbortSignal) {
  const volumes = group.map(({ id, data, domain, name, epoch }) => ({ id, data, domain, name, epoch }));
  const ask = { action: 'backup', backup: { action: 'measure', volumes } } as const;
  const late = () => new SkepError('Timeout', `host ${cellId} did not report the volume sizes in time`);
  return withDeadline(clock, measureDeadlineMs, outer, late, async (signal) => {
    const socket = await dispatcher.openStream(cellId, { kind: 'volume', ask }, { signal });
    // Closing the stream also stops the measurement on the host.
    const close = (): void => socket.close(1000, 'the request has ended');
    if (signal.aborted) close();
    signal.addEventListener('abort', close, { once: true });
    return await answerOn(socket, measuredSchema).finally(close);
  });
}
