/** Starts a drain, or records one that waits for the host's volumes to move. */

import type { Plan } from '../../api/status/plan-shapes.ts';
import { SkepError } from '../../base/core/errors.ts';
import { randomName } from '../../base/core/rng.ts';
import { andMore, plural } from '../../base/core/text.ts';
import type { DrainMove, DrainOrder } from '../../model/cell-spec.ts';
import { type CellId, instanceName, type ProcessGuid } from '../../model/ids.ts';
import { isPreparingDrain } from '../../model/pending-drain.ts';
import { volumeText } from '../../model/volume-use.ts';
import { moveGroupsOn } from '../../store/core/move-groups.ts';
import { mountSetOf } from '../../store/core/recovery-groups.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { lrpsMounting } from '../../store/core/volumes.ts';
import { type ApiContext, type Call, currentState, type Handler } from '../context.ts';
import { directoryAdvice, hasDirectoryOn } from '../mounts/data-places.ts';
import { because, changeSpec, type SpecChange } from './cells.ts';

/** If a drain is in progress already, this changes its reason, deadline, speed and force. */
const drainCell: Handler<'drainCell'> = async (context, { params: { id }, body }, call) => {
  const state = await currentState(context, call.signal);
  const { moveVolumes, deadlineMs, force, ...rest } = body;
  const order = { ...rest, by: call.actor, at: context.clock.now(), deadlineMs: deadlineMs ?? undefined };

  const movesVolumes = moveVolumes === true && !force;
  const mustFit = !force && !order.anyway && state.cellSpecs.get(id)?.value.drain === undefined;
  const plan = mustFit || movesVolumes ? await planDrain(context, id, order, call) : undefined;
  if (mustFit) refuseUnplaced(state, [id, ...order.alongside], plan, movesVolumes);

  // Hosts that are drained together all wait, so that no instance moves to a host that is about to be drained.
  if (movesVolumes && plan?.volumes?.some(({ to }) => to !== undefined))
    return await drainAfterMoves(context, id, order, plan, call);
  return await changeSpec(context, call, id, (spec) => withDrain(context, spec, order, force));
};

/** Returns undefined if all of the hosts are down, because their work is already being replaced. */
export async function planDrain(
  { planner, clock, replica: { state } }: ApiContext,
  host: CellId,
  { alongside }: Pick<DrainOrder, 'alongside'>,
  { signal }: Call,
): Promise<Plan | undefined> {
  const cells = presentOf(state, [host, ...alongside]);
  return cells.length === 0 ? undefined : await planner.plan(state, { kind: 'drain', cells }, clock, signal);
}

const presentOf = (state: ClusterState, hosts: readonly CellId[]): CellId[] =>
  [...new Set(hosts)].filter((host) => state.cells.has(host)).sort();

/** The plan's moves off this host, each with the ID that its job will have. */
export function movesOff({ replica, rng }: ApiContext, host: CellId, plan: Plan | undefined): DrainMove[] {
  const targets = new Map(plan?.volumes?.map(({ volume, to }) => [volume, to]));
  return moveGroupsOn(replica.state, host).flatMap((group) => {
    const to = targets.get(volumeText(group[0]));
    return to === undefined ? [] : { job: randomName(rng), to, volumes: group.map(volumeText) };
  });
}

/** Records the order. The leader moves the volumes and then starts the drain. */
export function drainAfterMoves(
  context: ApiContext,
  host: CellId,
  order: DrainOrder,
  plan: Plan,
  call: Call,
): Promise<{ revision: number }> {
  return changeSpec(context, call, host, (spec) => {
    const running = isPreparingDrain(spec) ? spec.pendingDrain?.moves : undefined;
    const moves = running ?? movesOff(context, host, plan);
    return {
      spec: { ...spec, pendingDrain: { ...order, moves } },
      type: 'cell.draining',
      message: `will be drained once its volumes have moved${because(order.reason)}`,
    };
  });
}

/** The deadline starts now, so that it never stops an instance whose data is still being copied. */
export function withDrain(
  { clock, replica }: ApiContext,
  { pendingDrain: _replaced, ...spec }: SpecChange['spec'],
  { by, reason, maxParallel, deadlineMs, upkeep }: DrainOrder,
  force = false,
): SpecChange {
  const at = clock.now();
  const drain = {
    by,
    at,
    reason,
    force,
    instances: replica.state.claimsByCell.get(spec.cellId)?.size ?? 0,
    ...(maxParallel !== undefined && { maxParallel }),
    ...(deadlineMs !== undefined && { deadlineAt: at + deadlineMs }),
    ...(upkeep && { upkeep }),
  };
  const how = force ? 'is being forcibly drained' : 'is being drained';
  const message = upkeep === undefined ? how + because(reason) : `${how} for ${upkeep.kind}`;
  return { spec: { ...spec, drain }, type: 'cell.draining', message };
}

const namedMax = 5;

/** Throws if an instance on these hosts could not run anywhere else. */
export function refuseUnplaced(
  state: ClusterState,
  hosts: readonly CellId[],
  plan: Plan | undefined,
  movesVolumes: boolean,
): void {
  const helped = new Set(plan?.volumes?.flatMap(({ to, instances }) => (to === undefined ? [] : instances)));
  const { stuck = [], movable = [] } = Object.groupBy(plan?.unplaced ?? [], ({ guid, index }) =>
    helped.has(instanceName(guid, index)) ? 'movable' : 'stuck',
  );
  // Only the first few are listed, so start with those that moving a volume would not help.
  const unplaced = movesVolumes ? stuck : [...stuck, ...movable];
  if (unplaced.length === 0) return;

  const asked = presentOf(state, hosts);
  const named = unplacedTexts(unplaced.slice(0, namedMax));
  const rest = unplaced.length > namedMax ? `;${andMore(unplaced.length - namedMax)}` : '';
  const count = plural(unplaced.length, 'instance');
  const message = `${count} on ${asked.join(', ')} cannot be scheduled elsewhere: ${named.join('; ')}${rest}`;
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
  if (cellId !== undefined) return directoryAdvice(state, guid, cellId);

  const group = drained
    .flatMap((host) => moveGroupsOn(state, host))
    .find((volumes) => lrpsMounting(state, volumes).some((lrp) => lrp.guid === guid));
  return group === undefined || group.length === mountSetOf(state, group[0]).length
    ? 'free up capacity or add a host'
    : `make room for all of ${group[0].domain} on one host, or split its volumes with 'skep volume move --alone'`;
}

/** Groups instances by reason, because reasons are long. */
function unplacedTexts(unplaced: Plan['unplaced']): string[] {
  const named = Map.groupBy(unplaced, ({ refusal }) => refusal.message);
  return [...named].map(([message, group]) => {
    const names = group.map(({ guid, index }) => instanceName(guid, index));
    return `${names.join(', ')} (${message})`;
  });
}

export const drainOrderHandlers = { drainCell };
