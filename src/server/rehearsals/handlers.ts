/** Plans, begins, lists and ends rehearsals and drills. rehearsals/loop.ts does the work. */

import { closedTo } from '../../api/access.ts';
import { calendarToStore, nextRun } from '../../api/schedules/calendar.ts';
import { refuseUnclearZone } from '../../api/schedules/time-zone.ts';
import { SkepError } from '../../base/core/errors.ts';
import type { Rehearsal } from '../../model/rehearsal.ts';
import type { Volume } from '../../model/volume.ts';
import { volumeText } from '../../model/volume-use.ts';
import { clipReason } from '../../model/workload.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { personOf } from '../../wording/status/event-text.ts';
import { type ApiContext, type Call, currentState, type Handler, type HandlerInput } from '../context.ts';
import { changeVolumes } from '../volumes/change.ts';
import { existingVolume } from '../volumes/lookup.ts';
import { latestState } from '../write.ts';
import { beginRehearsal } from './begin.ts';
import { beginDrill } from './drills.ts';
import { failoverSubject } from './failover-drill.ts';
import { planFor } from './plan.ts';
import { conclude, rehearsalsOf } from './records.ts';
import { drillSubject, requestedSubject } from './subjects.ts';

async function planned(context: ApiContext, { params, body }: HandlerInput<'planRehearsal'>, call: Call) {
  const { pauseLimitMs, keepMs: _keepMs, ...request } = body;
  return await planFor(
    context,
    await requestedSubject(context, params.name, request, call),
    call,
    pauseLimitMs,
  );
}

const planRehearsal: Handler<'planRehearsal'> = async (context, input, call) =>
  (await planned(context, input, call)).plan;

const startRehearsal: Handler<'startRehearsal'> = async (context, input, call) =>
  await beginRehearsal(context, call, await planned(context, input, call), {
    purpose: 'up',
    keepMs: input.body.keepMs,
  });

const listRehearsals: Handler<'listRehearsals'> = async (context, { query }, call) => {
  const state = await currentState(context, call.signal);
  return { revision: state.revision, rows: rehearsalsOf(state, query.domain) };
};

function existing(state: ClusterState, { name, id }: HandlerInput<'getRehearsal'>['params']): Rehearsal {
  const rehearsal = state.rehearsals.get(id)?.value;
  if (rehearsal?.application === name) return rehearsal;
  throw new SkepError('ResourceNotFound', `${name} has no rehearsal "${id}"`, { hint: 'skep rehearsal ls' });
}

const getRehearsal: Handler<'getRehearsal'> = async (context, { params }, call) => {
  const state = await currentState(context, call.signal);
  // Another server may have just started the rehearsal.
  return existing(state.rehearsals.has(params.id) ? state : await latestState(context, call.signal), params);
};

const endRehearsal: Handler<'endRehearsal'> = async (context, { params }, call) => {
  // Retry if the leader advances the phase. This terminates because the phases are finite.
  for (;;) {
    const rehearsal = existing(await latestState(context, call.signal), params);
    // Application users cannot cancel drills, since that could hide a damaged backup or standby copy.
    const isDrill = rehearsal.purpose === 'drill' || rehearsal.purpose === 'failover';
    if (isDrill && call.caller?.application !== undefined) throw closedTo(call.caller);
    if (rehearsal.phase === 'removing' || rehearsal.phase === 'over') return rehearsal;
    try {
      return await conclude(context, call, rehearsal, {
        outcome: 'cancelled',
        text: `cancelled by ${personOf(call.actor)}`,
      });
    } catch (error) {
      if (call.signal.aborted || !(error instanceof SkepError) || error.code !== 'Cancelled') throw error;
    }
  }
};

const planDrill: Handler<'planDrill'> = async (context, { params }, call) => {
  const volume = existingVolume(await currentState(context, call.signal), params);
  return (await planFor(context, await drillSubject(context, volume, call.signal), call)).plan;
};

const startDrill: Handler<'startDrill'> = async (context, { params }, call) =>
  await beginDrill(context, call, existingVolume(await currentState(context, call.signal), params));

const plannedFailover = async (
  context: ApiContext,
  { params, body }: HandlerInput<'planFailoverDrill'>,
  call: Call,
) =>
  await planFor(context, await failoverSubject(context, params.name, call.signal), call, body.pauseLimitMs);

const planFailoverDrill: Handler<'planFailoverDrill'> = async (context, input, call) =>
  (await plannedFailover(context, input, call)).plan;

const startFailoverDrill: Handler<'startFailoverDrill'> = async (context, input, call) =>
  await beginRehearsal(context, call, await plannedFailover(context, input, call), { purpose: 'failover' });

const setDrill: Handler<'setDrill'> = async (context, { params, body: { schedule, timeZone } }, call) => {
  const since = context.clock.now();
  let nextAt: number | undefined;
  const change = ({ drill: before, ...volume }: Volume): Volume => {
    if (volume.backup === undefined)
      throw new SkepError('ResourceNotFound', `volume ${volumeText(volume)} has no backups`, {
        hint: `set a backup target first: skep volume backup-config ${volumeText(volume)} --to TARGET`,
      });
    const storedZone = (before ?? volume.backup).timeZone;
    const drill = { ...calendarToStore({ schedule, timeZone: timeZone ?? storedZone }, before), since };
    refuseUnclearZone(drill.timeZone, storedZone);
    nextAt = nextRun(drill, since);
    return nextAt === undefined ? volume : { ...volume, drill };
  };
  const line = {
    type: 'volume.changed',
    message: clipReason(`restore drill schedule set to ${schedule}`),
  } as const;
  await changeVolumes(context, call, [params], { change, line });
  return { nextAt };
};

export const rehearsalHandlers = {
  planRehearsal,
  startRehearsal,
  listRehearsals,
  getRehearsal,
  endRehearsal,
  planDrill,
  startDrill,
  planFailoverDrill,
  startFailoverDrill,
  setDrill,
};
