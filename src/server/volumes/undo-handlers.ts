/** Handlers that undo an update and let an operator choose the active copy. */

import type { SetRow } from '../../api/volumes/undo-routes.ts';
import { SkepError } from '../../base/core/errors.ts';
import { randomName } from '../../base/core/rng.ts';
import { spanOf } from '../../base/core/words.ts';
import type { Volume } from '../../model/volume.ts';
import { latestEpoch } from '../../model/volume-disk.ts';
import { isSameVolume, type VolumeId, volumeText } from '../../model/volume-use.ts';
import { withJob, withoutJob } from '../../rules/volume-jobs.ts';
import { discardKey, volumeKey } from '../../store/core/keys.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { usersOf, volumeOf } from '../../store/core/volumes.ts';
import { setText } from '../../wording/volumes/volume-text.ts';
import { currentState, type Handler } from '../context.ts';
import { refuseRemoved } from '../lookup.ts';
import { type Found, foundSets, laterSet } from '../mounts/found.ts';
import { undoPlan } from '../mounts/undo-plan.ts';
import { followWarnings, pauseFollowing } from '../records/gitops.ts';
import { decodeRecord, put, putEvent, write } from '../write.ts';
import { changeVolumes } from './change.ts';
import { noSuchVolume } from './lookup.ts';
import { withPointOffer } from './points/undo-offer.ts';

const planUndo: Handler<'planUndo'> = async (context, { params: { guid }, query }, call) => {
  const state = await currentState(context, call.signal);
  const desired = refuseRemoved(state, guid, state.desired.get(guid)?.value);
  try {
    const plan = undoPlan(state, desired, query.to);
    return { ...plan, warnings: [...plan.warnings, ...followWarnings(state, desired.domain, true)] };
  } catch (error) {
    if (!(error instanceof SkepError) || error.code !== 'ResourceNotFound') throw error;
    throw await withPointOffer(context, error, { desired, wanted: query.to }, call.signal);
  }
};

/** Begins the undo that the operator was shown. Throws when the plan has changed since. */
const startUndo: Handler<'startUndo'> = async (context, { params: { guid }, body }, call) => {
  const state = await currentState(context, call.signal);
  const desired = refuseRemoved(state, guid, state.desired.get(guid)?.value);

  const { from, to, volumes } = undoPlan(state, desired, body.to);
  const snapshots = volumes.flatMap(({ snapshot }) => snapshot?.id ?? []);
  if (from !== body.from || snapshots.join() !== body.snapshots.join()) {
    const message = `${guid} or its snapshots have changed since the plan: nothing was changed`;
    throw new SkepError('ResourceConflict', message, { hint: 'try again' });
  }

  const begun = { id: randomName(context.rng), by: call.actor, since: context.clock.now() };
  await changeVolumes(context, call, volumes, {
    change(volume) {
      const snapshot = volumes.find((member) => isSameVolume(member, volume))?.snapshot?.id;
      return withJob(volume, {
        kind: 'undo',
        ...begun,
        volumes: volumes.length,
        lrp: guid,
        lrpEpoch: desired.epoch,
        from,
        to,
        snapshot,
      });
    },
  });
  await pauseFollowing(context, call, desired.domain, 'rollback');
  return { job: begun.id };
};

const listVolumeSets: Handler<'listVolumeSets'> = async (context, { params }, call) => {
  const state = await currentState(context, call.signal);
  const home = volumeOf(state, params)?.home;
  return {
    rows: setRows(state, params, context.clock.now()),
    users: usersOf(state, params).map(({ guid }) => guid),
    ...(home !== undefined && !state.cells.has(home) && { awayHome: home }),
  };
};

/** Lists a volume's sets. Sets found on a cell override the record's entries, because the disk is more recent. */
function setRows(state: ClusterState, id: VolumeId, now: number): SetRow[] {
  const volume = volumeOf(state, id);
  const found = foundSets(state, id);
  if (volume === undefined && found.length === 0) throw noSuchVolume(state, id);

  const { home, data = '', epoch = 1, isNew, sets = [] } = volume ?? {};
  const current = { id: data, epoch, kind: 'current', text: `active copy on ${home}` } as const;
  const named: SetRow[] = [
    ...(home === undefined || isNew === true ? [] : [{ ...current, cellId: home }]),
    ...sets.map((set) => ({
      id: set.id,
      cellId: set.cellId,
      epoch: set.epoch,
      kind: set.kind,
      text: setText(set, now),
    })),
  ];

  const isMissing = ({ id, cellId }: SetRow) =>
    state.cells.get(cellId)?.value.volumeDisk?.missing?.includes(id);
  return [
    ...named
      .filter((row) => !found.some((set) => set.id === row.id))
      .map((row) => (isMissing(row) ? { ...row, text: `${row.text}; missing from disk` } : row)),
    ...found.map(
      (set): SetRow => ({
        id: set.id,
        cellId: set.cellId,
        epoch: set.epoch,
        kind: 'found',
        text: foundText(set, now),
      }),
    ),
  ];
}

function foundText({ cellId, folder, hasCounted, replacedIn, at }: Found, now: number): string {
  const what =
    hasCounted !== true ? 'copy created' : replacedIn === undefined ? 'copy activated' : 'copy replaced';
  return `${what}${at === undefined ? '' : ` ${spanOf(now - at)} ago`}, on ${cellId} in ${folder}`;
}

/**
 * Makes a set the active copy. A set of this volume needs a switch job; a set of an earlier volume is adopted
 * immediately.
 */
const useVolumeSet: Handler<'useVolumeSet'> = async (context, { params, body }, call) => {
  const state = await currentState(context, call.signal);
  const now = context.clock.now();
  const subject = volumeText(params);
  const set = usableSet(state, params, body.set, now);
  const { volumeId, leastEpoch } = findOwner(state, params, set);

  const key = volumeKey(params);
  const keys = [key, discardKey(set.cellId, set.id)];
  const { result } = await write<{ job?: string }>(context, call, keys, ([record, discard]) => {
    const volume = decodeRecord('volume', record);
    if (discard !== undefined)
      throw new SkepError('ResourceNotFound', `${subject}@${set.id} was removed during the operation`);

    if (volume?.id === volumeId) {
      const begun = { id: randomName(context.rng), by: call.actor, since: now };
      const job = { kind: 'switch', ...begun, set: { id: set.id, cellId: set.cellId }, leastEpoch } as const;
      return { puts: [put(key, withJob(volume, job))], result: { job: job.id } };
    }

    // Nothing has run on a new volume, so there is nothing to stop.
    refuseOverwrite(subject, volume, set);
    const data = { id: volumeId, home: set.cellId, epoch: leastEpoch, data: set.id, sets: [] };
    const next: Volume = { v: 1, ...params, createdAt: now, ...settingsToKeep(volume), ...data };
    const message = `copy ${set.id} on ${set.cellId} is now active`;
    return {
      puts: [put(key, next), putEvent(context, call, { type: 'volume.switched', subject, message })],
      result: {},
    };
  });
  return result;
};

/** Returns the ID of the set's volume, and an epoch higher than any in that volume's found sets. */
function findOwner(state: ClusterState, id: VolumeId, set: SetRow): { volumeId: string; leastEpoch: number } {
  const found = foundSets(state, id);
  const volumeId =
    found.find((candidate) => candidate.id === set.id)?.volumeId ?? volumeOf(state, id)?.id ?? '';
  const epochs = found.filter((set) => set.volumeId === volumeId).map(latestEpoch);
  return { volumeId, leastEpoch: 1 + Math.max(0, ...epochs) };
}

/** Throws unless the set was found on a cell and the current volume with that name is empty. */
function refuseOverwrite(subject: string, volume: Volume | undefined, set: SetRow): void {
  if (set.kind === 'found' && (volume === undefined || volume.isNew === true)) return;
  const message = `${set.id} belongs to an earlier volume named ${subject}, and the current volume has its own data`;
  throw new SkepError('ResourceConflict', message, {
    hint: `rename the current volume first: skep volume rename ${subject} ${subject}-new`,
  });
}

/** The settings that a new volume keeps when it receives data. Throws if the volume is busy. */
function settingsToKeep(volume: Volume | undefined): Partial<Volume> {
  if (volume === undefined) return {};
  const { isNew: _made, startsEmpty: _chosen, ...settings } = withoutJob(volume);
  return settings;
}

/** Returns the set with this id. Throws when `skep volume use` cannot switch to it. */
function usableSet(state: ClusterState, id: VolumeId, setId: string, now: number): SetRow {
  const text = volumeText(id);
  const set = setRows(state, id, now).find((row) => row.id === setId);
  const hint = `to list its copies: skep volume use ${text}`;
  if (set === undefined)
    throw new SkepError('ResourceNotFound', `volume ${text} has no copy ${setId}`, { field: 'set', hint });

  const volume = volumeOf(state, id);
  // After a restore, the operator may choose the copy that the record names.
  if (set.kind === 'current' && !(volume && laterSet(state, volume)))
    throw new SkepError('InvalidRequest', `${setId} is already the active copy`, { field: 'set', hint });
  if (set.kind === 'standby')
    throw new SkepError('InvalidRequest', `${setId} is the standby copy`, {
      hint: `to fail over to the standby copy: skep volume takeover ${text}`,
    });
  if (!state.cells.has(set.cellId))
    throw new SkepError('Unavailable', `${setId} is on ${set.cellId}, which is down`);
  return set;
}

export const undoHandlers = { planUndo, startUndo, listVolumeSets, useVolumeSet };
