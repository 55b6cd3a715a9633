/** Asks cells which files Compose services have outside their mounts. Containers write them at any time, so no record lists them. */

import type { Plan } from '../../api/status/plan-shapes.ts';
import { leavesText } from '../../api/volumes/kept-data.ts';
import type { InstanceFiles } from '../../api/workloads/container-files.ts';
import { keepsFiles } from '../../model/container-files.ts';
import { type CellId, instanceName, type ProcessGuid } from '../../model/ids.ts';
import { pathIn } from '../../model/image-data.ts';
import { isEarlierRelease } from '../../model/release.ts';
import { cellWithFiles } from '../../store/core/container-files.ts';
import { askCells } from '../ask-cell.ts';
import { type ApiContext, type Call, planOf } from '../context.ts';

interface Named {
  readonly guid: string;
  readonly index: number;
}

interface Survey {
  readonly files: InstanceFiles[];
  /** The instances whose host did not respond. */
  readonly unchecked: (Named & { readonly cellId: CellId; readonly why: string })[];
}

interface Options {
  readonly signal: AbortSignal;
  readonly discard?: boolean;
  /** Defaults to the host where each instance runs or has stopped. */
  readonly cellId?: CellId;
}

const deadlineMs = 20_000;
/** How often a rebalance is planned again before its remaining moves of such instances are simply dropped. */
const roundsMax = 4;

/** Skips other kinds of services, and hosts that are down or too old to keep the files. */
export async function surveyFiles(
  context: ApiContext,
  instances: readonly Named[],
  { signal, discard, cellId: only }: Options,
): Promise<Survey> {
  const { state } = context.replica;
  const placed = instances.flatMap(({ guid, index }) => {
    const lrp = state.desired.get(guid as ProcessGuid)?.value;
    if (lrp === undefined || !keepsFiles(lrp)) return [];
    const cellId =
      only ??
      state.actual.get(lrp.guid)?.get(index)?.ordinary?.value.cellId ??
      cellWithFiles(state, guid, index);
    const version = cellId && state.cells.get(cellId)?.value.version;
    return cellId && version && !isEarlierRelease(version) ? { guid, index, cellId } : [];
  });
  const questions = [...Map.groupBy(placed, ({ cellId }) => cellId)].map(([cellId, own]) => ({
    cellId,
    params: { instances: own.map(({ guid, index }) => instanceName(guid, index)), discard },
  }));
  const { answers, silent } = await askCells(context, 'containerFiles', questions, signal, deadlineMs);
  return {
    files: answers.flatMap(({ answer }) => answer),
    unchecked: silent.flatMap(({ cellId, why }) =>
      placed.flatMap((one) => (one.cellId === cellId ? { ...one, why } : [])),
    ),
  };
}

export const directoriesOf = ({ sidecar, directories }: InstanceFiles): string[] =>
  directories.map((path) => pathIn({ sidecar, path }));

/** Names the substantial data that these instances leave behind when they move to another host. */
export async function filesLeftNotes(
  context: ApiContext,
  moved: readonly Named[],
  signal: AbortSignal,
): Promise<string[]> {
  const { files, unchecked } = await surveyFiles(context, moved, { signal });
  const notes = [
    ...files.flatMap((one) => (one.directories.length === 0 ? [] : leavesText(one.guid, directoriesOf(one)))),
    ...unchecked.map(
      ({ guid, cellId, why }) =>
        `could not check whether ${guid} has files outside its volumes on ${cellId}: ${why}. After the move, see: skep volume kept`,
    ),
  ];
  return [...new Set(notes)];
}

/** Plans a rebalance that leaves instances with substantial data in place. Checks only those that would move. */
export async function planRebalance(context: ApiContext, maxMoves: number, call: Call): Promise<Plan> {
  const [pinned, warnings]: [string[], string[]] = [[], []];
  for (let round = 1; ; round++) {
    const plan = await planOf(context, context.replica.state, { kind: 'rebalance', maxMoves, pinned }, call);
    const { files, unchecked } = await surveyFiles(context, plan.moves, call);
    const withData = files.filter(({ directories }) => directories.length > 0);
    const staying = [...withData, ...unchecked].map(({ guid, index }) => instanceName(guid, index));
    pinned.push(...staying);
    warnings.push(
      ...unchecked.map(
        ({ guid, index, why }) =>
          `${instanceName(guid, index)} stays on its host, because its files could not be checked: ${why}`,
      ),
      ...withData.map(
        (one) =>
          `${instanceName(one.guid, one.index)} stays on its host, because its data in ${directoriesOf(one).join(', ')} is not in a volume`,
      ),
    );
    if (staying.length > 0 && round < roundsMax) continue;

    const moves = plan.moves.filter(({ guid, index }) => !pinned.includes(instanceName(guid, index)));
    return { ...plan, moves, ...(warnings.length > 0 && { warnings }) };
  }
}
