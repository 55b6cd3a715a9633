/** How each kind of problem is sent. A code without a row gets the default of its severity. */
import type { FoundProblem } from '../../api/status/problem.ts';
import { type ProblemCode, problemKinds, type Severity } from '../../api/status/problem-codes.ts';
import type { Millis } from '../../model/ids.ts';

const [second, minute] = [1_000, 60_000];

/** An outage is found within about 10 s, and its first message must leave within a minute. */
export const defaultAfterMs: Readonly<Record<Severity, number>> = { error: 20 * second, warning: 2 * minute };

interface Policy {
  readonly afterMs?: number;
  /** Nothing ends it: it only stops being news. */
  readonly isEvent?: true;
  /** It only counts what other problems name. */
  readonly isSummary?: true;
}

/** Nothing is broken yet, and an operator who is at work may be about to fix it. */
const advice = { afterMs: 15 * minute } as const;

const policies: Readonly<Partial<Record<ProblemCode, Policy>>> = {
  'instances.crashed': { isSummary: true },
  'instances.unplaced': { isSummary: true },
  // Whoever waits for the task at a terminal has read its log by then, and that ends the problem.
  'task.failed': { isEvent: true, afterMs: 10 * second },
  'update.failed': { isEvent: true, afterMs: 10 * second },
  'image.rollback': { isEvent: true, afterMs: 10 * second },
  'image.newer': { isEvent: true },
  'image.lost-earlier': { isEvent: true },
  'certificate.away': { isEvent: true },
  'certificate.user': { isEvent: true },
  'volume.changed': { isEvent: true, afterMs: 10 * second },
  // On a host that runs only a server, this is how its loss shows.
  'server.silent': { afterMs: 40 * second },
  // Whoever has pushed believes that it runs.
  'follow.waiting': { afterMs: 10 * second },
  'follow.failed': { afterMs: 10 * second },
  'follow.paused': advice,
  'schedule.times': advice,
  'volume.times': advice,
  'lrp.memory': advice,
  'volume.failed-over': { afterMs: 10 * second },
  'volume.retained': { afterMs: 10 * second },
  'volume.standby': advice,
  'volume.backup-settings': advice,
  'volume.backup-target': advice,
  'backup.local': advice,
  'volume.incomplete': advice,
  'volume.unknown': advice,
  'network.restart': advice,
};

export function policyOf(code: ProblemCode, severity: Severity) {
  const { afterMs = defaultAfterMs[severity], isEvent = false, isSummary = false } = policies[code] ?? {};
  return { afterMs, isEvent, isSummary };
}

export const eventNewsMs = 60 * minute;

/** A channel that is added today gets no events of yesterday. A notice stays true, and may appear days after its time. */
export const isOldEvent = ({ code, severity, since }: FoundProblem, now: Millis): boolean =>
  policyOf(code, severity).isEvent && !problemKinds[code].isNotice && now - (since ?? now) >= eventNewsMs;

/** For so long these are expected. After that they hang, and are sent. */
export const patienceMs = {
  /** Until an instance that runs is ready. */
  start: 3 * minute,
  /** Until it runs. The cell reports a crash when anything but the pull takes too long. */
  pull: 15 * minute,
  /** One instance in an update, or one service in `skep up`. Both normally fail earlier by themselves. */
  change: 15 * minute,
  volumeHold: 15 * minute,
  drain: 30 * minute,
  drainWithVolumes: 6 * 60 * minute,
  /** A server whose host was drained, and then switched off. */
  maintenance: 30 * minute,
  /** An update that an operator paused, or whose canary waits. */
  decision: 60 * minute,
} as const;
