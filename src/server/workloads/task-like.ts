/**
 * Builds a task from a service's current definition. The code is pure, and the service's values never pass through a
 * client.
 */

import { validate } from '../../api/validation.ts';
import { SkepError } from '../../base/core/errors.ts';
import type { ActualLrp } from '../../model/actual-lrp.ts';
import { anonymousMounts } from '../../model/anonymous-volumes.ts';
import { type DataPlace, placeText, writtenByBoth } from '../../model/data-places.ts';
import { cellOfIndex, type DesiredLrp, isWanted, wantedIndexes } from '../../model/desired-lrp.ts';
import type { Millis, ProcessGuid, TaskGuid } from '../../model/ids.ts';
import { directoriesAt } from '../../model/image-data.ts';
import { withoutSidecars } from '../../model/sidecar-use.ts';
import { type TaskSpec, taskSpecSchema } from '../../model/task.ts';
import { changedTask, type LikeChange, taskOfService, type UnnamedTask } from '../../model/task-like.ts';
import { isTool, originalOf } from '../../model/tool.ts';
import { unmounted } from '../../model/volume-use.ts';
import { claimant } from '../../store/core/claims.ts';
import { lrpOf, lrpToStart } from '../../store/core/definitions.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { likeSidecar } from '../../wording/workloads/sidecar-text.ts';
import { noSuchInstance, noSuchLrp, sidecarService } from '../lookup.ts';
import { lastCellOf, localPlaces, onlyCell } from '../mounts/data-places.ts';
import { refuseOlderTask } from './missed-starts.ts';
import { commandStartsServer, entrypointStartsServer } from './second-server.ts';
import { refuseBypass, sidecarsLeftOut } from './without-sidecars.ts';

export interface Like {
  /** The name of the task. */
  readonly guid: TaskGuid;
  readonly service: ProcessGuid;
  /** The instance whose definition and volumes are used. Defaults to the first running one. */
  readonly index?: number | undefined;
  readonly change?: LikeChange | undefined;
  /** Allows the command in `change` to start a second copy of the service's process. */
  readonly allowSecondCopy?: boolean | undefined;
  /** Allows the task to bypass a sidecar that may route the service's traffic. */
  readonly allowBypass?: boolean | undefined;
}

export interface LikeSpec {
  /** The spec as a client would send it. It must still go through `pinSecrets` and `admitTaskMounts`. */
  readonly spec: TaskSpec;
  /** Notes on what the task does not inherit from the service. */
  readonly notes: string[];
}

/**
 * During an update, uses the running instance's definition, which matches the data. Throws `ResourceNotFound` for an
 * unknown service, and `ResourceConflict` if the task would start a second writer or bypass a VPN.
 */
export function specLike(state: ClusterState, like: Like, now: Millis): LikeSpec {
  const { guid, service, index: named, change = {} } = like;
  const desired = state.desired.get(service)?.value;
  if (desired === undefined || desired.removedAt !== undefined) throw unknownService(state, service);
  if (desired.rehearsal !== undefined)
    throw new SkepError(
      'InvalidRequest',
      `${service} is part of a rehearsal or staging copy, and a task could bypass its isolation`,
      {
        hint: `run the command inside a running instance: skep exec ${service}`,
      },
    );
  if (named !== undefined && named > 0 && !isWanted(desired, named))
    throw noSuchInstance(state, service, named);
  const index = named ?? firstIndex(state, desired);
  const instance = instanceAt(state, service, index);
  const cellId = instance && claimant(instance);
  const isRunning = instance !== undefined && cellId !== undefined;
  const lrp = (isRunning && lrpOf(state, instance)) || lrpToStart(state, desired, index, instance);
  refuseOlderTask(state, lrp, now);
  const lastCell = cellId ?? cellOfIndex(desired, index) ?? (instance && lastCellOf(instance));
  const hint = `run the command inside an instance with 'skep exec ${service}', or create a schedule with '--in ${service}'`;
  // During an update that adds a VPN, the instance may not have it yet.
  if (like.allowBypass !== true)
    for (const one of [lrp, desired]) refuseBypass('the task', one, { hint, field: 'allowBypass' });
  const hasLocalData = localPlaces(state, withoutSidecars(lrp)).length > 0;
  const own = taskOfService(lrp, { index, cellId: lastCell, isRunning, hasLocalData });
  const task = changedTask(own, change);
  // A stopped service may start at any time, and nothing makes it wait for the task.
  const original = state.desired.get(originalOf(desired) ?? service)?.value ?? desired;
  const mayOverlap = isRunning || (lrp.completes !== 'must' && !isTool(original));
  const writerNotes = mayOverlap ? checkSecondWriter(original.guid, own, task, like) : [];
  const ofCell = checkCellOfData(state, lrp, task);
  const lacksDevices = (lrp.gpus ?? lrp.devices) !== undefined && (task.gpus ?? task.devices) === undefined;
  const folders = (['container', 'joining'] as const).flatMap((place) =>
    directoriesAt(instance ?? {}, place),
  );
  const empty = unmounted(folders, task).join(' and ');
  const noData = `the task cannot access the data that ${service} stores in ${empty}, because that data is not in a volume. To run inside the service's container, use 'skep exec' or create a schedule with --in`;
  return {
    // JSON drops the fields that are undefined.
    spec: validate(taskSpecSchema, JSON.parse(JSON.stringify({ ...task, guid })), 'body'),
    notes: [
      ...writerNotes,
      ...ofCell,
      ...sharedVolumeNotes(state, lrp, task),
      ...(lacksDevices
        ? [`the task has no access to GPUs or devices, because ${service} is using them`]
        : []),
      ...(empty === '' ? [] : [noData]),
      ...sidecarsLeftOut('the task', lrp),
    ],
  };
}

/**
 * A stopped service has no cell, so the task could mount the directory on the wrong host. Throws if the service is
 * sticky. Otherwise returns a note, since the directory may be shared storage.
 */
function checkCellOfData(state: ClusterState, lrp: DesiredLrp, task: UnnamedTask): string[] {
  const isMounted = ({ source }: DataPlace) => localPlaces(state, task).some((one) => one.source === source);
  const place = localPlaces(state, lrp).find(isMounted);
  if (place === undefined || onlyCell(state, task) !== undefined) return [];
  const message = `${lrp.guid} is not running, so Skep cannot tell which host has its data in ${placeText(place)}`;
  const hint = "specify the host: --constraint 'node.id == HOST'";
  if (lrp.placement.sticky) throw new SkepError('InvalidStateTransition', message, { hint });
  return [`${message}. If that matters, ${hint}`];
}

function sharedVolumeNotes({ applications }: ClusterState, lrp: DesiredLrp, task: UnnamedTask): string[] {
  const name = applications.get(lrp.domain)?.value.services.find(({ guid }) => guid === lrp.guid)?.name;
  const paths = (name === undefined ? [] : anonymousMounts(name, lrp))
    .filter(({ volume }) =>
      task.mounts?.some((one) => one.kind === 'volume' && one.volume.startsWith(`${volume}.`)),
    )
    .map(({ path }) => path);
  if (paths.length === 0) return [];
  return [
    `unlike in Compose, the task shares the anonymous volume at ${paths.join(', ')} with ${lrp.guid}. A task from 'skep task run --build' gets its own volume`,
  ];
}

function unknownService(state: ClusterState, name: string): SkepError {
  const owner = sidecarService(state, name)?.service;
  return owner === undefined ? noSuchLrp(state, name) : likeSidecar(name, owner);
}

function instanceAt({ actual }: ClusterState, guid: ProcessGuid, index: number): ActualLrp | undefined {
  const { ordinary, evacuating, suspect } = actual.get(guid)?.get(index) ?? {};
  const records = [ordinary, evacuating, suspect].flatMap((record) => record?.value ?? []);
  return records.find(({ state }) => state === 'RUNNING') ?? records.find(claimant) ?? records[0];
}

function firstIndex(state: ClusterState, desired: DesiredLrp): number {
  for (const index of wantedIndexes(desired))
    if (instanceAt(state, desired.guid, index)?.state === 'RUNNING') return index;
  const [first = 0] = wantedIndexes(desired);
  return first;
}

/**
 * A database's lock file does not detect a second server in another container, so both would write. Throws if the task
 * would start one, and returns a note if Skep cannot tell.
 */
function checkSecondWriter(
  service: ProcessGuid,
  own: UnnamedTask,
  task: UnnamedTask,
  { change = {}, allowSecondCopy }: Like,
): string[] {
  const shared = writtenByBoth(own, task);
  if (shared === undefined) return [];

  const risk = `${service} is running or may start, and a second copy of its process could corrupt ${placeText(shared)}`;
  const hint = 'specify a different command for the job';
  if (!change.action?.args.length && change.entrypoint === undefined)
    throw new SkepError('ResourceConflict', risk, { hint });
  if (allowSecondCopy === true) return [];

  const field = 'allowSecondCopy';
  const remedy = 'To run a different program, use --entrypoint';
  if (entrypointStartsServer(own, change))
    throw new SkepError(
      'ResourceConflict',
      `${risk}. The task inherits the service's entrypoint, which starts that process. ${remedy}`,
      { field },
    );
  if (commandStartsServer(own, change)) throw new SkepError('ResourceConflict', risk, { hint, field });

  if (change.entrypoint !== undefined || !own.entrypoint?.length || own.action.args.length > 0) return [];
  return [
    `the command is passed as arguments to the entrypoint of ${service}, which may start a second copy of the service on ${placeText(shared)}. ${remedy}`,
  ];
}
