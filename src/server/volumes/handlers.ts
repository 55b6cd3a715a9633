/** Lists, creates and removes volumes. */

import { refusePastLimit } from '../../api/status/cluster-limits.ts';
import { SkepError } from '../../base/core/errors.ts';
import { randomName } from '../../base/core/rng.ts';
import type { CellId } from '../../model/ids.ts';
import { partOfVolume } from '../../model/restorable.ts';
import { isFull } from '../../model/volume-disk.ts';
import { volumeText } from '../../model/volume-use.ts';
import {
  backupKeysKey,
  clusterBackupKey,
  discardKey,
  presenceKey,
  volumeKey,
} from '../../store/core/keys.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { volumeOf } from '../../store/core/volumes.ts';
import { withDeletedVolumes } from '../backups/core/deleted-volumes.ts';
import { currentState, type Handler } from '../context.ts';
import { noSuchCell } from '../lookup.ts';
import { ensureVolume, startingEmpty } from '../mounts/admit.ts';
import { foundSets } from '../mounts/found.ts';
import { outageHeadline } from '../outages/outage.ts';
import { decodeRecord, latestState, put, putEvent, write } from '../write.ts';
import { existingVolume, noSuchVolume } from './lookup.ts';
import { setRemoval, volumeRemoval } from './remove.ts';
import { volumeView } from './view.ts';

const listVolumes: Handler<'listVolumes'> = async (context, { query: { domain, cell } }, call) => {
  const state = await currentState(context, call.signal);
  const rows = [...state.volumes.all.values()]
    .filter(({ value }) => (domain ?? value.domain) === value.domain && (cell ?? value.home) === value.home)
    .sort((a, b) => (a.key < b.key ? -1 : 1))
    .map(({ value }) => volumeView(state, value, context.clock.now()));
  const found = new Map(
    foundSets(state)
      .filter((set) => (domain ?? set.domain) === set.domain && (cell ?? set.cellId) === set.cellId)
      .filter((set) => !state.volumes.all.has(volumeKey(set)))
      .map((set) => [volumeKey(set), { domain: set.domain, name: set.name }] as const),
  );
  return { revision: state.revision, rows, ...(found.size > 0 && { found: [...found.values()] }) };
};

const getVolume: Handler<'getVolume'> = async (context, { params }, call) => {
  const state = await currentState(context, call.signal);
  const outage = outageHeadline(context, state, params.domain);
  return {
    ...volumeView(state, existingVolume(state, params), context.clock.now()),
    ...(outage && { outage }),
  };
};

const createVolume: Handler<'createVolume'> = async (context, { params, body }, call) => {
  const state = await currentState(context, call.signal);
  const key = volumeKey(params);
  const now = context.clock.now();
  const { revision, result } = await write(context, call, [key], ([record]) => {
    const before = decodeRecord('volume', record);
    refusePastLimit('volume', state.volumes.all.size, before === undefined ? 1 : 0);
    const ensured = ensureVolume(before, { ...params, ...body }, now, () => randomName(context.rng));
    const volume = body.empty === true ? startingEmpty(ensured) : ensured;
    if (volume === before) return { result: { volume, isNew: false } };

    if (body.home !== undefined) refuseHome(state, body.home);
    const how = body.driver ? ` with driver ${body.driver.name}` : body.home ? ` on ${body.home}` : '';
    const line = {
      type: 'volume.created',
      subject: volumeText(params),
      message: `was created${how}${body.empty === true ? ' and will start empty' : ''}`,
    } as const;
    return { puts: [put(key, volume), putEvent(context, call, line)], result: { volume, isNew: true } };
  });
  return { revision, volume: volumeView(state, result.volume, now), isNew: result.isNew };
};

function refuseHome(state: ClusterState, cellId: CellId): void {
  const presence = state.cells.get(cellId)?.value;
  if (presence === undefined) throw noSuchCell(state, cellId);
  const { volumeDisk } = presence;
  const isDrained = state.cellSpecs.get(cellId)?.value.drain !== undefined;
  const why = isDrained
    ? 'it is drained'
    : (volumeDisk?.problem ?? (isFull(volumeDisk) ? 'its disk is full' : undefined));
  if (why === undefined) return;

  throw new SkepError('InsufficientResources', `host ${cellId} is not accepting new volumes: ${why}`, {
    field: 'home',
    hint: 'choose another host, or remove --host',
  });
}

/** Removes a volume or one of its sets, and orders the cells to delete the data. */
const removeVolume: Handler<'removeVolume'> = async (context, { params, query }, call) => {
  const state = await latestState(context, call.signal);
  const key = volumeKey(params);
  const subject = volumeText(params);
  // A lost host can return while the write waits for etcd, so the commit also compares its presence.
  const lostHome = query.lost && query.set === undefined ? volumeOf(state, params)?.home : undefined;
  const keys = [key, clusterBackupKey, ...(lostHome === undefined ? [] : [presenceKey(lostHome)])];

  const { revision } = await write(context, call, keys, ([record, target, presence]) => {
    const volume = decodeRecord('volume', record);
    if (volume !== undefined && (query.ifId ?? volume.id) !== volume.id) {
      const message = `volume ${subject} was recreated during the operation: nothing was changed`;
      throw new SkepError('ResourceConflict', message, {
        hint: `review its current state: skep volume show ${subject}`,
      });
    }

    const removal =
      query.set === undefined
        ? volume && volumeRemoval(state, volume, query.lost)
        : setRemoval(state, params, volume, query.set);
    if (removal === undefined) throw noSuchVolume(state, params);

    if (
      lostHome !== undefined &&
      (volume?.home !== lostHome || presence?.revision !== state.cells.get(lostHome)?.revision)
    ) {
      const message = `volume ${subject} may no longer be lost, so it was not removed`;
      throw new SkepError('ResourceConflict', message, {
        hint: `review its current state: skep volume show ${subject}`,
      });
    }

    const { next, sets, message } = removal;
    const backups =
      next === undefined && volume !== undefined ? decodeRecord('clusterBackup', target) : undefined;
    const isBackedUp = volume !== undefined && backups?.last?.parts?.includes(partOfVolume(volume)) === true;
    const at = context.clock.now();
    return {
      puts: [
        ...(backups && isBackedUp ? [put(clusterBackupKey, withDeletedVolumes(backups, [params]))] : []),
        ...(next === undefined ? [] : [put(key, next)]),
        ...sets.map((set) => put(discardKey(set.cellId, set.id), { v: 1, ...set, at })),
        putEvent(context, call, { type: 'volume.removed', subject, message }),
      ],
      deletes:
        next === undefined && volume !== undefined
          ? [key, backupKeysKey('backup', params), backupKeysKey('restore', params)]
          : [],
      result: undefined,
    };
  });
  return { revision };
};

export const volumeHandlers = { listVolumes, getVolume, createVolume, removeVolume };
