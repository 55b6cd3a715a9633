/** Schedules and starts restore drills. */

import { nextRun } from '../../api/schedules/calendar.ts';
import { SkepError } from '../../base/core/errors.ts';
import type { Rehearsal } from '../../model/rehearsal.ts';
import { isFuture, latestPast } from '../../model/stored-time.ts';
import type { Volume } from '../../model/volume.ts';
import { volumeText } from '../../model/volume-use.ts';
import type { ClusterState } from '../../store/core/state.ts';
import type { ApiContext, Call } from '../context.ts';
import { changeVolumes } from '../volumes/change.ts';
import { beginRehearsal } from './begin.ts';
import { isTermOver, mayPass, refusalText } from './demand.ts';
import { planFor } from './plan.ts';
import { rehearsalsOf } from './records.ts';
import { drillSubject } from './subjects.ts';

/** How long a due drill waits for an unavailable cell or store before it fails. */
export const patienceMs = 3_600_000;

/** Caches due times, because a time zone calculation takes a millisecond. */
const known = new WeakMap<Volume, number | undefined>();

/** Missed runs result in a single catch-up run. */
function dueAt(volume: Volume, now: number): number | undefined {
  const { drill, lastDrill, backup } = volume;
  if (drill === undefined || backup === undefined) return undefined;
  if (isFuture(Math.max(drill.since, lastDrill?.at ?? 0), now))
    return nextRun(drill, latestPast(now, drill.since, lastDrill?.at));
  if (!known.has(volume)) known.set(volume, nextRun(drill, Math.max(drill.since, lastDrill?.at ?? 0)));
  return known.get(volume);
}

/** Returns the volume whose drill is next. Drills run one at a time, because each uses disk space and bandwidth. */
export function nextDrill(
  state: ClusterState,
  now: number,
): { readonly volume: Volume; readonly at: number } | undefined {
  const drills = rehearsalsOf(state).filter(({ purpose }) => purpose === 'drill');
  if (drills.some(({ phase }) => phase !== 'over')) return undefined;
  const all = [...state.volumes.all.values()].flatMap(({ value: volume }) => {
    const due = dueAt(volume, now);
    if (due === undefined || volume.drill === undefined) return [];
    // A cancelled drill leaves no result on the volume.
    const begunAt = drills.find(({ key, at }) => key === volume.id && !isFuture(at, now))?.at ?? 0;
    return { volume, at: begunAt < due ? due : (nextRun(volume.drill, begunAt) ?? Infinity) };
  });
  return all.sort((a, b) => a.at - b.at)[0];
}

export async function beginDrill(context: ApiContext, call: Call, volume: Volume): Promise<Rehearsal> {
  const planned = await planFor(context, await drillSubject(context, volume, call.signal), call);
  return await beginRehearsal(context, call, planned, { purpose: 'drill', key: volume.id });
}

/** A drill that cannot start is recorded as failed, since the backup remains unverified. */
export async function beginDueDrill(
  context: ApiContext,
  call: Call,
  volume: Volume,
  at: number,
): Promise<void> {
  try {
    await beginDrill(context, call, volume);
  } catch (error) {
    const leaderSince = context.replica.state.leader?.value.since ?? 0;
    const isEarly = context.clock.now() - Math.max(at, leaderSince) < patienceMs;
    if (isTermOver(call, error) || (mayPass(error) && isEarly)) throw error;
    const lastDrill = { at: context.clock.now(), hasPassed: false, text: refusalText(error) };
    await changeVolumes(context, call, [volume], {
      change(stored) {
        if (stored.id === volume.id) return { ...stored, lastDrill };
        throw new SkepError(
          'ResourceConflict',
          `volume ${volumeText(volume)} was replaced during the operation`,
        );
      },
      line: { type: 'volume.failed', message: `its restore drill failed: ${lastDrill.text}` },
    });
  }
}
