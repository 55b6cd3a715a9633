/** Plans and starts restores: of one volume or a group, in place or into a new volume. */

import { namedCopy, type RestorePoint, searchWarnings } from '../../../api/volumes/restore-points.ts';
import { SkepError } from '../../../base/core/errors.ts';
import { randomName } from '../../../base/core/rng.ts';
import { volumePath } from '../../../model/backup-manifest.ts';
import type { CellId } from '../../../model/ids.ts';
import { isDamaged } from '../../../model/restorable.ts';
import { isPointId } from '../../../model/restore-point.ts';
import { backupBeforeLoss } from '../../../model/retention.ts';
import type { Volume } from '../../../model/volume.ts';
import type { JobOf } from '../../../model/volume-job.ts';
import type { VolumeId } from '../../../model/volume-use.ts';
import { volumeText } from '../../../model/volume-use.ts';
import { withoutJob } from '../../../rules/volume-jobs.ts';
import { backupKeysKey } from '../../../store/core/keys.ts';
import type { Put } from '../../../store/core/records.ts';
import type { ClusterState } from '../../../store/core/state.ts';
import { linkedVolumes, usersOf, volumeOf } from '../../../store/core/volumes.ts';
import {
  backupCaveats,
  chosenBackup,
  emptiedText,
  groupWarnings,
  imageWarnings,
} from '../../../wording/volumes/backup-text.ts';
import type { ApiContext, Call, Handler, HandlerInput } from '../../context.ts';
import { currentState } from '../../context.ts';
import { foundSets } from '../../mounts/found.ts';
import { sealedPut } from '../../records/sealed.ts';
import { isEmpty } from '../core/coverage.ts';
import { openTarget } from '../target.ts';
import { notedSettings } from '../volume-settings.ts';
import { groupPoints } from './group-points.ts';
import { backupsFor } from './list.ts';
import type { FoundPoint } from './points.ts';
import { backupPoint, findPoint } from './points.ts';
import { writersOf } from './repository.ts';
import type { NewData } from './restore-job.ts';
import { beginNewData, receivingCell, refuseApart, refuseLimits, volumeOrNew } from './restore-job.ts';

type Input = HandlerInput<'restoreVolume'>;

export interface RestoreItem extends FoundPoint {
  /** The volume that gets the data. It may not be stored yet. */
  readonly into: Volume;
  readonly to: CellId;
}

async function findSource(context: ApiContext, input: Input, call: Call): Promise<FoundPoint> {
  const { params } = input;
  const { from, at, cell: reader, as, backup, point = backup } = input.body;
  const volume = volumeOf(context.replica.state, params);
  const isPlain =
    volume?.backup !== undefined &&
    (at ?? as) === undefined &&
    namedCopy(volume, point ?? '') === undefined &&
    !isPointId(point ?? '');

  if (from !== undefined || isPlain) {
    const { repository, cell, backups } = await backupsFor(context, input, call);
    const candidates = backups.filter((backup) => backup.at <= (at ?? Infinity));
    const origin = { repository, volumeId: from ? '' : (volume?.id ?? ''), isDeleted: false };
    if (from !== undefined || candidates.some(({ id }) => (point ?? id).startsWith(id)))
      return { ...backupPoint(origin, cell, chosenBackup(candidates, volumeText(params), point)), backups };
  }
  return await findPoint(context, params, { point, at, cell: reader }, call);
}

/** A new volume inherits no settings. A record left by a failed attempt does not block the name. */
function newDestination(context: ApiContext, id: VolumeId): Volume {
  const { state } = context.replica;
  const taken = volumeOf(state, id);
  const isLeftOver =
    taken?.isNew === true && (taken.ended?.['restore'] ?? taken.ended?.['import']) !== undefined;
  if ((taken && !isLeftOver) || usersOf(state, id).length + foundSets(state, id).length > 0)
    throw new SkepError('ResourceExists', `volume name ${volumeText(id)} is already in use`, {
      field: 'as',
      hint: 'choose another name',
    });
  return volumeOrNew(context, id);
}

/** Restoring the latest backup on another host is the remedy for a failed host, but would now discard newer writes. */
function refuseRecovered(state: ClusterState, volume: Volume, { id }: RestorePoint): void {
  const { home, epoch, sets, failover } = volume;
  const text = volumeText(volume);
  const refusal = (why: string) =>
    new SkepError('InvalidStateTransition', `volume ${text} ${why}`, {
      hint: `to replace its data with the backup anyway, name the backup: skep volume restore ${text} ${id}`,
    });
  if (failover?.attempt !== undefined) throw refusal('is about to fail over automatically');

  const previous = sets.find((set) => set.kind === 'aside' && set.epoch === epoch - 1)?.cellId;
  const isStillDown = previous && state.roster?.value.cells[previous] && !state.cells.has(previous);
  if (isStillDown && home !== undefined && state.cells.has(home))
    throw refusal(`has already been recovered from ${previous}, and is available on ${home}`);
}

async function planItems(context: ApiContext, input: Input, call: Call) {
  const { params, body } = input;
  const state = await currentState(context, call.signal);
  if (body.group && (body.as ?? body.from) !== undefined)
    throw new SkepError('InvalidRequest', '--group cannot be used with --as or --from', { field: 'group' });

  const into = body.as ? newDestination(context, body.as) : volumeOrNew(context, params);
  const found = await findSource(context, input, call);
  if (body.cell !== undefined && (body.point ?? body.backup ?? body.at ?? body.from) === undefined)
    refuseRecovered(state, into, found.point);
  const to = receivingCell(
    state,
    into,
    body.cell ?? (into.home === undefined && body.as ? found.point.cellId : undefined),
  );

  const others = linkedVolumes(state, [into])
    .flatMap((id) => volumeOf(state, id) ?? [])
    .filter((volume) => volume.id !== into.id && !isEmpty(volume));
  const isGroup = body.group === true && others.length > 0;
  if (!isGroup) refuseApart(state, into, to);
  const volumes = [into, ...others] as const;
  const points = isGroup
    ? await groupPoints(context, call, volumes, found, (body.point ?? body.backup) !== undefined)
    : [found];

  const items = points.map((point, place): RestoreItem => ({ ...point, into: volumes[place] ?? into, to }));
  for (const item of items) refuseItem(state, item);
  return { items, to, found, leftOut: isGroup ? [] : others };
}

const isForeign = ({ into, source, volumeId }: RestoreItem): boolean =>
  'repository' in source && (volumeId !== into.id || source.repository.target !== into.backup?.target);

export function refuseItem(state: ClusterState, { into }: RestoreItem): void {
  withoutJob(into);
  refuseLimits(state, into);
}

export function itemWarnings(
  state: ClusterState,
  { point: { backup }, source, volumeId, backups = [] }: RestoreItem,
): string[] {
  if (backup === undefined || !('repository' in source)) return [];
  const faults = state.clusterBackup?.value.faults;
  const hasDamage = [volumePath(volumeId), source.repository.target].some((part) => isDamaged(faults, part));
  const fuller = backupBeforeLoss(backup, backups);
  return [
    ...backupCaveats(backup),
    ...(fuller ? [emptiedText(backup, fuller)] : []),
    ...(hasDamage ? [`the backup repository of ${backup.volume} is damaged, so the restore may fail`] : []),
  ];
}

export const planVolumeRestore: Handler<'planVolumeRestore'> = async (context, input, call) => {
  const { items, to, found, leftOut } = await planItems(context, input, call);
  const { state } = context.replica;

  const warnings = items.flatMap((item) => [
    ...itemWarnings(state, item).map((text) => `${text}.`),
    ...(item.point.backup ? imageWarnings(item.point.backup, writersOf(state, item.into)) : []),
  ]);
  warnings.push(...searchWarnings(found.point).map((text) => `${text}.`));
  warnings.push(...groupWarnings(volumeText(input.params), leftOut.map(volumeText)));

  const volumes = items.map(({ into: { domain, name }, point }) => ({
    ...(input.body.as ? input.params : { domain, name }),
    point,
  }));
  return { volumes, cell: to, warnings };
};

/** Starts one job for all items, and returns its ID. */
export async function startRestore(
  context: ApiContext,
  call: Call,
  items: readonly RestoreItem[],
  { allowMissing, stops, application }: Pick<JobOf<'restore'>, 'allowMissing' | 'stops' | 'application'>,
): Promise<string> {
  const id = randomName(context.rng);
  const shared = { id, by: call.actor, since: context.clock.now(), volumes: items.length, allowMissing };
  const keys: Put[] = [];
  const orders: NewData[] = [];

  for (const item of items) {
    const { into, to, source, volumeId } = item;
    const { backup, cellId, at } = item.point;
    if ('repository' in source && isForeign(item))
      keys.push(
        await sealedPut(
          context,
          backupKeysKey('restore', into),
          JSON.stringify(source.repository),
          call.signal,
        ),
      );
    const copy = { id: item.point.id, volumeId, cellId, at, hostnames: item.hostnames };
    const from = item.point.kind === 'point' ? { point: copy } : backup && { backup };
    orders.push({
      seen: into,
      job: from
        ? { kind: 'restore', ...shared, ...from, to, isForeign: isForeign(item), stops, application }
        : { kind: 'import', ...shared, to, copy, set: randomName(context.rng), ifNew: false },
    });
  }

  await beginNewData(context, call, orders, keys);
  return id;
}

/** Restores a deleted volume's dump commands and retention along with its data. */
async function withEarlierSettings(context: ApiContext, call: Call, item: RestoreItem): Promise<RestoreItem> {
  if (!item.point.isDeleted) return item;
  const { snapshots } = await openTarget(context, call.signal);
  return { ...item, into: { ...item.into, suspendedBackup: notedSettings(item.volumeId, snapshots) } };
}

export const restoreVolume: Handler<'restoreVolume'> = async (context, input, call) => {
  const { as, allowMissing } = input.body;
  const planned = (await planItems(context, input, call)).items;
  const items = as
    ? planned
    : await Promise.all(planned.map((item) => withEarlierSettings(context, call, item)));
  return {
    jobId: await startRestore(context, call, items, {
      allowMissing,
      stops: items.length > 1 ? [] : undefined,
    }),
  };
};
