/** Makes the standby copy of a volume count, because its home is lost. Only an operator decides that. */

import { atText } from '../../api/moments.ts';
import { standbyCopyOf } from '../../api/volumes/standby.ts';
import type { Takeover } from '../../api/volumes/volume-copy-routes.ts';
import { jobEnded } from '../../api/volumes/volume-jobs.ts';
import { messageOf, SkepError } from '../../base/core/errors.ts';
import { type DataSet, switchData, type Volume } from '../../model/volume.ts';
import { type VolumeId, volumeText } from '../../model/volume-use.ts';
import { askCell } from '../ask-cell.ts';
import { type ApiContext, currentState, type Handler } from '../context.ts';
import { latestState } from '../write.ts';
import { changeVolumes } from './change.ts';
import { refuseOlderHome } from './image-data.ts';
import { existingVolume } from './lookup.ts';
import { hasSet, refuseFixed, togetherWith } from './targets.ts';

const readyDeadlineMs = 5_000;

const refusal = (message: string, hint: string) => new SkepError('InvalidStateTransition', message, { hint });

/** Throws when there can be no takeover. */
function plan({ replica: { state }, explainer }: ApiContext, id: VolumeId) {
  const volume = existingVolume(state, id);
  const text = volumeText(volume);
  const from = volume.home;
  refuseFixed(state, volume);
  if (from === undefined) throw refusal(`volume ${text} holds nothing yet`, 'there is nothing to take over');
  const volumes = togetherWith(state, volume).filter(({ isNew }) => isNew !== true);
  if (state.cells.has(from) && volumes.every(({ data }) => hasSet(state, { cellId: from, id: data })))
    throw refusal(
      `the home of ${text}, ${from}, is not lost`,
      `to leave it without losing a write: skep volume move ${text} CELL`,
    );
  const copyOf = (one: Volume): DataSet => {
    const copy = standbyCopyOf(one);
    const name =
      one === volume ? `volume ${text}` : `volume ${volumeText(one)}, which is mounted with ${text},`;
    if (copy === undefined)
      throw refusal(
        `${name} has no complete standby copy`,
        `bring ${from} back, or see what else is left: skep volume show ${volumeText(one)}`,
      );
    if (hasSet(state, copy)) return copy;
    throw refusal(
      `${name} has its copy on ${copy.cellId}, where it is out of reach`,
      `see: skep cell show ${copy.cellId}`,
    );
  };
  const to = copyOf(volume).cellId;
  const pairs = volumes.map((one) => ({ volume: one, copy: copyOf(one) }));
  const apart = pairs.find(({ copy }) => copy.cellId !== to);
  if (apart !== undefined)
    throw refusal(
      `the copies of ${text} and ${volumeText(apart.volume)} are on different cells`,
      `bring ${from} back`,
    );
  const obstacle = explainer?.obstacleOn(state, volumes, to);
  const takeover: Takeover = {
    from,
    to,
    lostAt: state.cells.has(from) ? undefined : (state.roster?.value.cells[from]?.lostAt ?? 0),
    copies: pairs.map(({ volume: one, copy }) => ({
      volume: volumeText(one),
      id: copy.id,
      at: copy.at,
      epoch: one.epoch,
      bytes: copy.bytes,
      homeBytes: one.bytes,
    })),
    warnings: [
      ...pairs.flatMap(({ volume: one, copy }) => olderDataWarning(one, copy)),
      ...mixedTimesWarning(pairs),
      ...(obstacle === undefined ? [] : [`For now, ${obstacle}.`]),
    ],
  };
  return { takeover, pairs };
}

function olderDataWarning(volume: Volume, copy: DataSet): string[] {
  if (copy.epoch === volume.epoch) return [];
  const text = volumeText(volume);
  return [
    `The copy of ${text} is from before its last move, restore or undo. Newer data may be in an old copy: skep volume show ${text}`,
  ];
}

/** They were copied one by one, before something mounted them together. */
function mixedTimesWarning(pairs: readonly { volume: Volume; copy: DataSet }[]): string[] {
  if (new Set(pairs.map(({ copy }) => copy.at)).size <= 1) return [];
  const names = pairs.map(({ volume }) => volumeText(volume)).join(', ');
  return [
    `The copies of ${names} were made at different times. A program that needs them together may find them damaged.`,
  ];
}

/** A cell that the brain has not marked yet, or that was forgotten, was lost by now at the latest. */
const dated = (takeover: Takeover, now: number): Takeover =>
  takeover.lostAt === 0 ? { ...takeover, lostAt: now } : takeover;

const getTakeover: Handler<'getTakeover'> = async (context, { params }, call) => {
  await currentState(context, call.signal);
  return dated(plan(context, params).takeover, context.clock.now());
};

const takeOverVolume: Handler<'takeOverVolume'> = async (context, { params, body }, call) => {
  await latestState(context, call.signal);
  const now = context.clock.now();
  const { pairs, ...planned } = plan(context, params);
  const takeover = dated(planned.takeover, now);
  const { from, to, lostAt = now } = takeover;
  refuseOlderHome(
    context.replica.state,
    pairs.map(({ volume }) => volume),
    to,
  );
  const changed = () =>
    new SkepError(
      'ResourceConflict',
      'the copies are no longer those that were shown, so nothing was taken over',
      {
        hint: `look again: skep volume takeover ${volumeText(params)}`,
      },
    );
  if (
    pairs
      .map(({ copy }) => copy.id)
      .sort()
      .join() !== body.copies.toSorted().join()
  )
    throw changed();
  for (const { volume, copy } of pairs) {
    const set = { isIdle: true, volumeId: volume.id, setId: copy.id };
    await askCell(context, to, 'setReady', set, call.signal, readyDeadlineMs).catch((error: unknown) => {
      throw refusal(
        `cell ${to} did not confirm its copy of ${volumeText(volume)}: ${messageOf(error)}`,
        `see: skep cell show ${to}`,
      );
    });
  }
  const copyOf = (volume: Volume): DataSet => {
    const copy = standbyCopyOf(volume);
    const isShown = pairs.some((pair) => pair.copy.id === copy?.id && pair.volume.epoch === volume.epoch);
    if (copy === undefined || !isShown) throw changed();
    return copy;
  };
  await changeVolumes(
    context,
    call,
    pairs.map(({ volume }) => volume),
    {
      change(volume) {
        // The home may have returned while the cell was asked.
        plan(context, params);
        const idle = jobEnded(volume, {
          at: now,
          outcome: 'failed',
          text: 'the standby copy was taken over',
        });
        const standby = volume.standby && { ...volume.standby, failed: undefined };
        const next = switchData(idle, copyOf(volume), lostAt);
        const sets = next.sets.map((set) => (set.id === volume.data ? { ...set, isAwaited: true } : set));
        return { ...next, sets, hold: undefined, spares: undefined, standby };
      },
      line: (volume) => ({
        type: 'volume.takeover',
        message: `${to} took over from ${from} with the copy made ${atText(copyOf(volume).at)}. Later writes are missing. What ${from} holds is kept as the old copy ${volumeText(volume)}@${volume.epoch}`,
      }),
    },
  );
  return takeover;
};

export const takeoverHandlers = { getTakeover, takeOverVolume };
