/** Queries cells for their containers' recent resource usage. */

import { byWeight, type UsageQuery, type UsageRow, usageRowsMax } from '../../api/cells/usage-shapes.ts';
import { viewQuerySchema } from '../../api/views/view-shapes.ts';
import { appendTo } from '../../base/core/collections.ts';
import { SkepError } from '../../base/core/errors.ts';
import type { CellId, ProcessGuid, TaskGuid } from '../../model/ids.ts';
import { recordsOf } from '../../store/core/lookups.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { askCells } from '../ask-cell.ts';
import { type ApiContext, type Call, currentState, type Handler } from '../context.ts';
import { noSuchCell, noSuchInstance, noSuchLrp, noSuchTask } from '../lookup.ts';
import { rowsOf } from '../views/handlers.ts';

/** The containers to query on each cell, or undefined for those with the highest usage. */
type Wanted = ReadonlyMap<CellId, string[] | undefined>;

const getUsage: Handler<'getUsage'> = async (context, { query }, call) => {
  const state = await currentState(context, call.signal);
  const wanted = await wantedBy(context, state, query, call);
  const questions = [...wanted].map(([cellId, of]) => ({ cellId, params: of === undefined ? {} : { of } }));
  const { answers, silent } = await askCells(context, 'usage', questions, call.signal);
  const rows = answers.flatMap(({ cellId: cell, answer, at: answeredAt }): UsageRow[] => {
    const { everyMs, ageMs, kept } = answer;
    return kept.map((usage) => ({ ...usage, cell, at: answeredAt - ageMs, everyMs }));
  });
  const problems = silent.map(({ cellId, why }) => ({ cell: cellId, reason: why }));
  return { rows: rows.sort(byWeight).slice(0, usageRowsMax), problems };
};

/** Throws `ResourceNotFound` for an unknown name, and `InvalidRequest` unless exactly one target is given. */
async function wantedBy(
  context: ApiContext,
  state: ClusterState,
  { guid, index, task, cell }: UsageQuery,
  call: Call,
): Promise<Wanted> {
  const refuse = (message: string, field: string): never => {
    const hint = 'for example: guid=web, guid=web&index=0, task=backup or cell=host-a';
    throw new SkepError('InvalidRequest', message, { field, hint });
  };
  const asked = [guid, task, cell].filter((name) => name !== undefined).length;
  if (asked !== 1) refuse('exactly one of guid, task or cell is required', 'guid');
  if (index !== undefined && guid === undefined) refuse('index requires guid', 'index');
  if (guid !== undefined) return await ofLrp(context, state, guid as ProcessGuid, index, call);
  return task === undefined ? ofCell(state, cell as CellId) : ofTask(state, task as TaskGuid);
}

function ofCell(state: ClusterState, cell: CellId): Wanted {
  if (!state.cells.has(cell)) throw noSuchCell(state, cell);
  return new Map([[cell, undefined]]);
}

function ofTask(state: ClusterState, guid: TaskGuid): Wanted {
  const task = state.tasks.get(guid)?.value;
  if (task === undefined) throw noSuchTask(state, guid);
  const { cellId, attempt } = task;
  return cellId === undefined || attempt === undefined ? new Map() : new Map([[cellId, [attempt]]]);
}

async function ofLrp(
  context: ApiContext,
  state: ClusterState,
  guid: ProcessGuid,
  index: number | undefined,
  call: Call,
): Promise<Wanted> {
  const held = state.actual.get(guid);
  if (held === undefined && !state.desired.has(guid)) throw noSuchLrp(state, guid);
  if (index !== undefined && held?.get(index) === undefined) throw noSuchInstance(state, guid, index);
  if (index === undefined && held !== undefined && held.size > usageRowsMax) {
    return await heaviestOf(context, guid, call);
  }
  const wanted = new Map<CellId, string[]>();
  for (const slots of index === undefined ? (held?.values() ?? []) : [held?.get(index)]) {
    for (const { cellId, instanceGuid, state } of recordsOf(slots)) {
      if (state === 'RUNNING') add(wanted, cellId, instanceGuid);
    }
  }
  return wanted;
}

/** A large LRP's top instances by reported CPU usage. */
async function heaviestOf(context: ApiContext, guid: ProcessGuid, call: Call): Promise<Wanted> {
  const query = viewQuerySchema.parse({
    kind: 'instances',
    scope: { guid },
    sort: { column: 'cpu', descending: true },
    window: { start: 0, count: usageRowsMax },
  });
  const wanted = new Map<CellId, string[]>();
  for (const { values } of (await rowsOf(context, query, call)).rows) {
    const { cell, instanceGuid } = values;
    if (values['ready'] !== null) add(wanted, cell as CellId, instanceGuid as string);
  }
  return wanted;
}

function add(
  wanted: Map<CellId, string[]>,
  cellId: CellId | undefined,
  instanceGuid: string | undefined,
): void {
  if (cellId === undefined || instanceGuid === undefined) return;
  appendTo(wanted, cellId, instanceGuid);
}

export const usageHandlers = { getUsage };
