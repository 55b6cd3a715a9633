/** Lists instances, and stops one of them. */

import { SkepError } from '../../base/core/errors.ts';
import { type ActualLrp, type Presence, retire } from '../../model/actual-lrp.ts';
import { type CellId, instanceName, type ProcessGuid } from '../../model/ids.ts';
import { runsOnce } from '../../store/core/definitions.ts';
import { actualKey, presenceKey } from '../../store/core/keys.ts';
import { recordsOf } from '../../store/core/lookups.ts';
import type { ClusterState } from '../../store/core/state.ts';
import type { ActualSlots } from '../../store/core/versioned.ts';
import { asKnown } from '../away-cells.ts';
import { type ApiContext, type Call, currentState, type Handler } from '../context.ts';
import { instanceWithPull } from '../images/pulls.ts';
import { usageField } from '../live-metrics.ts';
import { noSuchInstance } from '../lookup.ts';
import { pageOf } from '../paging.ts';
import { type Decision, decodeRecord, put, putEvent, readBeforeWrite, write } from '../write.ts';

type Query = Parameters<Handler<'listInstances'>>[1]['query'];

const listInstances: Handler<'listInstances'> = async (context, { query }, call) => {
  const state = await currentState(context, call.signal);
  const page = pageOf(instancesInOrder(state, query), query.limit, (lrp) =>
    matches(lrp, query)
      ? {
          definition: 1,
          ...instanceWithPull(state, asKnown(state, lrp)),
          ...usageField(context.figures.of(lrp.cellId, lrp.instanceGuid)),
        }
      : undefined,
  );
  return { ...page, revision: state.revision };
};

function matches(lrp: ActualLrp, query: Query): boolean {
  const { cell, domain, index } = query;
  return (
    (cell === undefined || lrp.cellId === cell) &&
    (domain === undefined || lrp.domain === domain) &&
    (index === undefined || lrp.index === index)
  );
}

/** The order of several records with the same index. */
const presenceOrder: readonly Presence[] = ['ORDINARY', 'SUSPECT', 'EVACUATING'];

/** The pagination cursor for a row, such as `web/2` or `web/2/suspect`. */
function cursorOf(lrp: ActualLrp): string {
  return `${lrp.guid}/${lrp.index}${lrp.presence === 'ORDINARY' ? '' : `/${lrp.presence.toLowerCase()}`}`;
}

/** Sorted by LRP, then by index, with the ordinary record first. */
function* instancesInOrder(state: ClusterState, query: Query): Generator<readonly [string, ActualLrp]> {
  const [afterGuid = '', afterIndex = '-1', afterSlot = 'ordinary'] = query.after?.split('/') ?? [];
  const seenSlots = presenceOrder.indexOf(afterSlot.toUpperCase() as Presence);
  const guids =
    query.guid === undefined ? guidsFrom(state, afterGuid, query.cell) : [query.guid as ProcessGuid];
  for (const guid of guids) {
    if (guid < afterGuid) continue;
    const slots = state.actual.get(guid) ?? new Map<number, ActualSlots>();
    for (const index of [...slots.keys()].sort((a, b) => a - b)) {
      for (const lrp of recordsOf(slots.get(index))) {
        const behind = index - Number(afterIndex);
        const seen = behind < 0 || (behind === 0 && presenceOrder.indexOf(lrp.presence) <= seenSlots);
        if (guid !== afterGuid || !seen) yield [cursorOf(lrp), lrp];
      }
    }
  }
}

/** With a cell filter, returns only LRPs claimed there, since only claims have a cell. */
function guidsFrom(state: ClusterState, from: string, cell: string | undefined): Iterable<ProcessGuid> {
  if (cell === undefined) return state.order.actual.from(from, true);
  const claims = [...(state.claimsByCell.get(cell as CellId)?.values() ?? [])];
  return [...new Set(claims.map(({ guid }) => guid))].sort();
}

/**
 * Stops one instance, which the brain then replaces. If nothing is running or the cell is offline, deletes the record
 * immediately. Otherwise tells the cell to stop the container.
 */
export const retireInstance: Handler<'retireInstance'> = async (context, { params }, call) => {
  const { guid, index } = params;
  const state = await currentState(context, call.signal);
  const key = actualKey(guid, index);
  const cellId = await claimant(context, key, call);
  const keys = [
    key,
    actualKey(guid, index, 'suspect'),
    ...(cellId === undefined ? [] : [presenceKey(cellId)]),
  ];
  const { revision } = await write(context, call, keys, ([record, suspectRecord, presence]) => {
    const lrp = decodeRecord('actual', record);
    const suspect = lrp === undefined ? decodeRecord('actual', suspectRecord) : undefined;
    // This is the only way to rerun a one-shot instance from a lost cell.
    if (suspect !== undefined && runsOnce(state, suspect)) return decideRetire(context, call, suspect, true);
    if (lrp === undefined) throw noSuchInstance(state, guid, index);
    const cellIsGone = lrp.cellId !== undefined && lrp.cellId === cellId && presence === undefined;
    return decideRetire(context, call, lrp, cellIsGone);
  });
  return { revision };
};

/** Returns the instance's cell, so the write can check that its presence is unchanged. */
async function claimant(context: ApiContext, key: string, call: Call): Promise<CellId | undefined> {
  return decodeRecord('actual', await readBeforeWrite(context, key, call.signal))?.cellId;
}

function decideRetire(
  context: ApiContext,
  call: Call,
  lrp: ActualLrp,
  cellIsGone: boolean,
): Decision<undefined> {
  const subject = instanceName(lrp.guid, lrp.index);
  const key = actualKey(lrp.guid, lrp.index, lrp.presence === 'SUSPECT' ? 'suspect' : 'ordinary');
  const told = (message: string) =>
    putEvent(context, call, {
      type: 'instance.retired',
      subject,
      message,
      ...(lrp.cellId === undefined ? {} : { cellId: lrp.cellId }),
    });
  if ((lrp.state !== 'CLAIMED' && lrp.state !== 'RUNNING') || cellIsGone) {
    const why = cellIsGone ? `its host ${lrp.cellId} is not connected` : `it was ${lrp.state}`;
    return {
      deletes: [key],
      puts: [told(`stopped on request: ${why}, so its record was deleted`)],
      result: undefined,
    };
  }
  const move = retire(lrp, { code: 'asked', by: call.actor }, context.clock.now());
  if (!move.ok) throw new SkepError(move.refusal, `${subject} is ${lrp.state} and cannot be stopped`);
  if (!move.changed) return { result: undefined };
  return {
    puts: [put(key, move.next), told(`is being stopped on host ${lrp.cellId}, as requested`)],
    result: undefined,
  };
}

export const instanceHandlers = { listInstances, retireInstance };
