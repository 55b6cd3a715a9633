/** Promotes a volume's standby copy to the active copy when its home is lost. */

import { atText } from '../../api/moments.ts';
import type { Takeover } from '../../api/volumes/volume-copy-routes.ts';
import { messageOf, SkepError } from '../../base/core/errors.ts';
import { type DataSet, switchData, type Volume } from '../../model/volume.ts';
import { type VolumeId, volumeText } from '../../model/volume-use.ts';
import { isSameGroup, maySwitch } from '../../rules/failover.ts';
import { retainedAfterTakeover } from '../../rules/retained-copies.ts';
import { standbyCopyOf } from '../../rules/standby.ts';
import { jobEnded } from '../../rules/volume-jobs.ts';
import { canHandOver, isEngineDown, pairIdOf } from '../../store/core/failover.ts';
import { failoverGroupOf } from '../../store/core/recovery-groups.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { lostPeriodText } from '../../wording/volumes/takeover-text.ts';
import { askCell } from '../ask-cell.ts';
import { type ApiContext, type Call, currentState, type Handler } from '../context.ts';
import { latestState } from '../write.ts';
import { changeVolumes } from './change.ts';
import { checkCopy } from './check-copy.ts';
import { fenceForTakeover, requireBlock } from './home-block.ts';
import { existingVolume } from './lookup.ts';
import { hasSet, refuseFixed, togetherWith } from './targets.ts';

const readyDeadlineMs = 5_000;

const refusal = (message: string, hint: string) => new SkepError('InvalidStateTransition', message, { hint });

/** A volume, and the standby copy that takes over. */
interface Pair {
  readonly volume: Volume;
  readonly copy: DataSet;
}

/** Plans the takeover of a volume and those mounted with it. Throws if a takeover is not possible. */
function planTakeover({ replica: { state }, explainer }: ApiContext, id: VolumeId) {
  const volume = existingVolume(state, id);
  const text = volumeText(volume);
  const from = volume.home;
  refuseFixed(state, volume);
  if (from === undefined)
    throw refusal(
      `volume ${text} has no data yet`,
      'failover is only possible for a volume that contains data',
    );

  const volumes = togetherWith(state, volume).filter(({ isNew }) => isNew !== true);
  const isIntact = volumes.every(({ data }) => hasSet(state, { cellId: from, id: data }));
  if (isIntact && !canHandOver(state, volumes, from))
    throw refusal(
      `volume ${text} is on host ${from}, which is not marked as lost`,
      isEngineDown(state, from)
        ? `restart Docker on ${from}, or power the host off and try again`
        : `to move the volume to another host without losing data: skep volume move ${text} HOST`,
    );

  const to = requireCopy(state, volume, volume).cellId;
  const pairs = volumes.map((member) => ({ volume: member, copy: requireCopy(state, member, volume) }));
  const elsewhere = pairs.find(({ copy }) => copy.cellId !== to);
  if (elsewhere !== undefined)
    throw refusal(
      `the standby copies of ${text} and ${volumeText(elsewhere.volume)} are on different hosts`,
      `bring ${from} back online`,
    );

  const obstacle = explainer?.obstacleOn(state, volumes, to);
  const takeover: Takeover = {
    from,
    to,
    lostAt: state.cells.has(from) ? undefined : (state.roster?.value.cells[from]?.lostAt ?? 0),
    ...(isIntact && { isEngineDown: true }),
    copies: pairs.map(describeCopy),
    warnings: [
      ...pairs.flatMap(damageWarning),
      ...pairs.flatMap(olderDataWarning),
      ...mixedTimesWarning(pairs),
      ...(obstacle === undefined ? [] : [`Currently, ${obstacle}.`]),
    ],
  };
  return { takeover, pairs };
}

/**
 * Returns a volume's standby copy. Throws if it is missing or unreachable.
 * @param named the volume that the operator specified
 */
function requireCopy(state: ClusterState, volume: Volume, named: Volume): DataSet {
  const text = volumeText(volume);
  const subject =
    volume === named ? `volume ${text}` : `volume ${text}, which is mounted with ${volumeText(named)},`;
  if (volume.mirror?.pairedWith !== undefined)
    throw refusal(
      `${subject} has a mirror, which takes over automatically`,
      `for its status: skep volume show ${text}`,
    );

  const copy = standbyCopyOf(volume);
  if (copy === undefined)
    throw refusal(
      `${subject} has no complete standby copy`,
      `bring ${named.home} back online, or see other options: skep volume show ${text}`,
    );
  if (!hasSet(state, copy))
    throw refusal(
      `${subject} has a standby copy on ${copy.cellId}, but it is unavailable`,
      `for details: skep host show ${copy.cellId}`,
    );
  return copy;
}

const describeCopy = ({ volume, copy }: Pair): Takeover['copies'][number] => ({
  volume: volumeText(volume),
  id: copy.id,
  at: copy.at,
  epoch: volume.epoch,
  bytes: copy.bytes,
  homeBytes: volume.bytes,
  damage: copy.damage,
});

function damageWarning({ volume, copy: { damage } }: Pair): string[] {
  if (damage === undefined) return [];
  return [
    `WARNING: the standby copy of ${volumeText(volume)} is damaged: ${damage}. Any or all of the data may be missing, not only recent writes.`,
  ];
}

function olderDataWarning({ volume, copy }: Pair): string[] {
  if (copy.epoch === volume.epoch) return [];
  const text = volumeText(volume);
  return [
    `The standby copy of ${text} predates its last move, restore or rollback. An old copy may have newer data: skep volume show ${text}`,
  ];
}

/** Warns about copies from different times, which were synced separately before the volumes were mounted together. */
function mixedTimesWarning(pairs: readonly Pair[]): string[] {
  if (new Set(pairs.map(({ copy }) => copy.at)).size <= 1) return [];
  const names = pairs.map(({ volume }) => volumeText(volume)).join(', ');
  return [
    `The copies of ${names} were synced at different times, so they may be inconsistent with each other.`,
  ];
}

/** Defaults the time of the loss to now, for a cell that was removed or that the brain has not yet marked as lost. */
const dated = (takeover: Takeover, now: number): Takeover =>
  takeover.lostAt === 0 ? { ...takeover, lostAt: now } : takeover;

const getTakeover: Handler<'getTakeover'> = async (context, { params }, call) => {
  await currentState(context, call.signal);
  return dated(planTakeover(context, params).takeover, context.clock.now());
};

/** Switches to the standby copies that the operator was shown, in one transaction. */
const takeOverVolume: Handler<'takeOverVolume'> = async (context, { params, body }, call) => {
  await latestState(context, call.signal);
  const now = context.clock.now();
  const { pairs, ...planned } = planTakeover(context, params);
  const takeover = dated(planned.takeover, now);
  const { from, to } = takeover;
  const volumes = pairs.map(({ volume }) => volume);

  const copyIds = pairs.map(({ copy }) => copy.id);
  if (copyIds.toSorted().join() !== body.copies.toSorted().join()) throw copiesChanged(params);
  for (const pair of pairs) await confirmCopy(context, call, pair, body.acceptDamage);
  if (takeover.isEngineDown) await fenceForTakeover(context, from, volumes, call.signal);
  const { lostAt = context.clock.now() } = takeover;
  const blockedPairs = new Map(
    takeover.isEngineDown ? volumes.map((volume) => [volume.id, pairIdOf(volume)]) : [],
  );

  await changeVolumes(context, call, volumes, {
    change(volume) {
      // Throws if the home came back online while the copies were being confirmed.
      const current = planTakeover(context, params).takeover;
      if (current.isEngineDown || takeover.isEngineDown) requireBlock(volume, blockedPairs.get(volume.id));
      return switchToCopy(volume, requirePlannedCopy(volume, pairs, params), lostAt, now);
    },
    line: (volume) => ({
      type: 'volume.takeover',
      message: `failed over from ${from} to ${to}, using the ${standbyCopyOf(volume)?.damage ? 'damaged ' : ''}standby copy synced ${atText(requirePlannedCopy(volume, pairs, params).at)}. Data written after that sync is not included. The previous data is retained on ${from} as ${volumeText(volume)}@${volume.epoch}`,
    }),
  });
  return takeover;
};

/**
 * Fails over automatically, once the standby host has consented. Anything that a manual takeover would warn about
 * prevents it.
 * @param group the records that the consent was given for
 */
export async function failOver(
  context: ApiContext,
  call: Call,
  group: readonly [Volume, ...Volume[]],
): Promise<void> {
  const [lead] = group;
  const pairs = group.map((volume) => ({ volume, copy: requireCopy(context.replica.state, volume, lead) }));
  for (const pair of pairs) await confirmCopy(context, call, pair);

  const now = context.clock.now();
  const lostBy = (volume: Volume) => {
    const from = requirePlannedCopy(volume, pairs, lead).at;
    // If this server's clock is behind the one that dated the copy, only the loss limit bounds the period.
    return { from, until: now >= from ? now : from + (volume.failover?.maxLossMs ?? 0) };
  };
  const change = (volume: Volume): Volume => {
    const { takeover } = planTakeover(context, volume);
    const warning = takeover.isEngineDown ? `${takeover.from} is back online` : takeover.warnings[0];
    if (warning !== undefined) throw new SkepError('InvalidStateTransition', warning);

    const decided = group.find(({ id }) => id === volume.id)?.failover;
    const members = failoverGroupOf(context.replica.state, volume);
    if (!maySwitch(volume.failover, decided) || !isSameGroup(members, group))
      throw new SkepError('ResourceConflict', 'the volume changed during the failover');

    // The new home repeats an interrupted backup, so it is not reported as failed.
    const end = {
      at: now,
      outcome: 'cancelled',
      text: 'the volume failed over, so the backup will run again',
    } as const;
    const idle = volume.job?.kind === 'backup' ? jobEnded(volume, end) : volume;
    const lostWrites = lostBy(volume);
    const next = switchToCopy(idle, requirePlannedCopy(volume, pairs, lead), lostWrites.until, now);
    return { ...next, sets: next.sets.map((set) => (set.id === volume.data ? { ...set, lostWrites } : set)) };
  };

  await changeVolumes(context, call, group, {
    change,
    line: (volume) => ({
      type: 'volume.takeover',
      message: `failed over automatically from ${volume.home} to ${pairs[0]?.copy.cellId}. Writes ${lostPeriodText(lostBy(volume))} exist only in old copy ${volumeText(volume)}@${volume.epoch}`,
    }),
  });
}

const copiesChanged = (named: VolumeId): SkepError =>
  new SkepError(
    'ResourceConflict',
    'the standby copies have changed since the plan was shown, so the failover was cancelled',
    {
      hint: `review the new plan: skep volume takeover ${volumeText(named)}`,
    },
  );

/** Throws unless the copy is on its host's disk and intact, or the user has accepted its known damage. */
async function confirmCopy(
  context: ApiContext,
  call: Call,
  { volume, copy }: Pair,
  acceptDamage = false,
): Promise<void> {
  const { cellId } = copy;
  const name = volumeText(volume);
  const fail = (error: unknown): never => {
    throw refusal(
      `host ${cellId} could not confirm that it has a copy of ${name}: ${messageOf(error)}`,
      `for details: skep host show ${cellId}`,
    );
  };

  const set = { isIdle: true, volumeId: volume.id, setId: copy.id };
  await askCell(context, cellId, 'setReady', set, call.signal, readyDeadlineMs).catch(fail);
  if (acceptDamage && copy.damage !== undefined) return;

  const damage = await checkCopy(context, call, volume, copy).catch(fail);
  if (damage !== undefined)
    throw refusal(
      `the standby copy of ${name} on ${cellId} is damaged: ${damage}`,
      `bring ${volume.home} back online, or restore a backup. To use the damaged copy anyway, review the new plan: skep volume takeover ${name}`,
    );
}

/** Returns the standby copy of a stored volume. Throws when that copy or the epoch has changed since the plan. */
function requirePlannedCopy(volume: Volume, pairs: readonly Pair[], named: VolumeId): DataSet {
  const copy = standbyCopyOf(volume);
  const isPlanned = pairs.some((pair) => pair.copy.id === copy?.id && pair.volume.epoch === volume.epoch);
  if (copy === undefined || !isPlanned) throw copiesChanged(named);
  return copy;
}

/** The record after a takeover. Its job and its hold end, and the data of the lost home becomes an old copy. */
function switchToCopy(volume: Volume, copy: DataSet, lostAt: number, now: number): Volume {
  const idle = jobEnded(volume, {
    at: now,
    outcome: 'failed',
    text: 'the volume failed over to its standby copy',
  });
  const next = switchData(
    { ...idle, sets: [...idle.sets, ...retainedAfterTakeover(volume, copy)] },
    copy,
    lostAt,
  );
  return {
    ...next,
    sets: next.sets.map((set) => (set.id === volume.data ? { ...set, isAwaited: true } : set)),
    hold: undefined,
    spares: undefined,
  };
}

export const takeoverHandlers = { getTakeover, takeOverVolume };
