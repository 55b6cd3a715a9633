/** Lists cells, and cordons, labels and forgets them. */

import type { CellView } from '../../api/endpoints.ts';
import { SkepError } from '../../base/core/errors.ts';
import type { CellSpec } from '../../model/cell-spec.ts';
import type { EventType } from '../../model/event.ts';
import type { CellId } from '../../model/ids.ts';
import { clipReason } from '../../model/workload.ts';
import { movableWork } from '../../store/core/every-cell.ts';
import { cellSpecKey, rosterKey } from '../../store/core/keys.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { keptForVolumes } from '../../store/core/volumes.ts';
import { memberKey } from '../auth/records.ts';
import { offlineHosts } from '../away-cells.ts';
import { type ApiContext, type Call, currentState, type Handler } from '../context.ts';
import { usageField } from '../live-metrics.ts';
import { noSuchCell } from '../lookup.ts';
import { inOrder, pageOf } from '../paging.ts';
import { cellView } from '../views/rows.ts';
import { decodeRecord, put, putEvent, write } from '../write.ts';

// Removes a lost cell from the list. If it comes back before its certificate expires, it joins again.

const forgetCell: Handler<'forgetCell'> = async (context, { params: { id } }, call) => {
  const state = await currentState(context, call.signal);
  if (state.cells.has(id)) {
    throw new SkepError('InvalidStateTransition', `cannot forget host ${id} while it is connected`, {
      hint: `run 'skep host drain ${id}', then stop the agent on that host`,
    });
  }
  const held = movableWork(state, id) - keptForVolumes(state, id);
  if (held > 0) {
    throw new SkepError(
      'InvalidStateTransition',
      `some instances or tasks on host ${id} have not been replaced yet: ${held} left`,
      {
        hint: 'for details: skep status. If many hosts went down at once, confirm the loss: skep brain confirm-loss',
      },
    );
  }
  const specKey = cellSpecKey(id);
  const { revision } = await write(context, call, [rosterKey, specKey], ([rosterRecord, spec]) => {
    const roster = decodeRecord('roster', rosterRecord);
    const isMember = roster?.cells[id] !== undefined;
    if (!isMember && spec === undefined) throw noSuchCell(state, id);
    const { [id]: _gone, ...cells } = roster?.cells ?? {};
    return {
      puts: [
        ...(isMember ? [put(rosterKey, { v: 1, cells })] : []),
        putEvent(context, call, {
          type: 'cell.forgotten',
          subject: id,
          message: 'was removed from the list of lost hosts',
          cellId: id,
        }),
      ],
      deletes: [memberKey(id), ...(spec === undefined ? [] : [specKey])],
      result: undefined,
    };
  });
  return { revision };
};

const listCells: Handler<'listCells'> = async (context, { query }, call) => {
  const state = await currentState(context, call.signal);
  const page = pageOf(inOrder(state.cells, state.order.cells, query.after), query.limit, ({ value }) =>
    usedView(context, state, value.cellId),
  );
  const lost = query.after === undefined ? offlineHosts(context, state) : [];
  return { ...page, lost, revision: state.revision };
};

function usedView({ figures }: ApiContext, state: ClusterState, cellId: CellId): CellView | undefined {
  const view = cellView(state, cellId);
  return view && { ...view, ...usageField(figures.ofHost(cellId)) };
}

const getCell: Handler<'getCell'> = async (context, { params }, call) => {
  const state = await currentState(context, call.signal);
  const view = usedView(context, state, params.id as CellId);
  if (view === undefined) throw noSuchCell(state, params.id);
  return view;
};

const cordonCell: Handler<'cordonCell'> = async (context, { params, body }, call) => {
  const told = { type: 'cell.cordoned', message: `is cordoned${because(body.reason)}` } as const;
  return changeSpec(context, call, params.id, (spec) => {
    const cordon = { by: call.actor, at: context.clock.now(), reason: body.reason };
    return { spec: { ...spec, cordon }, ...told };
  });
};

/** Changes nothing when the cell is not cordoned. Throws `InvalidStateTransition` while it is drained. */
const uncordonCell: Handler<'uncordonCell'> = async (context, { params }, call) =>
  changeSpec(context, call, params.id, ({ cordon, ...spec }) => {
    if (spec.drain !== undefined) {
      const message = `host ${params.id} is drained, so nothing can be scheduled there`;
      const hint = `to return the host to service: skep host undrain ${params.id}`;
      throw new SkepError('InvalidStateTransition', message, { hint });
    }
    if (cordon === undefined) return undefined;
    return { spec, type: 'cell.uncordoned', message: 'is schedulable again' };
  });

/** Also cancels a drain that is waiting for volume moves. A move that has started continues. */
const undrainCell: Handler<'undrainCell'> = async (context, { params }, call) =>
  changeSpec(context, call, params.id, ({ drain, pendingDrain, ...spec }) =>
    (drain ?? pendingDrain) === undefined
      ? undefined
      : {
          spec,
          type: 'cell.undrained',
          message: 'is no longer drained; instances that already moved will not move back',
        },
  );

const labelsMax = 64;

/** Changes nothing when the cell has these labels already. */
const labelCell: Handler<'labelCell'> = async (context, { params: { id }, body }, call) => {
  const state = await currentState(context, call.signal);
  let labels: Record<string, string> = {};
  const { revision } = await changeSpec(context, call, id, ({ labels: before = {}, ...spec }) => {
    const missing = body.remove.find((name) => !Object.hasOwn(before, name));
    if (missing !== undefined) throw noSuchLabel(state, id, missing);
    const kept = Object.entries(before).filter(([name]) => !body.remove.includes(name));
    labels = { ...Object.fromEntries(kept), ...body.set };
    const words = Object.entries(labels).map(([name, value]) => `${name}=${value}`);
    if (words.length > labelsMax)
      throw new SkepError(
        'InvalidRequest',
        `host ${id} would have ${words.length} labels, but the maximum is ${labelsMax}`,
      );
    if (JSON.stringify(labels) === JSON.stringify(before)) return undefined;
    const message =
      words.length === 0
        ? 'has no labels other than those in its configuration'
        : clipReason(`now has the labels ${words.join(' ')}`);
    return { spec: { ...spec, ...(words.length > 0 && { labels }) }, type: 'cell.labelled', message };
  });
  return { revision, labels };
};

function noSuchLabel({ cells }: ClusterState, id: CellId, name: string): SkepError {
  if (!Object.hasOwn(cells.get(id)?.value.labels ?? {}, name))
    return new SkepError('ResourceNotFound', `host ${id} has no label "${name}"`, {
      hint: `to see its labels: skep host show ${id}`,
    });
  return new SkepError('InvalidRequest', `label "${name}" is set in the configuration of host ${id}`, {
    hint: 'remove the label from cell.labels on that host, then restart the agent',
  });
}

export const because = (reason: string): string => (reason === '' ? '' : `: ${reason}`);

export interface SpecChange {
  readonly spec: CellSpec;
  readonly type: EventType;
  readonly message: string;
}

export async function changeSpec(
  context: ApiContext,
  call: Call,
  cellId: CellId,
  decide: (spec: CellSpec) => SpecChange | undefined,
): Promise<{ revision: number }> {
  const state = await currentState(context, call.signal);
  if (!isKnown(state, cellId)) throw noSuchCell(state, cellId);
  const key = cellSpecKey(cellId);
  const { revision } = await write(context, call, [key], ([record]) => {
    const change = decide(decodeRecord('cellSpec', record) ?? { v: 1, cellId });
    if (change === undefined) return { result: undefined };
    const { spec, type, message } = change;
    const isEmpty = (spec.cordon ?? spec.drain ?? spec.pendingDrain ?? spec.labels) === undefined;
    return {
      puts: [
        ...(isEmpty ? [] : [put(key, spec)]),
        putEvent(context, call, { type, subject: cellId, message, cellId }),
      ],
      deletes: isEmpty && record !== undefined ? [key] : [],
      result: undefined,
    };
  });
  return { revision };
}

/** A cell that is down can also be cordoned or drained, which takes effect when it returns. */
export function isKnown(state: ClusterState, cellId: CellId): boolean {
  const { cells, cellSpecs, claimsByCell, roster } = state;
  if (cells.has(cellId) || cellSpecs.has(cellId) || claimsByCell.has(cellId)) return true;
  return roster?.value.cells[cellId] !== undefined;
}

export const cellHandlers = {
  forgetCell,
  listCells,
  getCell,
  cordonCell,
  uncordonCell,
  undrainCell,
  labelCell,
};
