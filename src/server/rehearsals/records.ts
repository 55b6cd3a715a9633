/** Finds and changes the records of rehearsals. */

import { outcomeWords, rehearsalLabel } from '../../api/rehearsals/rehearsal-text.ts';
import { SkepError } from '../../base/core/errors.ts';
import { type Rehearsal, type RehearsalResult, withResult } from '../../model/rehearsal.ts';
import { clipReason } from '../../model/workload.ts';
import { keyOf, revisionKey, volumeKey } from '../../store/core/keys.ts';
import type { Put, StoredRecord } from '../../store/core/records.ts';
import type { ClusterState } from '../../store/core/state.ts';
import type { ApiContext, Call } from '../context.ts';
import { decodeRecord, put, putEvent, write } from '../write.ts';
import { drillThatCounts } from './core/last-drill.ts';

export const rehearsalKey = ({ name }: Pick<Rehearsal, 'name'>): string => keyOf('rehearsal', { name });

/** Holds the services of the copy. No application has a dot in its name, so none has this key. */
export const copyRevisionKey = ({ name, id }: Rehearsal): string => revisionKey(`${name}.${id}`, 1);

/** It stores the secrets of the copy, and removes only those. */
export const actorOf = ({ id }: Rehearsal): string => `rehearsal ${id}`;

/** The newest first. */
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
 * Changes the record, and other records in the same transaction. Throws `Cancelled` when the rehearsal has left the phase
 * in which it was seen.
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

/** The event of a result. */
export function resultLine(context: ApiContext, call: Call, rehearsal: Rehearsal): Put {
  const { application: subject, name, result } = rehearsal;
  const how = result && `${outcomeWords[result.outcome]}: ${result.text}`;
  const message = clipReason(`${rehearsalLabel(rehearsal)} ${name} ${how}`);
  return putEvent(context, call, { type: 'rehearsal.ended', subject, message });
}

/** Stores the result, for a drill also in the record of its volume. */
export function conclude(
  context: ApiContext,
  call: Call,
  seen: Rehearsal,
  { outcome, text }: Omit<RehearsalResult, 'at'>,
  { mayKeep = outcome !== 'cancelled', services = seen.services } = {},
): Promise<Rehearsal> {
  const result = { outcome, at: context.clock.now(), text: clipReason(text) };
  const drilled = [...context.replica.state.volumes.all.values()].flatMap(({ value }) =>
    seen.purpose === 'drill' && value.id === seen.key && outcome !== 'cancelled' ? volumeKey(value) : [],
  );
  const change = (stored: Rehearsal, [record]: readonly (StoredRecord | undefined)[]): Change => {
    const next = withResult({ ...stored, services }, result, mayKeep);
    if (stored.result !== undefined) return { next };
    const volume = decodeRecord('volume', record);
    const last = { at: result.at, hasPassed: outcome === 'passed', text: result.text, rehearsal: seen.name };
    const lastDrill = drillThatCounts(volume?.lastDrill, last, seen.at);
    const noted = volume && volume.id === seen.key ? [put(volumeKey(volume), { ...volume, lastDrill })] : [];
    return { next, puts: [resultLine(context, call, next), ...noted] };
  };
  return changeRehearsal(context, call, seen, change, drilled);
}
