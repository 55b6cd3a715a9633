/**
 * An LRP instance and its state transitions. Each function takes the current record and returns the next one, or a
 * rejection named after Diego's error.
 */
import { z } from 'zod';
import { type CrashCause, crashCauseSchema, recordedCause, wentDownWithHost } from './crash-cause.ts';
import { crashHistorySchema, withCrash } from './crash-history.ts';
import { definitionNumberSchema, type RestartPolicy } from './definition.ts';
import {
  type CellId,
  cellIdSchema,
  domainNameSchema,
  type InstanceGuid,
  instanceGuidSchema,
  type Millis,
  type ProcessGuid,
  processGuidSchema,
} from './ids.ts';
import { type ImageDirectories, imageDataSchema } from './image-data.ts';
import { type MoveCause, moveCauseSchema, moveText } from './move-cause.ts';
import { type Preparation, preparationSchema } from './preparation.ts';
import { refusalCauseSchema } from './refusal-cause.ts';
import { crashBackoffMs, nextCrashCount } from './restart-policy.ts';
import { protocolSchema } from './service.ts';
import { clipReason } from './workload.ts';

export const actualStates = ['UNCLAIMED', 'CLAIMED', 'RUNNING', 'CRASHED', 'COMPLETED'] as const;

/**
 * `ORDINARY`: the current instance. `SUSPECT`: its cell is lost. `EVACUATING`: a drain or update is replacing it. The
 * last two are kept until the replacement is running. Each presence has its own store key.
 */
export const presences = ['ORDINARY', 'SUSPECT', 'EVACUATING'] as const;
export type Presence = (typeof presences)[number];

export const netInfoSchema = z.object({
  /** Address at which the host ports are reachable. */
  address: z.string(),
  /** Address of the host ports for clients outside the mesh. Only set in a mesh. */
  outerAddress: z.string().max(64).optional(),
  /** The container's own address. */
  instanceAddress: z.string(),
  ports: z.array(z.object({ containerPort: z.number().int(), hostPort: z.number().int() })),
  /** Port mappings that are only reachable from cluster hosts. */
  exposed: z
    .array(
      z.object({ containerPort: z.number().int(), hostPort: z.number().int(), protocol: protocolSchema }),
    )
    .optional(),
});
export type NetInfo = Readonly<z.infer<typeof netInfoSchema>>;

/** Why scheduling failed. Stored in the record so that any server can report it. */
export const refusalSchema = z.object({
  message: z.string(),
  /** Machine-readable cause. Omitted in records from older releases. */
  cause: refusalCauseSchema.optional(),
  /** Total number of hosts. `counts` has the number that each filter ruled out. */
  cells: z.number().int(),
  counts: z.record(z.string(), z.number().int()),
  nearest: z
    .object({
      cellId: cellIdSchema,
      lacks: z.string(),
      /** Resource shortfall. Omitted if there is none, and in records from older releases. */
      missing: z.object({ diskMb: z.number().optional(), memoryMb: z.number().optional() }).optional(),
    })
    .optional(),
  /** The smallest change that would allow it to be scheduled. */
  change: z.string().optional(),
});
export type Refusal = Readonly<z.infer<typeof refusalSchema>>;

export const actualLrpSchema = z.object({
  v: z.literal(1),
  /** Service name. */
  guid: processGuidSchema,
  /** Instance index, starting at 0. */
  index: z.number().int().min(0),
  /** The service's application. */
  domain: domainNameSchema,
  /** Normally `ORDINARY`. While awaiting replacement, `SUSPECT` on a lost host or `EVACUATING` on a draining one. */
  presence: z.enum(presences),
  /** `UNCLAIMED` (pending), `CLAIMED` (starting), `RUNNING`, `CRASHED` (awaiting restart) or `COMPLETED`. */
  state: z.enum(actualStates),
  /** Changes with every container. Set together with `cellId`, while `CLAIMED` or `RUNNING`. */
  instanceGuid: instanceGuidSchema.optional(),
  /** The host that the instance runs on. */
  cellId: cellIdSchema.optional(),
  /** The host that a sticky or global instance is tied to. */
  home: cellIdSchema.optional(),
  /** The image's unmounted `VOLUME` paths, and the host that has their data. */
  imageData: imageDataSchema.optional(),
  /** When the instance entered this state, in ms since 1970. */
  since: z.number(),
  /** When this record was last written, in ms since 1970. */
  updatedAt: z.number(),
  /** Number of crashes. Resets after five minutes without one. */
  crashCount: z.number().int().min(0),
  /** Reason for the last crash. */
  crashReason: z.string().optional(),
  /** Machine-readable crash cause. Omitted in records from older releases. */
  crashCause: crashCauseSchema.optional(),
  /** Hosts where the instance recently crashed. */
  crashes: crashHistorySchema.optional(),
  /** Whether the crashed instance needs a manual restart, because it may have partially completed. */
  isFinal: z.boolean().optional(),
  /** Restart delay in ms, or `null` if retries are exhausted. Omitted if there is no restart policy. */
  pauseMs: z.number().nullable().optional(),
  /** Definition, time and host of the last completed run. */
  completed: z
    .object({ definition: definitionNumberSchema, at: z.number(), cellId: cellIdSchema })
    .optional(),
  /** Why the instance could not be scheduled. */
  placementError: refusalSchema.optional(),
  /** Host address and port mappings. */
  netInfo: netInfoSchema.optional(),
  /** Container ID. */
  containerId: z.string().optional(),
  /** Whether the instance is ready to receive traffic. */
  routable: z.boolean(),
  /** When it stopped accepting new traffic in preparation for shutdown. */
  turnedAwayAt: z.number().optional(),
  /** The host being prepared for its replacement, if it must stop first during a drain. */
  preparation: preparationSchema.optional(),
  /** Output of the currently failing check. */
  checkOutput: z.string().optional(),
  /** The sidecars with `completes: may` that have exited with status 0. */
  endedSidecars: z.array(z.string()).optional(),
  /** Reason and time of a stop request. The record is deleted once the container is gone. */
  retire: z
    .object({
      reason: z.string(),
      since: z.number(),
      /** Machine-readable reason. Omitted in records from older releases. */
      cause: moveCauseSchema.optional(),
      /** When the host's failure to stop it in time was recorded in the event log. */
      overdueAt: z.number().optional(),
    })
    .optional(),
  /** Its current or most recent definition number. Default: 1. */
  definition: definitionNumberSchema.optional(),
  /** Identifies the restart or update in progress when it was scheduled. */
  rollout: z.string().optional(),
  /** Random ID generated when the record is created. */
  epoch: z.string(),
  /** Incremented on every change. */
  modificationIndex: z.number().int().min(0),
});
export type ActualLrp = Readonly<z.infer<typeof actualLrpSchema>>;

export type ActualRefusal =
  | 'ActualLRPCannotBeClaimed'
  | 'ActualLRPCannotBeStarted'
  | 'ActualLRPCannotBeCrashed'
  | 'ActualLRPCannotBeFailed'
  | 'ActualLRPCannotBeRemoved'
  | 'ActualLRPCannotBeUnclaimed';

/** The next record, or why the transition was rejected. With `changed: false`, no write is needed. */
export type ActualMove =
  | { readonly ok: true; readonly changed: boolean; readonly next: ActualLrp }
  | { readonly ok: false; readonly refusal: ActualRefusal };

export interface InstanceKey {
  readonly instanceGuid: InstanceGuid;
  readonly cellId: CellId;
}

type Reported = 'routable' | 'checkOutput' | 'crashReason' | 'crashCause' | 'endedSidecars';
export interface StartReport extends InstanceKey, Pick<ActualLrp, Reported> {
  readonly netInfo: NetInfo;
  readonly containerId: string;
  /** Includes restarts that the cell performed locally while no server was reachable. */
  readonly crashCount?: number | undefined;
  readonly imageFolders?: ImageDirectories | undefined;
}

/** Options that the brain passes when it claims an instance for a cell. */
export interface ClaimTerms {
  /** The instance keeps the cell as its home. */
  readonly sticky?: boolean | undefined;
  /** Identifies the LRP's restart or update in progress. */
  readonly rollout?: string | undefined;
  /** The definition number to run. */
  readonly definition?: number;
}

/** Creates the initial, UNCLAIMED record for an index. */
export function newActualLrp(
  key: { readonly guid: ProcessGuid; readonly index: number; readonly domain: string },
  now: Millis,
  epoch: string,
): ActualLrp {
  return {
    v: 1,
    ...key,
    presence: 'ORDINARY',
    state: 'UNCLAIMED',
    since: now,
    updatedAt: now,
    crashCount: 0,
    routable: false,
    epoch,
    modificationIndex: 0,
  };
}

function ownedBy(lrp: ActualLrp, key: InstanceKey): boolean {
  return lrp.instanceGuid === key.instanceGuid && lrp.cellId === key.cellId;
}

function moved(lrp: ActualLrp, change: Partial<ActualLrp>, now: Millis): ActualMove {
  const next: ActualLrp = { ...lrp, ...change, updatedAt: now, modificationIndex: lrp.modificationIndex + 1 };
  return { ok: true, changed: true, next };
}

const refused = (refusal: ActualRefusal): ActualMove => ({ ok: false, refusal });

const ofOneContainer = [
  'instanceGuid',
  'cellId',
  'netInfo',
  'containerId',
  'checkOutput',
  'endedSidecars',
  'turnedAwayAt',
  'retire',
  'placementError',
] as const;

/** Removes the container-specific fields, which must not outlive the claim. */
function withoutContainer(lrp: ActualLrp): ActualLrp {
  // Fast path: a claim usually has nothing to remove.
  if (!lrp.routable && ofOneContainer.every((field) => lrp[field] === undefined)) return lrp;
  const { instanceGuid, cellId, netInfo, containerId, checkOutput, turnedAwayAt, ...more } = lrp;
  const { retire, placementError, endedSidecars, ...rest } = more;
  return { ...rest, routable: false };
}

/** UNCLAIMED → CLAIMED for a cell. Repeating the same claim is a no-op. */
export function claim(lrp: ActualLrp, key: InstanceKey, now: Millis, terms: ClaimTerms = {}): ActualMove {
  if (lrp.state === 'CLAIMED' && ownedBy(lrp, key)) return { ok: true, changed: false, next: lrp };
  if (lrp.state !== 'UNCLAIMED') return refused('ActualLRPCannotBeClaimed');
  const { sticky = false, rollout, definition = 1 } = terms;
  const home = sticky ? { home: key.cellId } : {};
  // A restart or update only considers crashes since it began.
  const by = rollout === undefined || rollout === lrp.rollout ? {} : { rollout, crashCount: 0 };
  const fresh = withDefinition(withoutContainer(lrp), definition);
  return moved(fresh, { state: 'CLAIMED', ...key, ...home, ...by, since: now }, now);
}

/**
 * Switches to another definition and resets the crash history. Definition 1 is omitted, so such records keep the format
 * of the first release.
 */
export function withDefinition(lrp: ActualLrp, number: number): ActualLrp {
  if ((lrp.definition ?? 1) === number) return lrp;
  const { definition: _old, crashReason: _reason, crashCause: _cause, crashes: _crashes, ...rest } = lrp;
  const fresh = { ...rest, crashCount: 0 };
  return number === 1 ? fresh : { ...fresh, definition: number };
}

/**
 * CLAIMED → RUNNING, or a status update for a RUNNING instance. Only the claim holder may start. This is stricter than
 * Diego, where any container may take over a CLAIMED index.
 */
export function start(lrp: ActualLrp, report: StartReport, now: Millis): ActualMove {
  if (!ownedBy(lrp, report) || (lrp.state !== 'CLAIMED' && lrp.state !== 'RUNNING')) {
    return refused('ActualLRPCannotBeStarted');
  }

  const crashCount = report.crashCount ?? lrp.crashCount;
  const restarted = lrp.state !== 'RUNNING' || crashCount !== lrp.crashCount;
  const { crashReason, crashCause } = report;
  const updated = crashReason === undefined ? lrp : withReason(lrp, crashReason, crashCause);
  const { checkOutput: _old, imageData: _before, endedSidecars: _ended, ...rest } = updated;
  const next: ActualLrp = {
    ...rest,
    state: 'RUNNING',
    netInfo: report.netInfo,
    containerId: report.containerId,
    routable: report.routable && lrp.turnedAwayAt === undefined,
    crashCount,
    ...(report.checkOutput === undefined ? {} : { checkOutput: clipReason(report.checkOutput) }),
    ...(report.imageFolders && { imageData: { cellId: report.cellId, folders: report.imageFolders } }),
    ...(report.endedSidecars && { endedSidecars: report.endedSidecars }),
    since: restarted ? now : lrp.since,
  };
  return !restarted && sameRecord(lrp, next) ? { ok: true, changed: false, next: lrp } : moved(next, {}, now);
}

/** Drops the previous crash's cause, so that it is never paired with the new reason. */
function withReason(lrp: ActualLrp, reason: string, cause: CrashCause | undefined): ActualLrp {
  const { crashCause: _old, ...rest } = lrp;
  return { ...rest, crashReason: clipReason(reason), ...recordedCause(cause) };
}

/** Compares two records, ignoring field order. */
function sameRecord(a: ActualLrp, b: ActualLrp): boolean {
  const sorted = (lrp: ActualLrp) => JSON.stringify(Object.entries(lrp).sort(([x], [y]) => (x < y ? -1 : 1)));
  return sorted(a) === sorted(b);
}

/**
 * Records that a claimed instance exited or failed to start. It becomes UNCLAIMED immediately, or backs off in CRASHED.
 */
export function crash(
  lrp: ActualLrp,
  key: InstanceKey,
  reason: string,
  now: Millis,
  cause?: CrashCause,
  policy?: RestartPolicy,
): ActualMove {
  const alive = lrp.state === 'CLAIMED' || lrp.state === 'RUNNING';
  if (!alive || !ownedBy(lrp, key)) return refused('ActualLRPCannotBeCrashed');
  // As in Docker, a reboot resets the backoff.
  const earlier = wentDownWithHost(cause) ? 0 : lrp.crashCount;
  const crashCount = nextCrashCount(earlier, lrp.state === 'RUNNING', lrp.since, now, policy);
  const pauseMs = crashBackoffMs(crashCount, policy) ?? null;
  const state = pauseMs === 0 ? 'UNCLAIMED' : 'CRASHED';
  const pause = policy === undefined || pauseMs === 0 ? {} : { pauseMs };
  const crashes = withCrash(lrp.crashes, key.cellId, now);
  const updated = withReason(withoutContainer(lrp), reason, cause);
  return moved(updated, { state, crashCount, crashes, ...pause, since: now }, now);
}

/** CLAIMED, RUNNING or CRASHED → UNCLAIMED, so that the instance is rescheduled. */
export function unclaim(lrp: ActualLrp, now: Millis): ActualMove {
  if (lrp.state === 'UNCLAIMED') return refused('ActualLRPCannotBeUnclaimed');
  const { rollout: _old, pauseMs: _over, isFinal: _lifted, ...rest } = withoutContainer(lrp);
  return moved(rest, { state: 'UNCLAIMED', since: now }, now);
}

/** Resets the record of a sticky instance after a requested stop, keeping its home. */
export function awaitingHome(lrp: ActualLrp, now: Millis): ActualLrp {
  const { guid, index, domain, home, imageData, completed, epoch, definition = 1 } = lrp;
  const fresh = withDefinition(newActualLrp({ guid, index, domain }, now, epoch), definition);
  return {
    ...fresh,
    ...(home && { home }),
    ...(imageData && { imageData }),
    ...(completed && { completed }),
    modificationIndex: lrp.modificationIndex + 1,
  };
}

/**
 * Records why an UNCLAIMED instance could not be placed. Repeating the same reason is a no-op.
 *
 * @param definition the number of the definition that could not be placed
 */
export function failPlacement(
  lrp: ActualLrp,
  refusal: Refusal,
  now: Millis,
  definition = lrp.definition ?? 1,
): ActualMove {
  if (lrp.state !== 'UNCLAIMED') return refused('ActualLRPCannotBeFailed');
  const tried = withDefinition(lrp, definition);
  if (tried === lrp && JSON.stringify(lrp.placementError) === JSON.stringify(refusal))
    return { ok: true, changed: false, next: lrp };
  return moved(tried, { placementError: { ...refusal, message: clipReason(refusal.message) } }, now);
}

/** Requests that the cell stop the instance. Idempotent. */
export function retire(lrp: ActualLrp, cause: MoveCause, now: Millis): ActualMove {
  if (lrp.retire !== undefined) return { ok: true, changed: false, next: lrp };
  return moved(lrp, { retire: { reason: moveText(cause), since: now, cause } }, now);
}

/**
 * Records that the cell did not stop the instance in time. The update also reaches the cell, which repeats the stop
 * request.
 */
export function markOverdue(lrp: ActualLrp, now: Millis): ActualMove {
  if (lrp.retire === undefined || lrp.retire.overdueAt !== undefined) {
    return { ok: true, changed: false, next: lrp };
  }
  return moved(lrp, { retire: { ...lrp.retire, overdueAt: now } }, now);
}

/** Stops routing new traffic to an instance that is about to stop. */
export function turnAway(lrp: ActualLrp, now: Millis): ActualMove {
  return moved(lrp, { routable: false, turnedAwayAt: now }, now);
}

export function withPreparation(lrp: ActualLrp, preparation: Preparation, now: Millis): ActualLrp {
  return { ...lrp, preparation, updatedAt: now, modificationIndex: lrp.modificationIndex + 1 };
}

/** Restores traffic to an instance that no longer needs to stop. */
export function welcomeBack(lrp: ActualLrp, now: Millis): ActualLrp {
  const { turnedAwayAt, preparation: _preparation, ...rest } = withPresence(lrp, 'ORDINARY', now);
  return turnedAwayAt === undefined ? rest : { ...rest, routable: true };
}

/** Toggles whether a running instance is pinned to its cell. */
export function bind(lrp: ActualLrp, now: Millis): ActualLrp {
  const { home, ...rest } = lrp;
  const next = home === undefined && lrp.cellId !== undefined ? { ...lrp, home: lrp.cellId } : rest;
  return { ...next, updatedAt: now, modificationIndex: lrp.modificationIndex + 1 };
}

/** Changes an instance's presence, for example when its cell is lost or reconnects. */
export function withPresence(lrp: ActualLrp, presence: Presence, now: Millis): ActualLrp {
  return { ...lrp, presence, updatedAt: now, modificationIndex: lrp.modificationIndex + 1 };
}
