/** Plans and starts the move of an application's volumes, as one job. */

import type { ApplicationMove } from '../../api/volumes/volume-copy-routes.ts';
import { SkepError } from '../../base/core/errors.ts';
import type { CellId } from '../../model/ids.ts';
import type { Volume } from '../../model/volume.ts';
import { isMirrored } from '../../model/volume-protection.ts';
import { volumeText } from '../../model/volume-use.ts';
import { lrpsMounting, volumesIn } from '../../store/core/volumes.ts';
import { rebuildWarnings } from '../../wording/mirror/text.ts';
import { type ApiContext, type Call, currentState, type Handler } from '../context.ts';
import { existingApplication } from '../records/applications.ts';
import { dataBeside } from '../volumes/beside.ts';
import { refuseEngineDown, requireCell, startMove } from '../volumes/copy-handlers.ts';
import { measureVolumes } from '../volumes/current-sizes.ts';
import { chooseDestination, defaultDestinations, refuseSources, whyStays } from '../volumes/move-plan.ts';

interface Request {
  readonly cell?: CellId | undefined;
  readonly from?: CellId | undefined;
}

interface Selection {
  readonly to: CellId;
  readonly volumes: readonly Volume[];
  /** The same move is already in progress. */
  readonly job?: string;
}

async function selectVolumes(
  context: ApiContext,
  name: string,
  { cell, from }: Request,
  call: Call,
): Promise<Selection> {
  const state = await currentState(context, call.signal);
  existingApplication(state, name);
  for (const host of [cell, from]) if (host !== undefined) requireCell(state, host);

  const movable = volumesIn(state, name)
    .filter((volume) => whyStays(state, volume) === undefined && (from ?? volume.home) === volume.home)
    .sort((a, b) => a.name.localeCompare(b.name));
  if (movable.length === 0)
    throw new SkepError('InvalidRequest', `application ${name} has no volumes that can move`, {
      hint: 'to list volumes: skep volumes',
    });

  const running = moveInProgress(movable, cell);
  if (running !== undefined) return running;

  const candidates = cell === undefined ? defaultDestinations(movable) : [cell];
  if (candidates.length === 0)
    throw new SkepError('InvalidRequest', `application ${name} has no standby host`, {
      hint: `specify the destination: skep app move ${name} HOST`,
    });

  const to = chooseDestination(context, movable, candidates);
  const volumes = movable.filter(({ home }) => home !== to);
  refuseSources(state, volumes);
  for (const volume of volumes) refuseEngineDown(state, volume);
  return { to, volumes };
}

/** A running move that will leave all of the volumes on the requested host. */
function moveInProgress(all: readonly Volume[], cell: CellId | undefined): Selection | undefined {
  const job = all.find((one) => one.job?.kind === 'move')?.job;
  if (job?.kind !== 'move' || (cell ?? job.to) !== job.to) return undefined;

  const volumes = all.filter((one) => one.job?.id === job.id);
  const isComplete = all.every((one) => one.home === job.to || volumes.includes(one));
  return isComplete ? { to: job.to, volumes, job: job.id } : undefined;
}

async function describeMove(
  context: ApiContext,
  name: string,
  { to, volumes, job }: Selection,
  { signal }: Call,
): Promise<ApplicationMove> {
  const { state } = context.replica;
  const sourceOf = (one: Volume) => (job && one.job?.kind === 'move' ? one.job.from : (one.home ?? to));
  const beside = [...Map.groupBy(volumes, sourceOf)].map(([from, group]) =>
    dataBeside(context, group, from, signal),
  );

  return {
    to,
    job,
    volumes: volumes.map((one) => ({
      volume: volumeText(one),
      from: sourceOf(one),
      bytes: one.bytes,
      isMirrored: isMirrored(one),
    })),
    staying: volumesIn(state, name).flatMap((one) => {
      const why = whyStays(state, one);
      return why === undefined ? [] : { volume: volumeText(one), why };
    }),
    stops: lrpsMounting(state, volumes).flatMap(({ guid, instances }) => (instances > 0 ? guid : [])),
    leftBehind: (await Promise.all(beside)).flat(),
    warnings: volumes.flatMap((one) =>
      one.mirror?.notMirrored?.length ? rebuildWarnings(one, 'the move') : [],
    ),
  };
}

const planApplicationMove: Handler<'planApplicationMove'> = async (
  context,
  { params: { name }, query },
  call,
) => {
  const selection = await selectVolumes(context, name, query, call);
  const { withSize } = await measureVolumes(context, context.replica.state, selection.volumes, call.signal);
  return await describeMove(context, name, { ...selection, volumes: selection.volumes.map(withSize) }, call);
};

const moveApplication: Handler<'moveApplication'> = async (context, { params: { name }, body }, call) => {
  const selection = await selectVolumes(context, name, body, call);
  const { to, volumes, job } = selection;
  const move = await describeMove(context, name, selection, call);
  if (job !== undefined || volumes.length === 0) return move;

  return { ...move, job: await startMove(context, call, volumes, () => ({ to, isApplication: true })) };
};

export const applicationMoveHandlers = { planApplicationMove, moveApplication };
