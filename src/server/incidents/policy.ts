/** The alert policy for each problem code. Unlisted codes use their severity's default. */
import type { FoundProblem } from '../../api/status/problem.ts';
import { type ProblemCode, problemKinds, type Severity } from '../../api/status/problem-codes.ts';
import type { Millis } from '../../model/ids.ts';

const [second, minute] = [1_000, 60_000];

/** An outage is detected in about 10 s, and its first alert must be sent within a minute. */
export const defaultAfterMs: Readonly<Record<Severity, number>> = { error: 20 * second, warning: 2 * minute };

interface Policy {
  readonly afterMs?: number;
  /** A one-off event, which expires instead of resolving. */
  readonly isEvent?: true;
  /** An aggregate of other problems, which is never sent. */
  readonly isSummary?: true;
}

/** Delay advisory alerts, since nothing has failed yet and an operator may be about to act. */
const advice = { afterMs: 15 * minute } as const;

const policies: Readonly<Partial<Record<ProblemCode, Policy>>> = {
  'instances.crashed': { isSummary: true },
  'instances.unplaced': { isSummary: true },
  // A user waiting at a terminal will have read the log by then, which clears the problem.
  'task.failed': { isEvent: true, afterMs: 10 * second },
  'update.failed': { isEvent: true, afterMs: 10 * second },
  'image.rollback': { isEvent: true, afterMs: 10 * second },
  'image.newer': { isEvent: true },
  'image.lost-earlier': { isEvent: true },
  'certificate.away': { isEvent: true },
  'certificate.user': { isEvent: true },
  'volume.changed': { isEvent: true, afterMs: 10 * second },
  'volume.pruned': { isEvent: true, afterMs: 10 * second },
  // This is the only sign that a server-only host is lost.
  'server.silent': { afterMs: 40 * second },
  // Alert quickly, because the user who pushed assumes that the commit is deployed.
  'follow.waiting': { afterMs: 10 * second },
  'follow.failed': { afterMs: 10 * second },
  'follow.paused': advice,
  'schedule.times': advice,
  'volume.times': advice,
  'lrp.memory': advice,
  'cell.unfenced': { afterMs: 0 },
  'volume.failed-over': { afterMs: 10 * second },
  'volume.retained': { afterMs: 10 * second },
  'volume.standby': advice,
  'volume.backup-settings': advice,
  'volume.backup-target': advice,
  'backup.local': advice,
  'volume.incomplete': advice,
  'volume.unknown': advice,
  'network.restart': advice,
  'server.keys': advice,
  'server.old-state': advice,
};

export function policyOf(code: ProblemCode, severity: Severity) {
  const { afterMs = defaultAfterMs[severity], isEvent = false, isSummary = false } = policies[code] ?? {};
  return { afterMs, isEvent, isSummary };
}

export const eventNewsMs = 60 * minute;

/**
 * Keeps old events from reaching new channels. Notices are exempt: they stay true, and may appear days after their
 * timestamp.
 */
export const isOldEvent = ({ code, severity, since }: FoundProblem, now: Millis): boolean =>
  policyOf(code, severity).isEvent && !problemKinds[code].isNotice && now - (since ?? now) >= eventNewsMs;

/** How long each operation may take before it is considered stuck and triggers an alert. */
export const patienceMs = {
  /** For a running instance to become ready. */
  start: 3 * minute,
  /** For an instance to start running. The cell reports a crash if anything but the pull takes too long. */
  pull: 15 * minute,
  /** For one instance in an update, or one service in `skep up`. Both normally time out sooner on their own. */
  change: 15 * minute,
  volumeHold: 15 * minute,
  drain: 30 * minute,
  drainWithVolumes: 6 * 60 * minute,
  /** A server whose host was drained, and then switched off. */
  maintenance: 30 * minute,
  /** An update that an operator paused, or whose canary waits. */
  decision: 60 * minute,
} as const;
