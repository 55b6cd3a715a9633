/** Inspects a host's workloads: what moves in a drain, what stays and which client traffic to wait for. */

import type { Plan } from '../../api/status/plan-shapes.ts';
import { SkepError } from '../../base/core/errors.ts';
import type { ActualLrp } from '../../model/actual-lrp.ts';
import { requestWaitMsOf } from '../../model/cell-spec.ts';
import { type CellId, instanceName, type ProcessGuid } from '../../model/ids.ts';
import { instanceProblemOf, isReady } from '../../model/instance-problem.ts';
import { volumesOf, volumeText } from '../../model/volume-use.ts';
import { lrpOf, runsOnce } from '../../store/core/definitions.ts';
import { edgeHosts } from '../../store/core/edge-hosts.ts';
import type { ActualRef, ClusterState } from '../../store/core/state.ts';
import { volumeOf, volumesOn } from '../../store/core/volumes.ts';
import { askCell } from '../ask-cell.ts';
import { type ApiContext, type Call, currentState } from '../context.ts';
import { addressViews } from '../routes/addresses.ts';
import { crashWords } from '../workloads/unhealthy.ts';
import type { EdgeFacts, UnmovableLrp } from './core/survival.ts';

/** Throws `Unavailable` while the replica is stale, because it could miss a workload or volume on the host. */
export async function upkeepState(context: ApiContext, { signal }: Call): Promise<ClusterState> {
  await context.replica.untilCurrent();
  const state = await currentState(context, signal);
  const { staleReason } = context.replica;
  if (staleReason) throw new SkepError('Unavailable', staleReason, { hint: 'see skep status' });
  return state;
}

interface Held {
  readonly record: ActualLrp;
  /** Why the instance cannot move. Undefined if it will leave on its own. */
  readonly staysFor: string | undefined;
  /** Progress text, such as `web/0 is stopping`. */
  readonly text: string;
}

/** @param unplaced the unplaceable instances from the plan, if the drain has not started */
export function heldOn(state: ClusterState, host: CellId, unplaced: Plan['unplaced'] = []): Held[] {
  const refusals = new Map(unplaced.map((one) => [instanceName(one.guid, one.index), one.refusal.message]));
  return [...(state.claimsByCell.get(host)?.values() ?? [])].map((claim) => {
    const record = claim.record.value;
    const name = instanceName(record.guid, record.index);
    const { staysFor = refusals.get(name), doing } = progressOf(state, claim, record);
    return { record, staysFor, text: `${name} ${doing}` };
  });
}

function progressOf(
  state: ClusterState,
  { guid, index, slot }: ActualRef,
  record: ActualLrp,
): { staysFor?: string; doing: string } {
  if (record.retire !== undefined) return { doing: 'is stopping' };
  if (state.everyCellLrps.has(guid))
    return { staysFor: 'it runs one instance per host', doing: 'will stop last' };
  if (runsOnce(state, record)) return { doing: 'is running to completion' };
  const ordinary = slot === 'ordinary' ? undefined : state.actual.get(guid)?.get(index)?.ordinary?.value;
  if (ordinary === undefined) return { doing: 'has not started moving' };
  const [trouble, refusal] = [instanceProblemOf({ ordinary }), ordinary.placementError?.message];
  if (trouble === 'unplaced' && refusal !== undefined)
    return { staysFor: refusal, doing: `cannot be scheduled elsewhere (${refusal})` };
  if (trouble === 'crashed')
    return { doing: `is waiting, because its replacement is crashing (${crashWords(ordinary)})` };
  return {
    doing: ordinary.cellId === undefined ? 'is waiting to be scheduled' : `is moving to ${ordinary.cellId}`,
  };
}

/** Considers only ready instances, since the others serve no traffic. */
export function unmovableLrps(state: ClusterState, host: CellId, held: readonly Held[]): UnmovableLrp[] {
  const ready = held.filter(({ record }) => isReady(record));
  return [...Map.groupBy(ready, ({ record }) => record.guid)].flatMap(([guid, all]) => {
    const staying = all.filter(({ staysFor }) => staysFor !== undefined);
    const why = staying[0]?.staysFor;
    if (why === undefined) return [];
    const volumes = [...new Set(staying.flatMap(({ record }) => volumesAt(state, host, record)))];
    const elsewhere = all.length - staying.length + readyElsewhere(state, host, guid);
    return [{ guid, here: staying.length, elsewhere, volumes, why }];
  });
}

function volumesAt(state: ClusterState, host: CellId, record: ActualLrp): string[] {
  const lrp = lrpOf(state, record);
  const uses = lrp === undefined ? [] : volumesOf(lrp, record);
  return uses.filter((use) => volumeOf(state, use)?.home === host).map(volumeText);
}

function readyElsewhere(state: ClusterState, host: CellId, guid: ProcessGuid): number {
  const counts = (lrp: ActualLrp | undefined): boolean =>
    isReady(lrp) && lrp?.cellId !== undefined && lrp.cellId !== host && state.cells.has(lrp.cellId);
  let count = 0;
  for (const { ordinary, evacuating } of state.actual.get(guid)?.values() ?? [])
    if (counts(ordinary?.value) || counts(evacuating?.value)) count += 1;
  return count;
}

export function edgeFactsOf(state: ClusterState, host: CellId): EdgeFacts {
  const hosts = edgeHosts(state);
  const addresses = addressViews(state);
  return {
    isEdge: state.edge.routes.size > 0 && hosts.includes(host),
    others: hosts.filter((other) => other !== host && state.cells.has(other)).length,
    held: addresses
      .filter(({ holders }) => holders.some((holder) => holder.host === host))
      .map(({ address, standby }) => ({ address, hasHeir: standby.some((other) => other !== host) })),
    hasPublicAddress: addresses.length > 0,
  };
}

/**
 * Lists work that must not be interrupted: tasks and volume jobs. Standby syncs are excluded because they can be
 * redone.
 */
export function workWaits(state: ClusterState, host: CellId): string[] {
  const tasks = [...(state.tasksByCell.get(host) ?? [])].map(
    (guid) => `task ${guid} is running to completion`,
  );
  const jobs = volumesOn(state, host).flatMap((volume) =>
    volume.job === undefined || volume.job.kind === 'copy'
      ? []
      : `the ${volume.job.kind} of volume ${volumeText(volume)} is still in progress`,
  );
  return [...tasks, ...jobs];
}

/** What a drained host still waits for: first its floating IPs to move, then in-flight requests to finish. */
export async function clientWaits(context: ApiContext, host: CellId, { signal }: Call): Promise<string[]> {
  const { state } = context.replica;
  const { isEdge, held } = edgeFactsOf(state, host);
  const moving = held.filter(({ hasHeir }) => hasHeir);
  if (moving.length > 0)
    return moving.map(({ address }) => `floating IP ${address} is moving to another host`);
  const drain = state.cellSpecs.get(host)?.value.drain;
  const emptyMs = context.clock.now() - (drain?.doneAt ?? drain?.at ?? 0);
  if (!isEdge || !state.cells.has(host) || emptyMs >= requestWaitMsOf(state.settings?.value)) return [];
  const answer = await askCell(context, host, 'requests', {}, signal).catch(() => undefined);
  return answer?.open.length === 0 ? [] : ['its routes have requests in flight'];
}
