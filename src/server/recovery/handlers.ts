/** The second half of a recovery, after the store restore has put every volume and instance on hold. */

import { authorize } from '../../api/access.ts';
import type { RecoveryView, VolumeOrder } from '../../api/recovery/recovery-routes.ts';
import { SkepError } from '../../base/core/errors.ts';
import { randomName } from '../../base/core/rng.ts';
import type { ActualLrp } from '../../model/actual-lrp.ts';
import { type DesiredLrp, wantedIndexes } from '../../model/desired-lrp.ts';
import { noOwner } from '../../model/recovery.ts';
import { isHeldBack } from '../../model/refusal-cause.ts';
import { rehearsalLimits } from '../../model/rehearsal.ts';
import { skippedKeptDays } from '../../model/retention.ts';
import type { Volume } from '../../model/volume.ts';
import { volumesOf, volumeText } from '../../model/volume-use.ts';
import { backupKeysKey, recoveryKey } from '../../store/core/keys.ts';
import { awaitedService, isOnItsWay } from '../../store/core/recovery.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { volumeOf } from '../../store/core/volumes.ts';
import { serviceHealth } from '../applications/service-health.ts';
import { beginNewData, receivingCell } from '../backups/volumes/restore-job.ts';
import { type ApiContext, type Call, currentState, type Handler } from '../context.ts';
import { sealedPut } from '../records/sealed.ts';
import { changeVolumes } from '../volumes/change.ts';
import { decodeRecord, latestState, put, write } from '../write.ts';

const shownMax = 1_000;

function volumeView({ recovery }: ClusterState, volume: Volume): RecoveryView['volumes'][number] {
  const { job, hold, isNew, home, ended, restored } = volume;
  const name = volumeText(volume);
  const beganEmpty =
    ended?.['restore']?.outcome === 'cancelled' && (restored?.at ?? 0) < (recovery?.value.at ?? 0);
  if (isNew !== true || hold === undefined)
    return { volume: name, state: 'ready', home, text: '', ...(beganEmpty && { beganEmpty }) };
  if (job?.kind === 'restore' || job?.kind === 'import')
    return { volume: name, state: 'restoring', home: job.to, text: job.progress?.text ?? '' };
  return { volume: name, state: 'waiting', text: ended?.['restore']?.text ?? hold.text };
}

/** The placement error in the record may be outdated, so this checks what the instance was waiting for. */
function isStarting(state: ClusterState, lrp: DesiredLrp, instance: ActualLrp | undefined): boolean {
  if (instance === undefined) return true;
  if (instance.state === 'RUNNING') return true;
  if (!isHeldBack(instance.placementError?.cause)) return isOnItsWay(instance);
  const isHeld = volumesOf(lrp, {
    index: instance.index,
    cellId: lrp.cells?.[instance.index] ?? undefined,
  }).some((use) => volumeOf(state, use)?.hold !== undefined);
  return !isHeld && awaitedService(state, instance) === undefined;
}

function lrpView(state: ClusterState, lrp: DesiredLrp, now: number): RecoveryView['lrps'] {
  // A program with bad data often exits shortly after it starts.
  const steadyFrom = lrp.rehearsal === undefined ? Infinity : now - rehearsalLimits.steadyMs;
  const open = [...wantedIndexes(lrp)]
    .map((index) => state.actual.get(lrp.guid)?.get(index)?.ordinary?.value)
    .filter((one) => (one?.state === 'RUNNING' ? one.since > steadyFrom : one?.state !== 'COMPLETED'));
  if (open.length === 0) return [];
  const { why } = serviceHealth(state, lrp, now);
  return [{ guid: lrp.guid, isStarting: open.some((one) => isStarting(state, lrp, one)), text: why }];
}

const showRecovery: Handler<'showRecovery'> = async (context, _input, call) => {
  const state = await currentState(context, call.signal);
  const { recovery, desired, tasks, secrets, schedules, volumes, cells, servers, roster, edge } = state;
  const lrps: RecoveryView['lrps'] = [];
  for (const { value } of desired.values())
    if (lrps.length < shownMax) lrps.push(...lrpView(state, value, context.clock.now()));
  return {
    clusterId: context.clusterId,
    recovery: recovery?.value,
    hosts: [...new Set([...servers.keys(), ...cells.keys(), ...Object.keys(roster?.value.cells ?? {})])],
    cells: [...cells.keys()],
    isEmpty: [desired, tasks, secrets, schedules, volumes.all, edge.routes].every(({ size }) => size === 0),
    ownsTarget: (state.clusterBackup?.value.owner ?? noOwner) !== noOwner,
    volumes: [...volumes.all.values()].map(({ value }) => volumeView(state, value)),
    lrps,
  };
};

/** Protects the skipped backups, which contain writes that no later backup will have. */
async function protectSkipped(context: ApiContext, order: VolumeOrder, call: Call): Promise<void> {
  const { skipped = [] } = order;
  if (skipped.length === 0) return;

  await changeVolumes(context, call, [order], {
    change: (volume) => ({
      ...volume,
      skippedBackups: [...new Set([...(volume.skippedBackups ?? []), ...skipped])],
      skippedUntil: context.clock.now() + skippedKeptDays * 86_400_000,
    }),
  });
}

async function orderRestore(context: ApiContext, order: VolumeOrder, call: Call): Promise<void> {
  const { state } = context.replica;
  const volume = volumeOf(state, order);
  if (volume === undefined || volumeView(state, volume).state !== 'waiting') return;
  await protectSkipped(context, order, call);

  const job = {
    kind: 'restore',
    id: randomName(context.rng),
    by: call.actor,
    since: context.clock.now(),
    to: receivingCell(state, volume, order.cell),
    backup: order.backup,
    isForeign: true,
  } as const;
  const keys = JSON.stringify(order.from);
  await beginNewData(
    context,
    call,
    [{ seen: volume, job }],
    [await sealedPut(context, backupKeysKey('restore', volume), keys, call.signal)],
  );
}

const continueRecovery: Handler<'continueRecovery'> = async (context, { body }, call) => {
  // Cells make connections on the caller's behalf, as in a restore from another repository.
  if (call.caller) authorize(call.caller, 'console');
  await latestState(context, call.signal);
  if (context.replica.state.recovery === undefined)
    throw new SkepError('InvalidStateTransition', 'this cluster was not restored on new hosts', {
      hint: 'to restore a volume: skep volume restore NAME',
    });
  for (const order of body.volumes) await orderRestore(context, order, call);
  if (!body.start) return {};
  await write(context, call, [recoveryKey], ([record]) => {
    const recovery = decodeRecord('recovery', record);
    if (recovery === undefined || recovery.startedAt !== undefined) return { result: undefined };
    return { puts: [put(recoveryKey, { ...recovery, startedAt: context.clock.now() })], result: undefined };
  });
  return {};
};

export const recoveryHandlers = { showRecovery, continueRecovery };
