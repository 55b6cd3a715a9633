/** Whether an LRP keeps running when a cell is lost during its update. */
import type { LrpWork } from '../../../model/auction.ts';
import { isWanted } from '../../../model/desired-lrp.ts';
import type { CellId } from '../../../model/ids.ts';
import type { ClusterState } from '../../../store/core/state.ts';
import { auctionSteps } from '../auction/auction.ts';
import { afterLoss, lrpToPlace } from '../volumes/storage.ts';
import { settledOptions } from './plan-cells.ts';
import type { PlanOutcome } from './plan-text.ts';
import type { PlayedUpdate, UpdateQuestion } from './plan-update.ts';
import { displacedSteps } from './plan-work.ts';

/** The cell of each index. */
type Places = ReadonlyMap<number, CellId>;

/** Returns undefined if no instance is currently serving. */
export function* survivalOf(
  state: ClusterState,
  question: UpdateQuestion,
  played: PlayedUpdate,
): Generator<void, PlanOutcome['survives']> {
  const { guid } = question.next;
  const before = servingPlaces(state, question);
  if (before.size === 0) return undefined;

  const hasHome = lrpToPlace(state, question.next, 0).storage?.volumes[0] !== undefined;
  const until = hasHome
    ? 'until the host is back or you fail over to a standby copy'
    : 'until it restarts on another host';
  if (before.size === 1) {
    return {
      cell: false,
      text: `${guid} has one running instance: if its host fails during the update, it will be down ${until}`,
    };
  }

  const after = new Map([...before, ...played.moves.map(({ index, to }) => [index, to] as const)]);
  const [worst] = [fullestOf(before), fullestOf(after)].sort((a, b) => a.others - b.others);
  const { cellId, others } = worst as Fullest;
  const left = others - Math.min(question.atOnce, played.stopFirst.length);
  if (left < 1) {
    const text = `if ${cellId} fails during the update, ${guid} may be down ${until}`;
    return { cell: false, text };
  }

  const unplaced = yield* unplacedWithout(state, question, { lost: fullestOf(after).cellId, after, played });
  if (unplaced > 0) {
    const text = `if ${fullestOf(after).cellId} fails during the update, ${guid} keeps running, but ${unplaced} of its instances cannot be rescheduled`;
    return { cell: false, text };
  }

  return {
    cell: true,
    text: `if any one host fails during the update, at least ${left} of ${before.size} instances of ${guid} keep running`,
  };
}

function servingPlaces(state: ClusterState, { next }: UpdateQuestion): Map<number, CellId> {
  const places = new Map<number, CellId>();
  for (const [index, { ordinary }] of state.actual.get(next.guid) ?? []) {
    const lrp = ordinary?.value;
    if (lrp?.state !== 'RUNNING' || !lrp.routable || lrp.cellId === undefined) continue;
    if (isWanted(next, index)) places.set(index, lrp.cellId);
  }
  return places;
}

interface Fullest {
  readonly cellId: CellId;
  /** How many instances are on other cells. */
  readonly others: number;
}

/** Returns the cell with the most instances. Ties are broken by name. */
function fullestOf(places: Places): Fullest {
  const counts = new Map<CellId, number>();
  for (const cellId of places.values()) counts.set(cellId, (counts.get(cellId) ?? 0) + 1);
  const [[cellId, count]] = [...counts].sort(([a, many], [b, more]) => more - many || (a < b ? -1 : 1)) as [
    [CellId, number],
  ];
  return { cellId, others: places.size - count };
}

interface LostCell {
  readonly lost: CellId;
  readonly after: Places;
  readonly played: PlayedUpdate;
}

/** Counts the LRP's instances that could not be placed if the cell were lost at the end of the update. */
function* unplacedWithout(
  state: ClusterState,
  { next }: UpdateQuestion,
  { lost, after, played }: LostCell,
): Generator<void, number> {
  const { instances, pendingTasks } = yield* displacedSteps(state, [lost]);
  const others = instances.flatMap(({ work }) => (work.guid === next.guid ? [] : [work]));
  const own = [...after].flatMap(([index, cellId]): LrpWork[] =>
    cellId === lost ? [afterLoss(state, lrpToPlace(state, next, index))] : [],
  );
  const cells = [...played.cells.values()].filter(({ cellId }) => cellId !== lost);
  const work = [...own, ...others, ...pendingTasks];
  const { unplaced } = yield* auctionSteps(cells, work, settledOptions(state));
  return unplaced.filter(({ work: item }) => item.guid === next.guid && item.kind === 'lrp').length;
}
