/** Handles the instance reports that cells send: started, crashed and stopped. */

import type { CellRequestParams } from '../../api/cells/cell-protocol.ts';
import { SkepError } from '../../base/core/errors.ts';
import { spanOf } from '../../base/core/words.ts';
import { type ActualLrp, awaitingHome, crash, start } from '../../model/actual-lrp.ts';
import { withPort } from '../../model/address.ts';
import { type InstanceGuid, instanceName, type ProcessGuid } from '../../model/ids.ts';
import { cellWithData } from '../../model/image-data.ts';
import { takesOver } from '../../model/instance-problem.ts';
import { isStray } from '../../model/restored.ts';
import type { Put } from '../../store/bbs.ts';
import { encode } from '../../store/core/codec.ts';
import { lrpOf } from '../../store/core/definitions.ts';
import { type ActualSlot, actualKey } from '../../store/core/keys.ts';
import type { Versioned } from '../../store/core/versioned.ts';
import { endedSidecarsText } from '../../wording/workloads/sidecar-text.ts';
import type { CellLine } from '../cell-events.ts';
import {
  type CellContext,
  corruptRefusal,
  type Decision,
  eventPuts,
  type Report,
  type Slot,
  settleReport,
  slotOf,
} from '../cell-report.ts';
import { restartPolicyOf } from '../failover/mirror/restarts.ts';
import { endingDecision } from './cell-endings.ts';
import { briefCause } from './crash-line.ts';

interface InstanceRef {
  readonly guid: ProcessGuid;
  readonly index: number;
  readonly instanceGuid: InstanceGuid;
}

interface Slots {
  readonly ordinary: Slot<ActualLrp>;
  readonly suspect: Slot<ActualLrp>;
  readonly evacuating: Slot<ActualLrp>;
}

const nothing: Decision = { kind: 'nothing' };
const refuse = (error: SkepError): Decision => ({ kind: 'refuse', error });

/** Records that an instance has started. Throws `ActualLRPCannotBeStarted` if another instance should run instead. */
export function reportStarted(context: CellContext, params: CellRequestParams<'started'>): Promise<void> {
  const name = instanceName(params.guid, params.index);
  return settle(context, params, (slots) => {
    const suspect = claimOf(context, params, slots.suspect);
    if (suspect !== undefined) return decideSuspectStarted(name, slots, suspect.value);
    const evacuating = claimOf(context, params, slots.evacuating);
    if (evacuating !== undefined) return decideEvacuatingStarted(context, params, evacuating);
    if (slots.ordinary === 'corrupt' || slots.suspect === 'corrupt') return corruptRefusal(name);
    const isMine = claimOf(context, params, slots.ordinary) !== undefined;
    if (!isMine && slots.evacuating === 'corrupt') return corruptRefusal(name);
    const decision =
      slots.ordinary === undefined
        ? cannotStart(name, 'instance record not found')
        : decideStarted(context, params, slots.ordinary, slots.suspect);
    const isRefused = decision.kind === 'refuse' && !isMine;
    return isRefused && mayBeStray(context, params.instanceGuid) ? inDoubt(name) : decision;
  });
}

/**
 * A rejection makes the cell stop the container immediately. If it could be unknown because of a restore, the cell
 * should confirm it first.
 */
function mayBeStray({ replica, cellId, clock }: CellContext, instanceGuid: string): boolean {
  const { restored, strays } = replica.state;
  return isStray(instanceGuid, restored?.value, strays.get(cellId)?.value, undefined, clock.now());
}

const inDoubt = (name: string): Decision =>
  refuse(
    new SkepError(
      'Unavailable',
      `cannot determine yet whether ${name} should run, because the restored cluster state is older than the host's status report`,
    ),
  );

/** As in Diego, reports about a suspect instance are ignored until its replacement takes over. */
function decideSuspectStarted(name: string, slots: Slots, suspect: ActualLrp): Decision {
  const { ordinary } = slots;
  if (ordinary === undefined || ordinary === 'corrupt' || !takesOver(ordinary.value, suspect)) return nothing;
  return cannotStart(name, `its replacement is running on ${ordinary.value.cellId}`);
}

/** An evacuating instance serves traffic until its replacement runs, so its state changes are still recorded. */
function decideEvacuatingStarted(
  context: CellContext,
  params: CellRequestParams<'started'>,
  record: Versioned<ActualLrp>,
): Decision {
  const move = start(record.value, { ...params, cellId: context.cellId }, context.clock.now());
  if (!move.ok) return cannotStart(instanceName(params.guid, params.index), describe(record.value));
  if (!move.changed) return nothing;
  const compare = [{ key: record.key, revision: record.revision }];
  return {
    kind: 'write',
    mutation: { compare, puts: [{ key: record.key, value: encode('actual', move.next) }] },
  };
}

const isUnreadable = ({ ordinary, suspect, evacuating }: Slots): boolean =>
  ordinary === 'corrupt' || suspect === 'corrupt' || evacuating === 'corrupt';

function cannotStart(name: string, why: string): Decision {
  return refuse(new SkepError('ActualLRPCannotBeStarted', `${name} cannot be started: ${why}`));
}

function decideStarted(
  context: CellContext,
  params: CellRequestParams<'started'>,
  ordinary: Versioned<ActualLrp>,
  old: Versioned<ActualLrp> | undefined,
): Decision {
  const name = instanceName(params.guid, params.index);
  const before = ordinary.value;
  const move = start(before, { ...params, cellId: context.cellId }, context.clock.now());
  if (!move.ok) return cannotStart(name, describe(before));
  const suspect = old !== undefined && takesOver(move.next, old.value) ? old : undefined;
  if (!move.changed && suspect === undefined) return nothing;
  const puts: Put[] = [];
  if (move.changed) puts.push({ key: ordinary.key, value: encode('actual', move.next) });
  if (before.state !== 'RUNNING') {
    const line = { type: 'instance.running', subject: name, message: runsWhere(move.next) } as const;
    const isUnready = !params.routable;
    puts.push(...eventPuts(context, isUnready ? { ...line, cause: { code: 'unready' } } : line));
  } else if (move.next.crashCount !== before.crashCount) {
    const message = `restarted by its host: ${move.next.crashReason ?? 'it exited'}`;
    const cause = briefCause(params.crashCause ?? move.next.crashCause, move.next, { isRestarted: true });
    puts.push(...eventPuts(context, { type: 'instance.crashed', subject: name, message, cause }));
  } else if (changesReadiness(before, move.next)) {
    const { routable, checkOutput = 'its readiness check is failing' } = move.next;
    const line = routable
      ? ({ type: 'instance.ready', message: 'is ready' } as const)
      : ({
          type: 'instance.unready',
          message: `is not ready: ${checkOutput}`,
          cause: { code: 'unready', reason: checkOutput },
        } as const);
    puts.push(...eventPuts(context, { ...line, subject: name }));
  }
  const endedSidecars = move.next.endedSidecars?.filter((one) => !before.endedSidecars?.includes(one));
  if (endedSidecars?.length) {
    const message = `${endedSidecarsText({ endedSidecars })}; the other containers keep running`;
    puts.push(...eventPuts(context, { type: 'instance.running', subject: name, message }));
  }
  const compare = [{ key: ordinary.key, revision: ordinary.revision }];
  if (suspect === undefined) return { kind: 'write', mutation: { compare, puts } };
  const message = `replaced: the instance on ${suspect.value.cellId} is no longer needed`;
  puts.push(...eventPuts(context, { type: 'instance.retired', subject: name, message }));
  compare.push({ key: suspect.key, revision: suspect.revision });
  return { kind: 'write', mutation: { compare, puts, deletes: [suspect.key] } };
}

/** Ignores instances that are about to stop: they receive no new traffic, but are not unhealthy. */
const changesReadiness = (before: ActualLrp, next: ActualLrp): boolean =>
  before.routable !== next.routable && next.retire === undefined && next.turnedAwayAt === undefined;

function runsWhere(lrp: ActualLrp): string {
  const { address = '', outerAddress = address, ports: [port] = [] } = lrp.netInfo ?? {};
  const where = port === undefined ? '' : ` at ${withPort(outerAddress, port.hostPort)}`;
  return `running on ${lrp.cellId}${where}`;
}

function describe(lrp: ActualLrp): string {
  if (lrp.instanceGuid === undefined) return `the instance is ${lrp.state}`;
  return `the instance is ${lrp.state} as ${lrp.instanceGuid} on ${lrp.cellId}`;
}

/**
 * Throws `ActualLRPCannotBeCrashed` if another instance holds the index, and `ResourceNotFound` if there is no record.
 * An exit after a stop request is not treated as a crash.
 */
export function reportCrashed(context: CellContext, params: CellRequestParams<'crashed'>): Promise<void> {
  const name = instanceName(params.guid, params.index);
  return settle(context, params, (slots) => {
    const suspect = claimOf(context, params, slots.suspect);
    const last = slots.ordinary === undefined ? suspect : claimOf(context, params, slots.ordinary);
    const old = slots.evacuating === 'corrupt' ? undefined : slots.evacuating?.value;
    const ending = last && endingDecision(context, params, last, old);
    if (ending !== undefined) return ending;
    if (suspect !== undefined)
      return removal(
        context,
        name,
        suspect,
        crashLine(params, suspect.value, 'exited while its host was unresponsive'),
      );
    const evacuating = claimOf(context, params, slots.evacuating);
    if (evacuating !== undefined) {
      const { retire } = evacuating.value;
      const told =
        retire === undefined ? crashLine(params, evacuating.value, 'exited while being replaced') : undefined;
      return removal(context, name, evacuating, told);
    }
    const ordinary = slots.ordinary;
    const isMine = claimOf(context, params, ordinary) !== undefined;
    if (ordinary === 'corrupt' || (!isMine && slots.evacuating === 'corrupt')) return corruptRefusal(name);
    if (ordinary === undefined) {
      return refuse(new SkepError('ResourceNotFound', `no record found for ${name}`));
    }
    const key = { instanceGuid: params.instanceGuid, cellId: context.cellId };
    const policy = restartPolicyOf(context.replica.state, lrpOf(context.replica.state, ordinary.value));
    const move = crash(ordinary.value, key, params.reason, context.clock.now(), params.crashCause, policy);
    if (!move.ok) {
      const message = `cannot mark ${name} as crashed: ${describe(ordinary.value)}`;
      return refuse(new SkepError('ActualLRPCannotBeCrashed', message));
    }
    if (ordinary.value.retire !== undefined) return removal(context, name, ordinary);
    const message = params.reason;
    const cause = briefCause(params.crashCause, ordinary.value);
    const event = { type: 'instance.crashed', subject: name, message, cause } as const;
    const puts = [{ key: ordinary.key, value: encode('actual', move.next) }, ...eventPuts(context, event)];
    const compare = [{ key: ordinary.key, revision: ordinary.revision }];
    return { kind: 'write', mutation: { compare, puts } };
  });
}

/** Deletes the record of this instance, if there is one. */
export function reportStopped(context: CellContext, params: CellRequestParams<'stopped'>): Promise<void> {
  const name = instanceName(params.guid, params.index);
  const decide = (slots: Slots): Decision => {
    const all = [slots.suspect, slots.evacuating, slots.ordinary];
    const record = all.map((slot) => claimOf(context, params, slot)).find((mine) => mine !== undefined);
    if (record !== undefined) return removal(context, name, record, killedLine(params));
    return isUnreadable(slots) ? corruptRefusal(name) : nothing;
  };
  // The cell reports a stop only once. Trusting a stale replica that lacks the record would leave it behind forever.
  return settle(context, params, decide, false);
}

type Told = Omit<CellLine, 'subject'>;

function crashLine({ reason, crashCause }: CellRequestParams<'crashed'>, old: ActualLrp, how: string): Told {
  return {
    type: 'instance.crashed',
    message: `${how}: ${reason}`,
    cause: briefCause(crashCause, old, { isOld: true }),
  };
}

/** Explains a forced kill to the user, since every stop of this instance will be just as slow. */
function killedLine({ killedAfterMs: afterMs }: CellRequestParams<'stopped'>): Told | undefined {
  if (afterMs === undefined) return undefined;
  const message = `was killed: it did not exit within ${spanOf(afterMs)} of the stop signal`;
  return { type: 'instance.retired', message, cause: { code: 'killed', afterMs } };
}

/** A Compose service reports an empty list, so that its replacement finds the host with the stopped container. */
function hostWithFiles(lrp: ActualLrp): string | undefined {
  const isReplaced = !['scaled', 'removed'].includes(lrp.retire?.cause?.code ?? '');
  return isReplaced && lrp.imageData?.folders.length === 0 ? lrp.imageData.cellId : cellWithData(lrp);
}

function removal(context: CellContext, subject: string, record: Versioned<ActualLrp>, told?: Told): Decision {
  const puts = told === undefined ? [] : eventPuts(context, { ...told, subject });
  const compare = [{ key: record.key, revision: record.revision }];
  const { value, key } = record;
  if (
    (value.home ?? value.completed ?? hostWithFiles(value)) === undefined ||
    value.presence !== 'ORDINARY'
  ) {
    return { kind: 'write', mutation: { compare, puts, deletes: [key] } };
  }
  // Keep the record: a sticky instance must return to its volume, and only the record has the location. Completed
  // instances and those with data in an image VOLUME or a container need theirs too. The converger deletes
  // records that are no longer desired.
  const waiting = { key, value: encode('actual', awaitingHome(value, context.clock.now())) };
  return { kind: 'write', mutation: { compare, puts: [waiting, ...puts] } };
}

/** Returns the record if it is this cell's claim for this exact instance. */
function claimOf(
  context: CellContext,
  ref: InstanceRef,
  slot: Slot<ActualLrp>,
): Versioned<ActualLrp> | undefined {
  if (slot === undefined || slot === 'corrupt') return undefined;
  const mine = slot.value.instanceGuid === ref.instanceGuid && slot.value.cellId === context.cellId;
  return mine ? slot : undefined;
}

/** @param trustsCache whether the possibly stale replica is enough to decide that the report is a no-op */
function settle(
  context: CellContext,
  ref: InstanceRef,
  decide: (slots: Slots) => Decision,
  trustsCache = true,
): Promise<void> {
  const keyOf = (slot: ActualSlot): string => actualKey(ref.guid, ref.index, slot);
  const report: Report<Slots> = {
    subject: instanceName(ref.guid, ref.index),
    cached() {
      const { actual, corrupt } = context.replica.state;
      const slots = actual.get(ref.guid)?.get(ref.index);
      // Fast path: with no corrupt records, skip the key lookups, which add up over 250,000 reports.
      if (corrupt.size === 0)
        return { ordinary: undefined, suspect: undefined, evacuating: undefined, ...slots };
      return {
        ordinary: corrupt.has(keyOf('ordinary')) ? 'corrupt' : slots?.ordinary,
        suspect: corrupt.has(keyOf('suspect')) ? 'corrupt' : slots?.suspect,
        evacuating: corrupt.has(keyOf('evacuating')) ? 'corrupt' : slots?.evacuating,
      };
    },
    async fresh() {
      const keys = [keyOf('ordinary'), keyOf('suspect'), keyOf('evacuating')];
      const { records } = await context.bbs.read(keys, { signal: context.signal });
      return {
        ordinary: slotOf('actual', records[0]),
        suspect: slotOf('actual', records[1]),
        evacuating: slotOf('actual', records[2]),
      };
    },
    decide,
    trustsCache,
  };
  return settleReport(context, report);
}
