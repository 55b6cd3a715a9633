/** Lists cells, and cordons, drains and forgets them. */

import type { CellView } from '../../api/endpoints.ts';
import type { Plan } from '../../api/status/plan-shapes.ts';
import { SkepError } from '../../base/core/errors.ts';
import { andMore, plural } from '../../base/core/text.ts';
import { capabilities } from '../../model/capabilities.ts';
import type { CellSpec } from '../../model/cell-spec.ts';
import type { EventType } from '../../model/event.ts';
import { type CellId, instanceName, type ProcessGuid } from '../../model/ids.ts';
import { clipReason } from '../../model/workload.ts';
import { movableWork } from '../../store/core/every-cell.ts';
import { cellSpecKey, rosterKey } from '../../store/core/keys.ts';
import { refuseOlderHosts } from '../../store/core/older-hosts.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { keptForVolumes } from '../../store/core/volumes.ts';
import { memberKey } from '../auth/records.ts';
import { awayCells } from '../away-cells.ts';
import { type ApiContext, type Call, currentState, type Handler } from '../context.ts';
import { usageField } from '../live-metrics.ts';
import { noSuchCell } from '../lookup.ts';
import { directoryAdvice, hasDirectoryOn } from '../mounts/data-places.ts';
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
  const lost = query.after === undefined ? awayCells(state) : [];
  return { ...page, lost, revision: state.revision };
};

function usedView({ figures }: ApiContext, state: ClusterState, cellId: CellId): CellView | undefined {
  const view = cellView(state, cellId);
  return view && { ...view, ...usageField(figures?.ofHost(cellId)) };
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

/** If a drain is in progress already, this changes its reason, deadline, speed and force. */
const drainCell: Handler<'drainCell'> = async (context, { params, body }, call) => {
  const state = await currentState(context, call.signal);
  const isDraining = state.cellSpecs.get(params.id)?.value.drain !== undefined;
  if (!body.force && !body.anyway && !isDraining) {
    await mustFit(context, state, [params.id, ...body.alongside], call);
  }
  return changeSpec(context, call, params.id, (spec) => {
    const now = context.clock.now();
    const drain = {
      by: call.actor,
      at: now,
      reason: body.reason,
      force: body.force,
      instances: state.claimsByCell.get(params.id)?.size ?? 0,
      ...(body.maxParallel === undefined ? {} : { maxParallel: body.maxParallel }),
      ...(body.deadlineMs === null ? {} : { deadlineAt: now + body.deadlineMs }),
    };
    const how = body.force ? 'is being forcibly drained' : 'is being drained';
    return { spec: { ...spec, drain }, type: 'cell.draining', message: how + because(body.reason) };
  });
};

/** Changes nothing when the cell is not drained. */
const undrainCell: Handler<'undrainCell'> = async (context, { params }, call) =>
  changeSpec(context, call, params.id, ({ drain, ...spec }) =>
    drain === undefined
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
  refuseOlderHosts(state, capabilities.definitions, 'setting host labels');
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

const because = (reason: string): string => (reason === '' ? '' : `: ${reason}`);

interface Change {
  readonly spec: CellSpec;
  readonly type: EventType;
  readonly message: string;
}

export async function changeSpec(
  context: ApiContext,
  call: Call,
  cellId: CellId,
  decide: (spec: CellSpec) => Change | undefined,
): Promise<{ revision: number }> {
  const state = await currentState(context, call.signal);
  if (!isKnown(state, cellId)) throw noSuchCell(state, cellId);
  const key = cellSpecKey(cellId);
  const { revision } = await write(context, call, [key], ([record]) => {
    const change = decide(decodeRecord('cellSpec', record) ?? { v: 1, cellId });
    if (change === undefined) return { result: undefined };
    const { spec, type, message } = change;
    const isEmpty = (spec.cordon ?? spec.drain ?? spec.labels) === undefined;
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

const namedMax = 5;

async function mustFit(
  { planner, clock }: ApiContext,
  state: ClusterState,
  cells: readonly CellId[],
  { signal }: Call,
): Promise<void> {
  // The work of an absent cell is already being replaced.
  const asked = [...new Set(cells)].filter((cellId) => state.cells.has(cellId)).sort();
  if (asked.length === 0) return;
  const plan = await planner?.plan(state, { kind: 'drain', cells: asked }, clock, signal);
  if (plan === undefined || plan.unplaced.length === 0) return;
  const helped = new Set(plan.volumes?.flatMap(({ to, instances }) => (to === undefined ? [] : instances)));
  // Only the first few are listed, so start with those that moving a volume would not help.
  const isHelped = ({ guid, index }: Plan['unplaced'][number]): boolean =>
    helped.has(instanceName(guid, index));
  const unplaced = plan.unplaced.toSorted((a, b) => Number(isHelped(a)) - Number(isHelped(b)));
  const named = unplacedTexts(unplaced.slice(0, namedMax));
  const rest = unplaced.length > namedMax ? `;${andMore(unplaced.length - namedMax)}` : '';
  const count = plural(unplaced.length, 'instance');
  const message = `${count} on ${asked.join(', ')} cannot be scheduled elsewhere: ${named.join('; ')}${rest}`;
  const stuck = unplaced.filter((one) => !isHelped(one));
  const remedies = new Set(stuck.slice(0, namedMax).map(({ guid }) => remedyFor(state, guid, asked)));
  if (stuck.length < unplaced.length)
    remedies.add(
      `${stuck.length > 0 ? 'for the others, ' : ''}use --move-volumes to move their volumes first`,
    );
  throw new SkepError('InsufficientResources', message, {
    hint: `${[...remedies].join('; ')}; use --anyway to move the other workloads and leave these running until the drain times out, or --force to stop everything on the host`,
  });
}

function remedyFor(state: ClusterState, guid: ProcessGuid, drained: readonly CellId[]): string {
  const cellId = drained.find((id) => hasDirectoryOn(state, guid, id));
  return cellId === undefined ? 'free up capacity or add a host' : directoryAdvice(state, guid, cellId);
}

/** Groups instances by reason, because reasons are long. */
function unplacedTexts(unplaced: Plan['unplaced']): string[] {
  const named = Map.groupBy(unplaced, ({ refusal }) => refusal.message);
  return [...named].map(([message, group]) => {
    const names = group.map(({ guid, index }) => instanceName(guid, index));
    return `${names.join(', ')} (${message})`;
  });
}

export const cellHandlers = {
  forgetCell,
  listCells,
  getCell,
  cordonCell,
  uncordonCell,
  drainCell,
  undrainCell,
  labelCell,
};
