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
          ...usageField(context.figures?.of(lrp.cellId, lrp.instanceGuid)),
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

/** Names one row: `web/2`, `web/2/suspect`. The next page begins after it. */
function cursorOf(lrp: ActualLrp): string {
  return `${lrp.guid}/${lrp.index}${lrp.presence === 'ORDINARY' ? '' : `/${lrp.presence.toLowerCase()}`}`;
}

/** Sorted by LRP, then by index. The record that counts comes first. */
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

/** For one cell, only LRPs with a claim there. No other record names a cell. */
function guidsFrom(state: ClusterState, from: string, cell: string | undefined): Iterable<ProcessGuid> {
  if (cell === undefined) return state.order.actual.from(from, true);
  const claims = [...(state.claimsByCell.get(cell as CellId)?.values() ?? [])];
  return [...new Set(claims.map(({ guid }) => guid))].sort();
}

/**
 * Stops one instance. The brain creates a new one. If nothing runs for the record, or its cell is away, the record is
 * deleted at once. Otherwise the cell is told to stop the container.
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
    // Only this lets a one-shot instance of a lost cell run again.
    if (suspect !== undefined && runsOnce(state, suspect)) return decideRetire(context, call, suspect, true);
    if (lrp === undefined) throw noSuchInstance(state, guid, index);
    const cellIsGone = lrp.cellId !== undefined && lrp.cellId === cellId && presence === undefined;
    return decideRetire(context, call, lrp, cellIsGone);
  });
  return { revision };
};

/** The cell of the instance. The write then checks that the cell is still present or still away. */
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
