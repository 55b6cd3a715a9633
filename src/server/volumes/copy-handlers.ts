/** Handlers that start moves and syncs and change standby settings. The leader runs the jobs. */

import { SkepError } from '../../base/core/errors.ts';
import { randomName } from '../../base/core/rng.ts';
import { spanOf } from '../../base/core/words.ts';
import type { CellId } from '../../model/ids.ts';
import { standbyHostOf, type Volume } from '../../model/volume.ts';
import { hasSwitched, type JobOf, jobLabels } from '../../model/volume-job.ts';
import { isMirrored } from '../../model/volume-protection.ts';
import { standbySettingSchema } from '../../model/volume-standby.ts';
import { volumeMounts, volumesOf, volumeText } from '../../model/volume-use.ts';
import { standbyCopyOf, whyNoStandby, withStandby } from '../../rules/standby.ts';
import { dependsOnSize, pauseOutlook } from '../../rules/standby-pause.ts';
import { withJob } from '../../rules/volume-jobs.ts';
import { isEngineDown } from '../../store/core/failover.ts';
import { volumeKey } from '../../store/core/keys.ts';
import { movingWith } from '../../store/core/move-groups.ts';
import { failoverGroupOf } from '../../store/core/recovery-groups.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { volumeOf } from '../../store/core/volumes.ts';
import { type ApiContext, type Call, currentState, type Handler } from '../context.ts';
import { noSuchCell, noSuchLrp } from '../lookup.ts';
import { ensureVolume } from '../mounts/admit.ts';
import { decodeRecord, latestState, put, putEvent, write } from '../write.ts';
import { changeVolumes } from './change.ts';
import { measureVolumes } from './current-sizes.ts';
import { refuseLaterState } from './later-state.ts';
import { existingVolume } from './lookup.ts';
import { refuseTarget } from './move.ts';
import { refuseOutsideWriters } from './outside-writers.ts';
import { pauseFacts } from './pause-facts.ts';
import { hasSet, refuseFixed, togetherWith, whyOtherOwners } from './targets.ts';

const refusal = (message: string, hint: string) => new SkepError('InvalidStateTransition', message, { hint });

/** Returns the volume's home cell. Throws unless that cell can send the data now. */
export function requireHomeWithData(state: ClusterState, volume: Volume): CellId {
  const { home, data, isNew } = volume;
  const text = volumeText(volume);
  if (home === undefined || isNew === true)
    throw refusal(`volume ${text} has no data yet`, 'try again after a container has mounted the volume');
  if (hasSet(state, { cellId: home, id: data })) return home;

  const copy = standbyCopyOf(volume);
  const hint =
    copy && hasSet(state, copy)
      ? `to fail over to its standby copy: skep volume takeover ${text}`
      : `for details: skep volume show ${text}`;
  throw refusal(
    `volume ${text} is on ${home}, which ${state.cells.has(home) ? 'cannot find its data' : 'is down'}`,
    hint,
  );
}

/** An ordinary move needs Docker to stop the containers. */
export function refuseEngineDown(state: ClusterState, volume: Volume): void {
  if (!isEngineDown(state, volume.home)) return;
  throw refusal(
    `volume ${volumeText(volume)} is on ${volume.home}, where Docker is not responding`,
    `restart Docker there, or see other options: skep volume show ${volumeText(volume)}`,
  );
}

export function requireCell(state: ClusterState, cellId: CellId): void {
  if (!state.cells.has(cellId) && state.roster?.value.cells[cellId] === undefined)
    throw noSuchCell(state, cellId);
}

const moveVolume: Handler<'moveVolume'> = async (context, { params, body: { cell: to, alone } }, call) => {
  const state = await currentState(context, call.signal);
  const volume = existingVolume(state, params);
  const all = movingWith(state, volume, alone);
  const volumes = all.map(volumeText);
  if (volume.job?.kind === 'move' && volume.job.to === to)
    return { job: volume.job.id, from: volume.job.from, volumes };

  for (const volume of all) refuseFixed(state, volume);
  for (const volume of all) refuseLaterState(state, volume);
  for (const volume of all) refuseOutsideWriters(state, volume);
  requireCell(state, to);
  if (volume.home === to) throw new SkepError('ResourceExists', `volume ${volumes[0]} is already on ${to}`);
  const from = requireHomeWithData(state, volume);
  refuseEngineDown(state, volume);
  refuseTarget(context, all, to);

  const move = { to, ...(all.length > togetherWith(state, volume).length && { isApplication: true }) };
  return { job: await startMove(context, call, all, () => move), from, volumes };
};

/** Starts a move job and returns its ID. */
export async function startMove(
  context: ApiContext,
  call: Call,
  volumes: readonly Volume[],
  moveOf: (volume: Volume) => Pick<JobOf<'move'>, 'to' | 'isApplication' | 'blockedPair'>,
  id = randomName(context.rng),
): Promise<string> {
  const job = {
    kind: 'move',
    id,
    by: call.actor,
    since: context.clock.now(),
    volumes: volumes.length,
  } as const;

  await changeVolumes(context, call, volumes, {
    change(stored) {
      const from = requireHomeWithData(context.replica.state, stored);
      const seen = volumes.find((volume) => volume.id === stored.id);
      if (seen?.home === from) return withJob(stored, { ...job, ...moveOf(seen), from });
      throw new SkepError('ResourceConflict', `volume ${volumeText(stored)} has just moved to ${from}`, {
        hint: 'try again',
      });
    },
    line: (stored) => ({
      type: 'volume.changed',
      message: `requested a move from ${stored.home} to ${moveOf(stored).to}`,
    }),
  });
  return id;
}

/** Cancels a volume's job. If the volume is held after a failed restore, allows it to start empty. */
const cancelVolumeJob: Handler<'cancelVolumeJob'> = async (context, { params }, call) => {
  await currentState(context, call.signal);
  const [volume] = await changeVolumes(context, call, [params], {
    change: (stored) =>
      letBeginEmpty(stored, call.actor, context.clock.now()) ?? cancelJob(stored, call.actor),
    line: ({ job }) => ({
      type: 'volume.changed',
      message:
        job === undefined
          ? 'set to start with no data'
          : `requested cancellation of the ${jobLabels[job.kind]}`,
    }),
  });

  if (volume?.job !== undefined) return { job: volume.job.id, text: jobLabels[volume.job.kind] };
  return { job: volume?.ended?.['restore']?.id ?? '', text: jobLabels.restore, beginsEmpty: true };
};

/** Releases the hold on a volume whose data never arrived. Returns undefined if there is no such hold. */
function letBeginEmpty(volume: Volume, actor: string, now: number): Volume | undefined {
  const { job, hold, ...idle } = volume;
  if (job !== undefined || hold === undefined) return undefined;

  // Restoring the store drops the job that was fetching the initial data, without recording an outcome.
  const cutOff = volume.isNew === true ? { id: volume.id, at: now } : undefined;
  const failed = volume.ended?.['restore'] ?? cutOff;
  if (failed === undefined) return undefined;

  const restore = {
    ...failed,
    outcome: 'cancelled',
    text: `${actor} set the volume to start empty`,
  } as const;
  return { ...idle, ended: { ...volume.ended, restore } };
}

/** Marks the job as cancelled so that the leader ends it. Throws if there is no job or it is too late to cancel. */
function cancelJob(volume: Volume, actor: string): Volume {
  const { job } = volume;
  const text = volumeText(volume);
  if (job === undefined)
    throw refusal(
      `no operation is in progress on volume ${text}`,
      `to see recent results: skep volume show ${text}`,
    );
  if (hasSwitched(volume))
    throw refusal(
      `volume ${text} has already been restored`,
      `to switch back to the previous data: skep volume use ${text}`,
    );
  if (job.kind === 'upgrade' && job.switched !== undefined)
    throw refusal(`volume ${text} has already been upgraded`, `to go back: skep rollback ${job.lrp} --data`);
  if (job.kind === 'move' && job.switched !== undefined)
    throw refusal(
      `volume ${text} is already on ${job.to}`,
      `to roll back: skep volume move ${text} ${job.from}`,
    );
  return job.cancelledBy === undefined ? { ...volume, job: { ...job, cancelledBy: actor } } : volume;
}

const onText = ({ everyMs }: { everyMs: number }) => `standby copy enabled, syncing every ${spanOf(everyMs)}`;

const planStandby: Handler<'planStandby'> = async (context, { body }, call) => {
  const state = await currentState(context, call.signal);
  const named = body.volumes.flatMap((id) => volumeOf(state, id) ?? []);
  const [first, ...others] = named.filter(({ driver }) => driver === undefined);
  const limitMs = body.pauseLimitMs ?? (first?.standby || standbySettingSchema.parse({})).pauseLimitMs;
  if (first === undefined) {
    const fresh = body.volumes.find((id) => volumeOf(state, id) === undefined);
    return fresh === undefined ? {} : pauseOutlook({ volume: volumeText(fresh), limitMs });
  }

  const [, ...kin] = togetherWith(state, first);
  const more = others.filter((volume) => volume !== first && !kin.includes(volume));
  const group = [first, ...kin, ...more] as const;
  const recorded = pauseFacts(state, group, limitMs);
  if (!dependsOnSize(recorded)) return pauseOutlook(recorded);

  const { withSize, withCaveat } = await measureVolumes(context, state, group, call.signal);
  const outlook = pauseOutlook(
    pauseFacts(state, [withSize(first), ...group.slice(1).map(withSize)], limitMs),
  );
  return { ...outlook, text: withCaveat(outlook.text, group) };
};

const setStandby: Handler<'setStandby'> = async (context, { params, body: { now, ...request } }, call) => {
  const state = await currentState(context, call.signal);
  const volume = existingVolume(state, params);
  const all = togetherWith(state, volume);
  for (const volume of all) refuseFixed(state, volume);
  if (now === true && isMirrored(volume))
    throw refusal(
      `volume ${volumeText(volume)} has a mirror, which syncs continuously`,
      `for its status: skep volume show ${volumeText(volume)}`,
    );
  if (request.cell) requireCell(state, request.cell);
  if (request.cell && request.cell === volume.home)
    throw new SkepError(
      'InvalidRequest',
      `${request.cell} already has the active copy of ${volumeText(volume)}`,
      {
        field: 'cell',
        hint: 'choose another host for the standby copy',
      },
    );
  const owners = request.cell ? whyOtherOwners(state, volume, request.cell) : undefined;
  if (owners !== undefined)
    throw new SkepError('InvalidStateTransition', owners, {
      hint: 'choose a host with the same userns-remap setting',
    });

  const old = volume.standby || standbySettingSchema.parse({});
  const setting = {
    everyMs: request.everyMs ?? old.everyMs,
    pauseLimitMs: request.pauseLimitMs ?? old.pauseLimitMs,
    cell: request.cell === null ? undefined : (request.cell ?? old.cell),
  };
  const since = context.clock.now();
  // Syncing one member alone would split its recovery group. Choosing another host leaves the group on purpose.
  const isGroupSync = now === true && (setting.cell ?? standbyHostOf(volume)) === standbyHostOf(volume);
  const isNamed = ({ id }: Volume): boolean => all.some((named) => named.id === id);
  const synced = [
    ...all,
    ...(isGroupSync ? failoverGroupOf(state, volume).filter((one) => !isNamed(one)) : []),
  ];
  const withSetting = (stored: Volume) => (isNamed(stored) ? withStandby(stored, setting, since) : stored);
  const job =
    now === true
      ? ({
          kind: 'copy',
          id: randomName(context.rng),
          by: call.actor,
          since,
          volumes: synced.length,
        } as const)
      : undefined;

  await changeVolumes(context, call, synced, {
    change(stored) {
      const next = withSetting(stored);
      if (job !== undefined) requireHomeWithData(state, stored);
      return job === undefined ? next : withJob(next, job);
    },
    line: (stored) =>
      withSetting(stored) === stored ? undefined : { type: 'volume.changed', message: onText(setting) },
  });
  return { job: job?.id, volumes: all.map(volumeText) };
};

const removeStandby: Handler<'removeStandby'> = async (context, { params }, call) => {
  const state = await latestState(context, call.signal);
  const all = togetherWith(state, existingVolume(state, params));
  await changeVolumes(context, call, all, {
    change(stored) {
      if (stored.failover !== undefined)
        throw refusal(
          `volume ${volumeText(stored)} needs its standby copy for automatic failover`,
          `disable failover first: skep volume failover ${volumeText(stored)} off`,
        );

      // The standby copy may be the only remaining copy.
      if (standbyCopyOf(stored) !== undefined) requireHomeWithData(state, stored);
      return withStandby(stored, false, context.clock.now());
    },
    line: { type: 'volume.changed', message: 'standby copy disabled' },
  });
  return { volumes: all.map(volumeText) };
};

/** Transaction size is limited. Volumes of additional instances inherit the setting from the first. */
const instancesMax = 16;

const setLrpStandby: Handler<'setLrpStandby'> = async (context, { params: { guid } }, call) => {
  const state = await currentState(context, call.signal);
  const lrp = state.desired.get(guid)?.value;
  if (lrp === undefined) throw noSuchLrp(state, guid);
  const length = volumeMounts(lrp).some(({ each }) => each)
    ? Math.min(Math.max(lrp.instances, 1), instancesMax)
    : 1;
  const all = Array.from({ length }, (_, index) => volumesOf(lrp, { index })).flat();
  const uses = [...new Map(all.map((use) => [use.name, use])).values()].filter(
    (use) => !volumeOf(state, use)?.driver,
  );
  const why = whyNoStandby(uses.length, lrp.everyCell);
  if (why !== undefined)
    throw new SkepError('InvalidRequest', `${guid} ${why}`, { hint: 'remove --standby' });

  const now = context.clock.now();
  const setting = standbySettingSchema.parse({});
  await write(context, call, uses.map(volumeKey), (records) => {
    const puts = uses.flatMap(({ mount, ...id }, place) => {
      const volume = ensureVolume(decodeRecord('volume', records[place]), id, now, () =>
        randomName(context.rng, 16),
      );
      const standby = { ...(volume.standby || { ...setting, since: now }), isForEach: mount.each };
      const line = { type: 'volume.changed', subject: volumeText(id), message: onText(standby) } as const;
      return [
        put(volumeKey(id), { ...volume, standby }),
        ...(volume.standby ? [] : [putEvent(context, call, line)]),
      ];
    });
    return { puts, result: undefined };
  });
  return { volumes: uses.map(volumeText) };
};

export const copyHandlers = {
  moveVolume,
  cancelVolumeJob,
  planStandby,
  setStandby,
  removeStandby,
  setLrpStandby,
};
