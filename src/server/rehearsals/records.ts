/** Finds and changes the records of rehearsals. */

import { SkepError } from '../../base/core/errors.ts';
import { type Rehearsal, type RehearsalResult, withResult } from '../../model/rehearsal.ts';
import { clipReason } from '../../model/workload.ts';
import { applicationKey, keyOf, revisionKey, volumeKey } from '../../store/core/keys.ts';
import type { Put, StoredRecord } from '../../store/core/records.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { outcomeWords, rehearsalLabel } from '../../wording/rehearsals/rehearsal-text.ts';
import type { ApiContext, Call } from '../context.ts';
import { decodeRecord, put, putEvent, write } from '../write.ts';
import { drillThatCounts } from './core/last-drill.ts';

export const rehearsalKey = ({ name }: Pick<Rehearsal, 'name'>): string => keyOf('rehearsal', { name });

/** The key for the copy's services. Application names cannot contain dots, so it never collides. */
export const copyRevisionKey = ({ name, id }: Rehearsal): string => revisionKey(`${name}.${id}`, 1);

/** The actor that stores the copy's secrets. Cleanup removes only secrets written by it. */
export const actorOf = ({ id }: Rehearsal): string => `rehearsal ${id}`;

/** Returns rehearsals, newest first. */
export const rehearsalsOf = ({ rehearsals }: ClusterState, application?: string): Rehearsal[] =>
  [...rehearsals.values()]
    .map(({ value }) => value)
    .filter((one) => (application ?? one.application) === one.application)
    .sort((a, b) => b.at - a.at);

interface Change {
  readonly next: Rehearsal;
  readonly puts?: readonly Put[];
  readonly deletes?: readonly string[];
}

/**
 * Updates the rehearsal and related records in one transaction. Throws `Cancelled` if its phase has changed since it
 * was read.
 */
export async function changeRehearsal(
  context: ApiContext,
  call: Call,
  seen: Rehearsal,
  change: (stored: Rehearsal, others: readonly (StoredRecord | undefined)[]) => Change,
  keys: readonly string[] = [],
): Promise<Rehearsal> {
  const key = rehearsalKey(seen);
  const { result } = await write(context, call, [key, ...keys], ([record, ...others]) => {
    const stored = decodeRecord('rehearsal', record);
    if (stored?.id !== seen.id || stored.phase !== seen.phase)
      throw new SkepError('Cancelled', `${seen.name} was modified concurrently`, { hint: 'try again' });
    const { next, puts = [], deletes } = change(stored, others);
    return { puts: [...(next === stored ? [] : [put(key, next)]), ...puts], deletes, result: next };
  });
  return result;
}

/** Builds the event that reports a rehearsal's result. */
export function resultLine(context: ApiContext, call: Call, rehearsal: Rehearsal): Put {
  const { application: subject, name, result } = rehearsal;
  const how = result && `${outcomeWords[result.outcome]}: ${result.text}`;
  const message = clipReason(`${rehearsalLabel(rehearsal)} ${name} ${how}`);
  return putEvent(context, call, { type: 'rehearsal.ended', subject, message });
}

/** Stores the result. A drill's result is also stored on its volume or application. */
export function conclude(
  context: ApiContext,
  call: Call,
  seen: Rehearsal,
  { outcome, text }: Omit<RehearsalResult, 'at'>,
  { mayKeep = outcome !== 'cancelled', services = seen.services } = {},
): Promise<Rehearsal> {
  const result = { outcome, at: context.clock.now(), text: clipReason(text) };
  const drilled = outcome === 'cancelled' ? [] : drilledKeys(context.replica.state, seen);
  const change = (stored: Rehearsal, [record]: readonly (StoredRecord | undefined)[]): Change => {
    const next = withResult({ ...stored, services }, result, mayKeep);
    if (stored.result !== undefined) return { next };
    return { next, puts: [resultLine(context, call, next), ...lastDrillPuts(seen, result, record)] };
  };
  return changeRehearsal(context, call, seen, change, drilled);
}

function drilledKeys({ volumes }: ClusterState, { purpose, application, key }: Rehearsal): string[] {
  if (purpose === 'failover') return [applicationKey(application)];
  return [...volumes.all.values()].flatMap(({ value }) =>
    purpose === 'drill' && value.id === key ? volumeKey(value) : [],
  );
}

function lastDrillPuts(
  drill: Rehearsal,
  { at, outcome, text }: RehearsalResult,
  record: StoredRecord | undefined,
): Put[] {
  const last = { at, hasPassed: outcome === 'passed', text, rehearsal: drill.name };
  if (drill.purpose === 'failover') {
    const application = decodeRecord('application', record);
    const lastDrill = drillThatCounts(application?.lastDrill, last, drill.at);
    return application ? [put(applicationKey(application.name), { ...application, lastDrill })] : [];
  }

  const volume = decodeRecord('volume', record);
  const lastDrill = drillThatCounts(volume?.lastDrill, last, drill.at);
  return volume && volume.id === drill.key ? [put(volumeKey(volume), { ...volume, lastDrill })] : [];
}
