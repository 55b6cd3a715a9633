/**
 * Reboots a host in client-driven steps. Progress is stored in the cell's drain, so any client can resume. Each step
 * rechecks that the cluster survives without the host.
 */

import { rebootObstacles } from '../../api/hosts/reboot-question.ts';
import type { Obstacle, RebootPlan } from '../../api/hosts/upkeep-routes.ts';
import { messageOf, SkepError } from '../../base/core/errors.ts';
import type { DrainOrder, Upkeep } from '../../model/cell-spec.ts';
import type { EventType } from '../../model/event.ts';
import type { CellId } from '../../model/ids.ts';
import { isPreparingDrain } from '../../model/pending-drain.ts';
import { volumeText } from '../../model/volume-use.ts';
import { failoverTarget, switchesOver } from '../../store/core/failover.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { volumesOn } from '../../store/core/volumes.ts';
import { askCell } from '../ask-cell.ts';
import type { ApiContext, Call, Handler } from '../context.ts';
import { noSuchCell } from '../lookup.ts';
import { filesLeftNotes } from '../mounts/container-files.ts';
import { leavingNotes } from '../mounts/image-data.ts';
import { seenServers } from '../quorum/servers.ts';
import { updatesBeforeDrain, updatesBeforePause } from '../updates/at-risk.ts';
import { changeSpec, isKnown } from './cells.ts';
import { survivalOf } from './core/survival.ts';
import { withDrain } from './drain-order.ts';
import { getHostHealth, votersOf } from './health.ts';
import { clientWaits, edgeFactsOf, heldOn, unmovableLrps, upkeepState, workWaits } from './on-host.ts';
import { planVolumeMoves } from './reboot-moves.ts';

/** Allows for a busy host on a slow connection. */
const answerDeadlineMs = 5_000;

const planReboot: Handler<'planReboot'> = async (context, { params: { id }, query }, call) => {
  const state = await upkeepState(context, call);
  if (!isKnown(state, id)) throw noSuchCell(state, id);

  const plan = await planOf(context, state, id, call);
  if (plan.pauses.length === 0) return plan;
  return { ...plan, volumeMoves: await planVolumeMoves(context, plan, query.prefer, call.signal) };
};

async function planOf(
  context: ApiContext,
  state: ClusterState,
  host: CellId,
  call: Call,
): Promise<RebootPlan> {
  const { planner, clock } = context;
  const own = await askHost(context, state, host, call);
  if (!state.cells.has(host)) return { host, ...own, risks: [], moves: 0, tasks: 0, pauses: [], notes: [] };
  const plan = await planner.plan(state, { kind: 'drain', cells: [host] }, clock, call.signal);
  const held = heldOn(state, host, plan.unplaced);
  const { notes, ...survival } = await survivalNow(context, state, host, held, call);
  const spec = state.cellSpecs.get(host)?.value;
  const drain = isPreparingDrain(spec) ? spec?.pendingDrain : spec?.drain;
  const isOthers = drain !== undefined && drain.upkeep?.kind !== 'reboot';
  const busy: Obstacle = {
    text: `${drain?.by} is ${drain?.upkeep === undefined ? 'draining' : 'removing'} it`,
    hint: `wait for that operation to finish, or cancel the drain: skep host undrain ${host}`,
  };
  const isBusy = isOthers && (drain.upkeep !== undefined || held.length > 0);
  const leaving = held.filter(({ staysFor }) => staysFor === undefined).map(({ record }) => record);
  const updates = new Set([
    ...updatesBeforeDrain(state, host),
    ...updatesBeforePause(state, survival.pauses),
  ]);
  return {
    host,
    ...(isBusy && { refusal: busy }),
    ...own,
    ...survival,
    moves: leaving.length,
    tasks: state.tasksByCell.get(host)?.size ?? 0,
    notes: [
      ...[...updates].map((update) => `the reboot will wait for ${update}`),
      ...notes,
      ...leavingNotes(state, leaving),
      ...(await filesLeftNotes(context, leaving, call.signal)),
      ...(isOthers ? [`the host will remain drained, as requested by ${drain.by}`] : []),
    ],
  };
}

async function survivalNow(
  context: ApiContext,
  state: ClusterState,
  host: CellId,
  held: ReturnType<typeof heldOn>,
  call: Call,
) {
  const [stayers, edge] = [unmovableLrps(state, host, held), edgeFactsOf(state, host)];
  return survivalOf({ host, stayers, edge, voters: await votersOf(context, state, call) });
}

async function askHost(
  context: ApiContext,
  state: ClusterState,
  host: CellId,
  { signal }: Call,
): Promise<Pick<RebootPlan, 'hostBoot' | 'uptimeMs' | 'neededFor' | 'refusal'>> {
  if (!state.cells.has(host))
    return { refusal: { text: 'it is down', hint: 'power on the host, or check its network connection' } };
  try {
    const { obstacle, ...answer } = await askCell(context, host, 'reboot', {}, signal, answerDeadlineMs);
    return { ...answer, ...(obstacle && { refusal: rebootObstacles[obstacle] }) };
  } catch (error) {
    signal.throwIfAborted();
    return {
      refusal: {
        text: messageOf(error),
        hint: `check the host with 'skep host show ${host}', then try again`,
      },
    };
  }
}

const undrained: Obstacle = {
  text: 'its drain was cancelled',
  hint: 'to see who cancelled the drain: skep audit',
};

const refusalOf = (host: CellId, { text, hint }: Obstacle): SkepError =>
  new SkepError('InvalidStateTransition', `cannot reboot ${host}: ${text}`, { hint });

const rebootHost: Handler<'rebootHost'> = async (context, { params: { id }, body }, call) => {
  const state = await upkeepState(context, call);
  if (!isKnown(state, id)) throw noSuchCell(state, id);
  const hostBoot = state.cells.get(id)?.value.hostBoot;
  if (hostBoot !== undefined && hostBoot !== body.hostBoot) return { waitsFor: [] };
  if (body.step === 'begin') {
    await begin(context, state, id, body, call);
    return { waitsFor: ['starting the drain'] };
  }
  const drain = state.cellSpecs.get(id)?.value.drain;
  if (drain === undefined) throw refusalOf(id, undrained);
  if (!state.cells.has(id))
    return { waitsFor: drain.upkeep?.orderedAt === undefined ? ['its agent is not responding'] : [] };
  const waitsFor = await empty(context, state, id, body.anyway, call);
  if (waitsFor.length === 0 && body.step === 'reboot') await order(context, id, body.hostBoot, call);
  return { waitsFor };
};

async function begin(
  context: ApiContext,
  state: ClusterState,
  host: CellId,
  { hostBoot, anyway }: { readonly hostBoot: string; readonly anyway: boolean },
  call: Call,
): Promise<void> {
  const { refusal, risks } = await planOf(context, state, host, call);
  const obstacle = refusal ?? otherReboot(context.replica.state, host) ?? (anyway ? undefined : risks[0]);
  if (obstacle !== undefined) throw refusalOf(host, obstacle);
  await drainFor(context, host, { kind: 'reboot', hostBoot }, call);
}

function otherReboot({ cellSpecs }: ClusterState, host: CellId): Obstacle | undefined {
  for (const { value } of cellSpecs.values()) {
    if (value.cellId === host || value.drain?.upkeep?.kind !== 'reboot') continue;
    return {
      text: `the reboot of ${value.cellId} started by ${value.drain.by} is still in progress`,
      hint: `finish that reboot with 'skep host reboot ${value.cellId}', or cancel it with 'skep host undrain ${value.cellId}'`,
    };
  }
  return undefined;
}

/**
 * Drains without a deadline, so no task is interrupted. A reboot leaves an operator's drain unchanged. Throws
 * `ResourceConflict` during an update, and the CLI retries.
 */
export async function drainFor(context: ApiContext, host: CellId, upkeep: Upkeep, call: Call): Promise<void> {
  const [update] = updatesBeforeDrain(context.replica.state, host);
  if (update !== undefined)
    throw new SkepError('ResourceConflict', `the ${upkeep.kind} is waiting for ${update}`, {
      hint: 'try again later',
    });
  await changeSpec(context, call, host, (spec) => {
    const isSame = spec.drain?.upkeep?.kind === upkeep.kind && spec.pendingDrain === undefined;
    if (spec.drain !== undefined && (upkeep.kind === 'reboot' || isSame)) return undefined;
    return withDrain(context, spec, upkeepOrder(context, upkeep, call));
  });
}

export const upkeepOrder = ({ clock }: ApiContext, upkeep: Upkeep, { actor }: Call): DrainOrder => ({
  by: actor,
  at: clock.now(),
  reason: upkeep.kind,
  upkeep,
  anyway: false,
  alongside: [],
});

/** Stops unmovable instances last, to minimise their downtime. Returns what the reboot is still waiting for. */
async function empty(
  context: ApiContext,
  state: ClusterState,
  host: CellId,
  isAnyway: boolean,
  call: Call,
): Promise<string[]> {
  const held = heldOn(state, host);
  const leaving = held.filter(({ staysFor }) => staysFor === undefined).map(({ text }) => text);
  const waits = [...leaving, ...workWaits(state, host), ...switchoverWaits(state, host, isAnyway)];
  if (waits.length > 0) return waits;
  const risks = isAnyway ? [] : (await survivalNow(context, state, host, held, call)).risks;
  if (risks.length > 0) return risks.map(({ text }) => text);
  if (held.length === 0) return await clientWaits(context, host, call);
  const isStopping = state.cellSpecs.get(host)?.value.drain?.upkeep?.isStopping === true;
  const updates = isStopping
    ? []
    : updatesBeforePause(
        state,
        held.map(({ record }) => record),
      );
  if (updates.length > 0) return updates.map((update) => `the reboot is waiting for ${update}`);
  await note(
    context,
    host,
    { isStopping: true },
    ['cell.draining', 'is stopping its remaining instances before the reboot'],
    call,
  );
  return held.map(({ record }) => `${record.guid}/${record.index} is stopping`);
}

/** With `isAnyway`, the reboot does not wait for a mirror to catch up. */
const switchoverWaits = (state: ClusterState, host: CellId, isAnyway: boolean): string[] =>
  volumesOn(state, host)
    .filter((volume) => volume.home === host && switchesOver(state, volume))
    .filter((volume) => !isAnyway || failoverTarget(state, volume) !== undefined)
    .map((volume) => {
      const obstacle = volume.failover?.obstacle?.text;
      const name = volumeText(volume);
      return obstacle
        ? `volume ${name} cannot switch over yet: ${obstacle} (--anyway stops the database instead)`
        : `volume ${name} is switching over to its mirror`;
    });

/** Records reboot progress and writes its event once. */
async function note(
  context: ApiContext,
  host: CellId,
  more: Pick<Upkeep, 'isStopping' | 'orderedAt'>,
  [type, message]: readonly [EventType, string],
  call: Call,
): Promise<void> {
  await changeSpec(context, call, host, (spec) => {
    const { drain } = spec;
    if (drain === undefined) throw refusalOf(host, undrained);
    const { upkeep } = drain;
    if (upkeep === undefined) return more.isStopping ? undefined : { spec, type, message };
    if (Object.keys(more).every((field) => field in upkeep)) return undefined;
    return { spec: { ...spec, drain: { ...drain, upkeep: { ...upkeep, ...more } } }, type, message };
  });
}

/** Records who requested the reboot before sending the command to the host. */
async function order(context: ApiContext, host: CellId, hostBoot: string, call: Call): Promise<void> {
  await note(context, host, { orderedAt: context.clock.now() }, ['cell.rebooting', 'reboots'], call);
  await handOverLead(context, host, call);
  await askCell(
    context,
    host,
    'reboot',
    { order: { hostBoot, by: call.actor } },
    call.signal,
    answerDeadlineMs,
  );
}

/** Transfers leadership, so the other servers need not wait for a timeout to notice that the leader is gone. */
async function handOverLead(context: ApiContext, host: CellId, call: Call): Promise<void> {
  const { members, replica, log } = context;
  if (members === undefined || replica.state.leader?.value.server !== host) return;
  const { voters } = await seenServers(context, replica.state, call);
  const heir = voters.find(({ server, isReachable }) => server !== host && isReachable);
  if (heir === undefined) return;
  await members
    .handOver(host, heir.server, call)
    .catch((error: unknown) => log.info('host.lead_kept', { host, reason: messageOf(error) }));
}

export const rebootHandlers = { getHostHealth, planReboot, rebootHost };
