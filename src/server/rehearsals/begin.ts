/**
 * Stores a planned rehearsal. The record is written first, so it lists everything that a crashed server could leave
 * behind.
 */

import { refusePastLimit } from '../../api/status/cluster-limits.ts';
import { messageOf, SkepError } from '../../base/core/errors.ts';
import { randomName } from '../../base/core/rng.ts';
import type { Rehearsal } from '../../model/rehearsal.ts';
import { encode } from '../../store/core/codec.ts';
import { applicationKey, secretKey, volumeKey } from '../../store/core/keys.ts';
import { rehearsalLabel } from '../../wording/rehearsals/rehearsal-text.ts';
import type { ApiContext, Call } from '../context.ts';
import { storeSecret } from '../secrets/handlers.ts';
import { decodeRecord, put, putEvent, write } from '../write.ts';
import { type Planned, refuseMore } from './plan.ts';
import { actorOf, changeRehearsal, conclude, copyRevisionKey, rehearsalKey } from './records.ts';

export type Why = Pick<Rehearsal, 'purpose' | 'key' | 'keepMs'>;

export async function beginRehearsal(
  context: ApiContext,
  call: Call,
  { draft, volumes, plan }: Planned,
  why: Why,
): Promise<Rehearsal> {
  const { replica, clock, rng } = context;
  const [now, { name }] = [clock.now(), draft.revision];
  const rehearsal: Rehearsal = {
    v: 1,
    name,
    id: randomName(rng),
    application: plan.application,
    ...why,
    by: call.actor,
    at: now,
    phase: draft.secrets.length > 0 ? 'preparing' : 'copying',
    since: now,
    pauseLimitMs: plan.pauseLimitMs,
    volumes: volumes.map(({ copied }) => copied),
    secrets: draft.secrets.map(({ kind, name: own }) => ({ kind, name: own })),
    services: [...draft.services],
    notes: plan.notes,
  };
  const key = rehearsalKey(rehearsal);
  const fresh = [key, applicationKey(name), ...volumes.map(({ record }) => volumeKey(record))];
  const keys = [...fresh, ...draft.secrets.map(secretKey), { unique: 'rehearsals' }];
  const hold = { text: 'its data is being copied', since: now };
  const { revision } = await write(context, call, keys, ([report, ...records]) => {
    // A restored copy may reuse the name of one that was removed.
    if ((decodeRecord('rehearsal', report)?.phase ?? 'over') !== 'over' || records.some(Boolean))
      throw new SkepError('Busy', `the name ${name} is already in use`, { hint: 'try again' });
    refuseMore(replica.state, plan.application);
    refusePastLimit('volume', replica.state.volumes.all.size, volumes.length);
    const message = `${rehearsalLabel(rehearsal)} ${name} started`;
    const puts = [
      put(key, rehearsal),
      { key: copyRevisionKey(rehearsal), value: encode('revision', draft.revision) },
      ...volumes.map(({ record, copied }) =>
        put(volumeKey(record), copied.from ? { ...record, hold } : record),
      ),
      putEvent(context, call, { type: 'rehearsal.started', subject: plan.application, message }),
    ];
    return { puts, result: undefined };
  });
  if (rehearsal.phase === 'copying') return rehearsal;
  // The guard stops further writes if the leader abandons the rehearsal.
  const storing = { ...call, actor: actorOf(rehearsal), guards: [{ key, revision }] };
  try {
    for (const { value, ...id } of draft.secrets)
      await storeSecret(context, storing, id, async () => value, { from: undefined, skips: undefined });
  } catch (error) {
    return await conclude(context, call, rehearsal, { outcome: 'failed', text: messageOf(error) });
  }
  return await changeRehearsal(context, call, rehearsal, (stored) => ({
    next: { ...stored, phase: 'copying', since: clock.now() },
  }));
}
