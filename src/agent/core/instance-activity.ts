/**
 * Reports the cell's current activity for an instance, for `skep why`. Uses the same state that decides the instance's
 * next step.
 */

import { activityChecksMax, type InstanceActivity } from '../../api/workloads/instance-activity.ts';
import { plural } from '../../base/core/text.ts';
import type { Millis } from '../../model/ids.ts';
import { clipReason } from '../../model/workload.ts';
import { checkText } from '../../wording/status/why-instance.ts';
import { exitReason } from './exit-reason.ts';
import type { Health } from './health.ts';
import { graceOf, type InstanceView, localRestartAt, whyUnwanted } from './instance-step.ts';
import { type PullProgress, pullText } from './pull-progress.ts';

/** The instance worker's current step and its start time. */
export interface WorkerStep {
  readonly kind:
    | 'image'
    | 'dependencies'
    | 'devices'
    | 'mounts'
    | 'queued'
    | 'creating'
    | 'starting'
    | 'finishing'
    | 'stopping';
  readonly since: number;
  /** Omitted for the main container. */
  readonly sidecar?: string | undefined;
  /** Which mount or dependency it is waiting for. */
  readonly reason?: string;
  /** The requests being drained. `count` is omitted while an edge host is not reporting. */
  readonly requests?: { readonly waitMs: number; readonly count?: number | undefined };
}

/** A worker's consecutive step failures. */
export interface FailureStreak {
  readonly reason: string;
  readonly againAt: number;
}

/** The state of an instance and its worker. Times measured by this process use the monotonic clock. */
export interface ActivityView extends InstanceView {
  readonly deed: WorkerStep | undefined;
  readonly healthySince: number | undefined;
  /** The number of consecutive step failures. */
  readonly failures: number;
  readonly trouble: FailureStreak | undefined;
}

/** Cell-wide state that the report depends on. */
export interface ActivitySurroundings {
  readonly cellId: string;
  /** Why the container engine is not responding, or undefined if it is healthy. */
  readonly engineAway: string | undefined;
  /** The cell has listed the containers that predate this agent. It starts nothing until then. */
  readonly hasListed: boolean;
  /** The image pull, if any. Without `progress`, the engine is still checking whether it has the image. */
  readonly pull: { readonly since: Millis; readonly progress: PullProgress | undefined } | undefined;
}

type Phase = Pick<
  InstanceActivity,
  'phase' | 'since' | 'reason' | 'image' | 'progress' | 'checks' | 'nextAt'
>;

/** @param aheadMs the offset of the wall clock from the monotonic clock */
export function activityOf(
  view: ActivityView,
  around: ActivitySurroundings,
  now: Millis,
  aheadMs: number,
): InstanceActivity {
  const seen = byTimeOfDay(view, aheadMs);
  const { trouble, failures } = seen;
  const { reason, ...phase } = phaseOf(seen, around, now);
  return {
    cellId: around.cellId,
    at: now,
    ...phase,
    ...(reason === undefined ? {} : { reason: clipReason(reason) }),
    ...(around.engineAway === undefined ? {} : { engineAway: clipReason(around.engineAway) }),
    ...(trouble === undefined
      ? {}
      : { trouble: { reason: clipReason(trouble.reason), times: failures, againAt: trouble.againAt } }),
  };
}

function byTimeOfDay(view: ActivityView, aheadMs: number): ActivityView {
  const { deed, crash, trouble, health, healthySince } = view;
  const told = (at: number | undefined) => (at === undefined ? undefined : at + aheadMs);
  return {
    ...view,
    deed: deed && { ...deed, since: deed.since + aheadMs },
    crash: crash && { ...crash, at: crash.at + aheadMs },
    trouble: trouble && { ...trouble, againAt: trouble.againAt + aheadMs },
    health: health && { ...health, startDeadlineAt: told(health.startDeadlineAt) },
    healthySince: told(healthySince),
  };
}

function finishingText({ since, requests }: WorkerStep, now: Millis): string {
  if (requests === undefined) return 'draining in-flight requests before the stop signal is sent';
  const { count, waitMs } = requests;
  const what =
    count === undefined ? 'an edge host that may have in-flight requests' : plural(count, 'open request');
  const seconds = Math.max(0, Math.ceil((since + waitMs - now) / 1_000));
  return `waiting for ${what}; the stop signal will be sent within ${seconds} s`;
}

function phaseOf(seen: ActivityView, around: ActivitySurroundings, now: Millis): Phase {
  const { deed, crash, container } = seen;
  const unwanted = unwantedText(seen);
  if (deed?.kind === 'finishing') return { phase: 'stopping', reason: finishingText(deed, now) };
  if (deed?.kind === 'stopping' || unwanted !== undefined) {
    return stopping(seen, unwanted ?? crash?.reason ?? seen.health?.verdict);
  }
  if (deed !== undefined) return launching(seen, deed, around);
  if (crash !== undefined) {
    return {
      phase: 'crashed',
      reason: crash.reason,
      ...sinceOf(crash.at),
      ...nextOf(localRestartAt(seen, crash)),
    };
  }
  switch (container?.state) {
    case undefined:
      return waiting(seen, around);
    case 'created':
      return { phase: 'starting' };
    case 'exited':
      return {
        phase: 'crashed',
        reason: seen.health?.verdict ?? exitReason(container),
        ...sinceOf(container.finishedAt),
      };
    case 'running':
      return running(seen, container.startedAt);
  }
}

function unwantedText(seen: ActivityView): string | undefined {
  if (seen.ended) return 'its exit has been recorded';
  const unwanted = whyUnwanted(seen);
  if (unwanted !== undefined || seen.assigned !== undefined) return unwanted;
  return 'the instance is no longer assigned to this host; the host is checking whether to keep the container';
}

/** Returns the stopping phase, with a deadline only while a running container is being stopped. */
function stopping(seen: ActivityView, reason: string | undefined): Phase {
  const { deed, container } = seen;
  const said = reason === undefined ? {} : { reason };
  if (deed?.kind !== 'stopping' || container?.state !== 'running') return { phase: 'stopping', ...said };
  return { phase: 'stopping', ...said, since: deed.since, nextAt: deed.since + graceOf(seen) };
}

function launching(
  { desired, crash }: ActivityView,
  { kind, since, reason }: WorkerStep,
  { pull }: ActivitySurroundings,
): Phase {
  // The crash before this launch. It is forgotten when the new container exists.
  const after = crash === undefined ? {} : { reason: crash.reason };
  switch (kind) {
    case 'image': {
      const image = clipReason(desired?.image ?? '');
      const progress = pull?.progress;
      const asked = { ...after, image, since: pull?.since ?? since };
      if (progress === undefined) return { phase: 'looking', ...asked };
      const text = pullText(progress);
      return { phase: 'pulling', ...asked, ...(text === undefined ? {} : { progress: text }) };
    }
    case 'devices':
      return { phase: 'waiting', since, reason: 'another container is still using the devices it needs' };
    case 'dependencies':
    case 'mounts':
      return { phase: 'waiting', since, reason };
    case 'queued':
    case 'creating':
    case 'starting':
      return { phase: kind, since, ...after };
    case 'finishing':
    case 'stopping':
      return { phase: 'stopping', since, ...after };
  }
}

function waiting(
  { looked, hadContainer }: ActivityView,
  { engineAway, hasListed }: ActivitySurroundings,
): Phase {
  if (engineAway !== undefined) return { phase: 'waiting' };
  const isLooking = !hasListed || !looked;
  if (isLooking) return { phase: 'waiting', reason: 'the host is still listing its containers' };
  return hadContainer ? { phase: 'crashed', reason: 'container vanished' } : { phase: 'waiting' };
}

function running({ health, healthySince }: ActivityView, startedAt: Millis | undefined): Phase {
  switch (health?.phase) {
    case undefined:
      return { phase: 'checking', ...sinceOf(startedAt) };
    case 'starting':
      return {
        phase: 'checking',
        ...sinceOf(startedAt),
        checks: failing(health, 'liveness'),
        ...nextOf(health.startDeadlineAt),
      };
    case 'healthy':
      return { phase: 'running', ...sinceOf(healthySince), checks: failing(health, 'readiness') };
    case 'failed':
      return { phase: 'stopping', ...(health.verdict === undefined ? {} : { reason: health.verdict }) };
  }
}

function failing(health: Health, purpose: 'liveness' | 'readiness'): NonNullable<InstanceActivity['checks']> {
  const probes = health.probes.filter((probe) => probe.purpose === purpose && !probe.passed);
  return probes.slice(0, activityChecksMax).map(({ check, failures, output, isUnhealthy }) => ({
    check: clipReason(checkText(check)),
    purpose,
    failures,
    ...(isUnhealthy && { isUnhealthy }),
    ...(output === undefined ? {} : { output: clipReason(output) }),
  }));
}

const sinceOf = (since: Millis | undefined) => (since === undefined ? {} : { since });
const nextOf = (nextAt: Millis | undefined) => (nextAt === undefined ? {} : { nextAt });
