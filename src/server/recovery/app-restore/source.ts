/** Finds what an application is restored from: a cluster backup, a restore point, or the data that an earlier restore replaced. */

import { isUndoId, type RestoreKind } from '../../../api/backups/app-restore-routes.ts';
import { messageOf, SkepError } from '../../../base/core/errors.ts';
import { someOf } from '../../../base/core/text.ts';
import { backupsIn } from '../../../model/backup-manifest.ts';
import { isPointId } from '../../../model/restore-point.ts';
import { volumesMissingFrom } from '../../../rules/restore-points.ts';
import { volumesIn } from '../../../store/core/volumes.ts';
import { hasCode, openTarget, readManifest } from '../../backups/target.ts';
import type { ApiContext, Call, HandlerInput } from '../../context.ts';
import { listPoints } from '../../volumes/points/list.ts';
import { pointDefinition, readPoint } from './from-point.ts';
import type { RestoredDefinition, SavedApplication } from './saved-application.ts';
import { findSavedApplication, restoredDefinition } from './saved-application.ts';
import { findSavedData, type SavedData } from './saved-data.ts';
import { renameDefinition } from './staging.ts';
import { backupInstant } from './timeline.ts';
import { readReplaced, replacedDefinition } from './undo.ts';

type Request = HandlerInput<'planAppRestore'>['body'];

export interface Source extends SavedData {
  readonly kind: RestoreKind;
  readonly id: string;
  readonly at: number;
  readonly revision: number;
  readonly definition: RestoredDefinition;
  /** Present for a cluster backup. */
  readonly saved?: SavedApplication;
}

/** A cluster backup is written after its volumes, so the first one after `at` may still have data from before it. */
async function latestBackupTime(
  context: ApiContext,
  name: string,
  at: number,
  signal: AbortSignal,
): Promise<number> {
  const { target, snapshots } = await openTarget(context, signal);
  const backups = backupsIn(snapshots);
  const next = backups.findLast((backup) => backup.at > at);
  if (next === undefined) return at;

  const instant = backupInstant(await readManifest(context, target, next.id, signal), name);
  const isNewData = !backups.some((backup) => backup.at >= instant && backup.at <= at);
  return instant <= at && isNewData ? next.at : at;
}

async function readBackup(context: ApiContext, call: Call, name: string, request: Request): Promise<Source> {
  const { backup, at } = request;
  const until =
    backup === undefined && at !== undefined ? await latestBackupTime(context, name, at, call.signal) : at;
  const saved = await findSavedApplication(context, name, { backup, at: until }, call.signal);
  const definition = await restoredDefinition(context, saved, call.signal);
  const data = await findSavedData(context, call, saved, definition, request);
  const { manifest, revision } = saved;
  return {
    kind: 'backup',
    id: manifest.id,
    at: manifest.at,
    revision: revision.number,
    saved,
    definition,
    ...data,
  };
}

async function readUndo(context: ApiContext, call: Call, name: string, id: string): Promise<Source> {
  const { entry, items, definition } = await readReplaced(context, name, id, call.signal);
  return {
    kind: 'replaced',
    id: entry.id,
    at: entry.at,
    revision: entry.revision,
    definition,
    items,
    images: [],
    warnings: [],
  };
}

const instantOf = ({ items, at }: Source): number => Math.min(at, ...items.map(({ point }) => point.at));

/** Reads the backup target only if a backup may be newer than the point, and does without it if it is unreachable. */
async function readLatest(
  context: ApiContext,
  call: Call,
  name: string,
  request: Request & { at: number },
): Promise<Source> {
  const { state } = context.replica;
  const { points, silent } = state.applications.has(name)
    ? await listPoints(context, name, call.signal)
    : { points: [], silent: [] };
  const earlier = points.filter(({ at, problem }) => at <= request.at && problem === undefined);
  const missing = volumesMissingFrom(earlier, volumesIn(state, name));
  const point = missing.length === 0 ? earlier[0] : undefined;
  const warnings = silent.map(
    ({ cellId, why }) => `could not check ${cellId} for a closer restore point: ${why}`,
  );
  if (earlier[0] && missing.length > 0)
    warnings.push(
      `restore point ${earlier[0].id} does not include ${someOf(missing, 3)}, so it is used only if you specify its ID`,
    );

  const mayBeNewer =
    !point || volumesIn(state, name).some(({ backup }) => (backup?.last?.at ?? 0) > point.at);
  let backup: Source | undefined;
  try {
    if (mayBeNewer && state.clusterBackup !== undefined)
      backup = await readBackup(context, call, name, request);
  } catch (error) {
    call.signal.throwIfAborted();
    if (point === undefined) throw error;
    if (!hasCode(error, 'ResourceNotFound'))
      warnings.push(`could not check for a closer backup: ${messageOf(error)}`);
  }

  const isPointNewer = point !== undefined && (backup === undefined || instantOf(backup) <= point.at);
  const source = isPointNewer
    ? await readPoint(context, call, name, { ...request, point: point.id })
    : backup;
  if (source !== undefined) return { ...source, warnings: [...source.warnings, ...warnings] };
  throw new SkepError(
    'ResourceNotFound',
    [
      `${name} has no restore point from that time or earlier, and the cluster has no backup target`,
      ...warnings,
    ].join('; '),
    { hint: `to list what you can restore: skep backup ls ${name}` },
  );
}

export async function findSource(
  context: ApiContext,
  call: Call,
  name: string,
  request: Request,
): Promise<Source> {
  const { backup: id, as, cell, at } = request;
  if (id === undefined && at !== undefined) return await readLatest(context, call, name, { ...request, at });
  if (id !== undefined && isPointId(id))
    return await readPoint(context, call, name, { ...request, point: id });
  if (id === undefined || !isUndoId(id)) return await readBackup(context, call, name, request);
  if ((as ?? cell ?? at) !== undefined)
    throw new SkepError('InvalidRequest', 'undoing a restore cannot be combined with --as, --at or --host', {
      hint: `to read the replaced data instead, list a volume's old copies: skep volume show ${name}/VOLUME`,
    });
  return await readUndo(context, call, name, id);
}

/** The configuration that a restore deploys as the application `name`, which may be a staging copy. */
export async function readDefinition(
  context: ApiContext,
  name: string,
  id: string,
  signal: AbortSignal,
): Promise<RestoredDefinition> {
  if (isUndoId(id)) return await replacedDefinition(context, name, id, signal);

  const original = context.replica.state.applications.get(name)?.value.staging?.of;
  const from = original ?? name;
  const definition = isPointId(id)
    ? await pointDefinition(context, from, id, signal)
    : await restoredDefinition(
        context,
        await findSavedApplication(context, from, { backup: id }, signal),
        signal,
      );
  return original === undefined ? definition : renameDefinition(definition, name);
}
