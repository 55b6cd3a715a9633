/** Builds the plan for an update: where its instances would go, plus any warnings. */

import type { Refusal } from '../../../model/actual-lrp.ts';
import type { AuctionCell, LrpWork } from '../../../model/auction.ts';
import { cellOfIndex, type DesiredLrp, wantedIndexes } from '../../../model/desired-lrp.ts';
import { instanceName } from '../../../model/ids.ts';
import { refusalText } from '../../../model/refusal-text.ts';
import { noResources } from '../../../model/resources.ts';
import { takesPart } from '../../../store/core/rollouts.ts';
import type { ClusterState } from '../../../store/core/state.ts';
import { auction } from '../auction/auction.ts';
import { auctionCellsSteps } from '../auction/usage.ts';
import { lrpToPlace } from '../volumes/storage.ts';
import { settledOptions } from './plan-cells.ts';
import { type PlanOutcome, updateSummary } from './plan-text.ts';
import { type PlayedUpdate, playUpdate, type UpdateQuestion } from './plan-update.ts';
import { survivalOf } from './plan-update-loss.ts';
import { unwantedStops } from './plan-work.ts';

const namedMax = 3;

/** @param heed adds the cells on which an LRP keeps crashing */
export function* planUpdate(
  state: ClusterState,
  question: UpdateQuestion,
  heed: (work: LrpWork) => LrpWork,
): Generator<void, PlanOutcome> {
  const played = yield* playUpdate(state, question, heed);
  const { unplaced, stopFirst } = played;
  const isRefused = unplaced.length > 0;
  const survives = isRefused ? undefined : yield* survivalOf(state, question, played);

  return {
    summary: updateSummary(question, played),
    moves: [...played.moves].sort((a, b) => a.index - b.index),
    stops: unwantedStops(state, question.next),
    unplaced: [...unplaced],
    tasks: question.before === undefined ? 0 : 1,
    stopFirst: [...stopFirst],
    warnings: [
      ...laterWarnings(state, question.next),
      ...roomWarnings(question, played),
      ...(isRefused ? yield* limitWarnings(state, question) : []),
    ],
    ...(survives === undefined ? {} : { survives }),
  };
}

/** Warns about `everyCell` instances whose cell is currently unschedulable. */
function laterWarnings(state: ClusterState, next: DesiredLrp): string[] {
  const later = [...wantedIndexes(next)].filter((index) => !takesPart(state, next, index));
  return later.slice(0, namedMax).map((index) => {
    const cellId = cellOfIndex(next, index);
    return `${cellId} is unschedulable: its instance will be updated when the host is available again`;
  });
}

function roomWarnings({ next }: UpdateQuestion, played: PlayedUpdate): string[] {
  const { needsStopFirst, beforeRefusal, stopFirst, homeless } = played;
  const warnings = homeless.slice(0, namedMax).map(({ guid, index, refusal }) => {
    const name = instanceName(guid, index);
    return `${name} cannot be scheduled, before or after the update: ${refusal.message}`;
  });
  if (needsStopFirst) {
    warnings.push(
      `no host can run the only instance of ${next.guid} alongside its replacement. Use --stop-first to stop the old instance first, which causes downtime until the new one is ready`,
    );
  }

  if (stopFirst.length > 0 && next.instances === 1) {
    warnings.push(`${next.guid} has only one instance, so it will be down until the new one starts`);
  }

  if (beforeRefusal !== undefined) {
    warnings.push(`the pre-update command cannot be scheduled: ${beforeRefusal.message}`);
  }
  return warnings;
}

/**
 * Warns if waiting for capacity would not help, because the instance fits no empty cell, or only an unschedulable one.
 */
function* limitWarnings(state: ClusterState, { next }: UpdateQuestion): Generator<void, string[]> {
  const cells = (yield* auctionCellsSteps(state)).map((cell) => emptied(cell, next));
  const work = [lrpToPlace(state, next, 0)];
  const options = settledOptions(state);
  const open = cells.map((cell) => ({ ...cell, unusable: undefined }));
  const able = auction(open, work, options);
  const refusal = able.unplaced[0]?.refusal;
  if (refusal !== undefined) return [neverText(refusal)];
  if (auction(cells, work, options).placements.length > 0) return [];

  const cell = cells.find(({ cellId }) => cellId === able.placements[0]?.cellId);
  const undo = cell?.undo === undefined ? '' : `: ${cell.undo}`;
  return [`${cell?.cellId} could run the instance, but is unschedulable (${cell?.unusable})${undo}`];
}

const neverText = (refusal: Refusal): string =>
  `no host could run the instance, even with no other workloads: ${refusalText(refusal)}`;

/** Clears a cell's usage, but keeps other LRPs' instance counts for affinity rules. */
function emptied(cell: AuctionCell, { guid }: DesiredLrp): AuctionCell {
  const instancesByProcess = new Map(cell.instancesByProcess);
  instancesByProcess.delete(guid);
  return {
    ...cell,
    used: noResources,
    usedDevices: undefined,
    fixedPorts: new Set(),
    instancesByProcess,
    evictable: undefined,
  };
}
