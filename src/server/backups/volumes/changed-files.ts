/** Reports what only an inactive copy has, for `skep volume files --changed` and before the copy is deleted. */

import { may } from '../../../api/access.ts';
import {
  type ChangeSummary,
  type DownloadQuery,
  divergedAt,
  type FileList,
  fileListSchema,
  filesMax,
  namedCopy,
  type PointChoice,
  pointName,
} from '../../../api/volumes/restore-points.ts';
import { messageOf, SkepError } from '../../../base/core/errors.ts';
import { type Volume, wasActive } from '../../../model/volume.ts';
import { type VolumeId, volumeText } from '../../../model/volume-use.ts';
import type { ClusterState } from '../../../store/core/state.ts';
import { type ApiContext, type Call, currentState, type Handler } from '../../context.ts';
import { formerMirrorText, foundSets } from '../../mounts/found.ts';
import { askAboutBackups } from '../../volumes/backup-asks.ts';
import { compareCopy } from '../../volumes/compare-copy.ts';
import { existingVolume } from '../../volumes/lookup.ts';
import { copyPoint } from './points.ts';
import { recordAccess } from './record-access.ts';

const examplesMax = 5;

/** The named copy, or else the latest old copy. It may exist only on disk, as a retired mirror does. */
function findCopy(state: ClusterState, volume: Volume, { point: name, at }: PointChoice) {
  const set =
    name === undefined ? volume.sets.findLast(({ kind }) => kind === 'aside') : namedCopy(volume, name);
  if (set !== undefined && at === undefined) {
    return {
      copy: { volumeId: volume.id, setId: set.id, cellId: set.cellId },
      point: copyPoint(volume, set).point,
      changedSince: wasActive(set) ? divergedAt(volume, set) : undefined,
    };
  }

  const found = foundSets(state, volume).find(({ id }) => id === name);
  if (found !== undefined && at === undefined) {
    const { id, volumeId, cellId } = found;
    const point = {
      id,
      cellId,
      kind: 'aside',
      name: `${volumeText(volume)}@${id}`,
      at: found.at ?? 0,
    } as const;
    return { copy: { volumeId, setId: id, cellId }, point, changedSince: undefined };
  }

  throw new SkepError('InvalidRequest', 'a comparison requires an existing copy, not a backup or a time', {
    field: 'changed',
    hint: `specify VOLUME@EPOCH, as listed by: skep volume show ${volumeText(volume)}`,
  });
}

/** The first list takes precedence, including when the result is truncated. */
function merged(first: FileList, second: FileList): FileList {
  const names = new Set(first.rows.map(({ name }) => name));
  const all = [...first.rows, ...second.rows.filter(({ name }) => !names.has(name))];
  return {
    rows: all.slice(0, filesMax).sort((a, b) => (a.name < b.name ? -1 : 1)),
    isTruncated: first.isTruncated || second.isTruncated || all.length > filesMax,
  };
}

export async function listChangedFiles(
  context: ApiContext,
  id: VolumeId,
  { path, ...choice }: PointChoice & { readonly path: string },
  call: Call,
) {
  const { signal } = call;
  const state = await currentState(context, signal);
  const volume = existingVolume(state, id);
  const { copy, point, changedSince } = findCopy(state, volume, choice);
  const { cellId, ...source } = copy;
  if (!state.cells.has(cellId))
    throw new SkepError('Unavailable', `${pointName(point)} is on ${cellId}, which is down`);
  await recordAccess(context, call, id, `a listing of ${path}`, point);

  // Change times also reveal late writes that left a file's size and modification time alone.
  const ask = { action: 'listFiles', source, path, changedSince } as const;
  const written =
    changedSince === undefined
      ? { rows: [], isTruncated: false }
      : await askAboutBackups({ context, signal }, cellId, ask, fileListSchema);

  try {
    return {
      ...merged(await compareCopy(context, volume, copy, path, signal), written),
      point,
      changedSince,
    };
  } catch (error) {
    if (signal.aborted || changedSince === undefined) throw error;
    return { ...written, point, changedSince, comparisonError: messageOf(error) };
  }
}

/** The names go to the host in one message. */
const namesMaxChars = 2 * 2 ** 20;

/** What `skep volume get --changed` downloads. */
export async function findChanges(context: ApiContext, query: DownloadQuery, call: Call) {
  const { state } = context.replica;

  const list = await listChangedFiles(context, query, query, call);
  const { point, rows, isTruncated } = list;
  const only = rows.map(({ name }) => name);
  if (only.join().length > namesMaxChars)
    throw new SkepError('TooLarge', 'the list of changed files is too long', {
      hint: 'download one subdirectory at a time',
    });

  const { volumeId, setId } = findCopy(state, existingVolume(state, query), { point: point.id }).copy;
  const changes: ChangeSummary = {
    emptyFiles: rows.filter(({ type, bytes }) => type === 'file' && bytes === 0).length,
    isTruncated,
    comparisonError: 'comparisonError' in list ? list.comparisonError : undefined,
  };
  return { point: { ...point, changes }, source: { volumeId, setId }, only };
}

function databaseNote(state: ClusterState, volume: Volume, setId: string): string | undefined {
  const found = foundSets(state, volume).find(({ id }) => id === setId);
  const mirror = found && formerMirrorText(found);
  if (mirror !== undefined) return `WARNING: this copy is ${mirror}.`;
  return (
    volume.mirror &&
    'Two copies of a PostgreSQL database normally differ in most files, so this does not show whether any commits are missing.'
  );
}

export const compareVolumeCopy: Handler<'compareVolumeCopy'> = async (context, { params, query }, call) => {
  const state = await currentState(context, call.signal);
  const volume = existingVolume(state, params);
  const { copy, point } = findCopy(state, volume, { point: query.set });
  const { missing, different, rows } = await compareCopy(context, volume, copy, '/', call.signal);

  // File names need the same role and audit event as a listing.
  const maySeeNames = call.caller === undefined || may(call.caller, 'console');
  const examples = maySeeNames ? rows.slice(0, examplesMax).map(({ name }) => name) : [];
  if (examples.length > 0)
    await recordAccess(context, call, params, 'a comparison with the active data', point);
  return { missing, different, examples, note: databaseNote(state, volume, copy.setId) };
};
