/**
 * The health state machine of an instance. All times are monotonic. During startup, checks run frequently, because most
 * workloads respond within a fraction of a second. All must pass once before the start timeout. After that, each check
 * runs at its own interval, and only consecutive failures cause a crash, since one slow response means little.
 * Readiness checks only control traffic.
 */
import type { Check } from '../../model/check.ts';
import type { KnownCause } from '../../model/crash-cause.ts';
import { defaults } from '../../model/defaults.ts';

/** `inconclusive`: the check could not run, because the engine does not answer. */
export type CheckOutcome =
  | { readonly kind: 'passed' }
  | { readonly kind: 'failed'; readonly output: string }
  | { readonly kind: 'inconclusive' };

/**
 * `start` marks a Docker-style check, which runs only every few seconds until it first passes. Images rely on that: an
 * initializing database responds briefly and then restarts. `remark` is appended to each failure.
 */
type PacedCheck = Check & {
  readonly start?: { readonly periodMs: number; readonly intervalMs: number };
  readonly remark?: string;
  /** The check stops running once it has passed. */
  readonly isOnce?: boolean;
};

/** The maximum interval for a Docker-style check that has not passed yet, outside its start period. */
const startingPauseMs = 5_000;

export interface ProbeState {
  readonly check: PacedCheck;
  readonly purpose: 'liveness' | 'readiness';
  readonly dueAt: number;
  /** The check is running now. */
  readonly inFlight: boolean;
  /** How many times it failed in a row. */
  readonly failures: number;
  /** Whether the check has ever passed. */
  readonly everPassed: boolean;
  /** The last conclusive result. */
  readonly passed: boolean;
  /** The output of the last failure. Undefined while the check passes. */
  readonly output: string | undefined;
  /** Set if the check has never passed and Docker would already have marked the container unhealthy. */
  readonly isUnhealthy?: boolean;
}

export interface Health {
  readonly phase: 'starting' | 'healthy' | 'failed';
  readonly startedAt: number;
  /** When the start timeout expires, or undefined if there is none. */
  readonly startDeadlineAt: number | undefined;
  readonly startTimeoutMs: number;
  readonly probes: readonly ProbeState[];
  readonly routable: boolean;
  /** Why the instance must stop, once it has failed. */
  readonly verdict: string | undefined;
  /** The structured form of `verdict`. */
  readonly crashCause?: KnownCause | undefined;
}

export interface HealthPlan {
  readonly checks: readonly PacedCheck[];
  readonly readinessChecks: readonly PacedCheck[];
  /** How long the instance has to become healthy. 0 means no limit. */
  readonly startTimeoutMs: number;
}

export interface HealthStart {
  /** When the checks began. The start timeout counts from here. */
  readonly startedAt: number;
  /**
   * Set if a previous agent reported the instance as running. It then starts out healthy, with its previous readiness.
   */
  readonly adopted?: { readonly routable: boolean } | undefined;
}

/** Without checks an instance is healthy at once. Without readiness checks it is also ready at once. */
export function startHealth(plan: HealthPlan, start: HealthStart, now: number): Health {
  const healthy = start.adopted !== undefined || plan.checks.length === 0;
  const probe = (purpose: ProbeState['purpose'], passed: boolean) => (check: PacedCheck) => ({
    check,
    purpose,
    dueAt: passed ? now + check.intervalMs : now + (dockerPauseMs(check, 0) ?? 0),
    inFlight: false,
    failures: 0,
    everPassed: passed,
    passed,
    output: undefined,
  });
  const ready = plan.readinessChecks.length === 0 || start.adopted?.routable === true;
  return {
    phase: healthy ? 'healthy' : 'starting',
    startedAt: start.startedAt,
    startDeadlineAt: plan.startTimeoutMs > 0 ? start.startedAt + plan.startTimeoutMs : undefined,
    startTimeoutMs: plan.startTimeoutMs,
    probes: [
      ...plan.checks.map(probe('liveness', healthy)),
      ...plan.readinessChecks.map(probe('readiness', ready)),
    ],
    routable: healthy && ready,
    verdict: undefined,
  };
}

/** The checks that must run now. */
export function dueProbes(health: Health, now: number): number[] {
  return health.probes.flatMap((probe, index) =>
    isWanted(health, probe) && probe.dueAt <= now ? [index] : [],
  );
}

/** The time of the next probe or deadline. Undefined if nothing is scheduled, as while all checks are in flight. */
export function nextHealthAt(health: Health): number | undefined {
  const moments = health.probes.filter((probe) => isWanted(health, probe)).map((probe) => probe.dueAt);
  if (health.phase === 'starting' && health.startDeadlineAt !== undefined)
    moments.push(health.startDeadlineAt);
  return moments.length === 0 ? undefined : Math.min(...moments);
}

/**
 * During the start, a check that has passed need not run again. Readiness checks begin when the instance is healthy.
 */
function isWanted(health: Health, probe: ProbeState): boolean {
  if (probe.inFlight || health.phase === 'failed' || (probe.check.isOnce && probe.passed)) return false;
  if (health.phase === 'healthy') return true;
  return probe.purpose === 'liveness' && !probe.passed;
}

export function probeStarted(health: Health, index: number): Health {
  return withProbe(health, index, { inFlight: true });
}

/** Applies a probe's result. */
export function probeEnded(health: Health, index: number, outcome: CheckOutcome, now: number): Health {
  const probe = health.probes[index];
  if (probe === undefined || health.phase === 'failed') return health;
  if (outcome.kind === 'inconclusive') {
    return withProbe(health, index, { inFlight: false, dueAt: now + defaults.checkUnhealthyIntervalMs });
  }
  const isPassed = outcome.kind === 'passed';
  const failures = isPassed ? 0 : probe.failures + 1;
  const isOver = failures >= failuresOf(health, probe);
  const pauseMs = dockerPauseMs(probe.check, probe.everPassed ? undefined : now - health.startedAt);
  const output = isPassed ? undefined : `${outcome.output}${probe.check.remark ?? ''}`;
  const after = withProbe(health, index, {
    inFlight: false,
    dueAt: now + (isPassed ? probe.check.intervalMs : (pauseMs ?? pauseAfterFailureMs(health, probe))),
    failures,
    everPassed: probe.everPassed || isPassed,
    passed: isPassed || (probe.passed && !isOver),
    output,
    ...(!isPassed && hasUsedRetries(health, probe, now) && { isUnhealthy: true }),
  });
  if (probe.purpose === 'readiness') return { ...after, routable: isReady(after) };
  if (health.phase === 'starting') return startedIfPassed(after, now);
  if (isPassed || !isOver) return after;
  const said = `Instance became unhealthy: Liveness check unsuccessful: ${output}`;
  const verdict = failures === 1 ? said : `${said} (${failures} times in a row)`;
  return failed(after, verdict, { code: 'check-failed', said: output });
}

/** Skep checks a starting container more often than Docker does, so this compares the time that Docker would take. */
function hasUsedRetries(
  { startedAt }: Health,
  { check, dueAt, everPassed }: ProbeState,
  now: number,
): boolean {
  if (check.start === undefined || everPassed) return false;
  const attemptMs = check.intervalMs + Math.min(now - dueAt, check.timeoutMs);
  return now - startedAt >= check.start.periodMs + (check.failures ?? defaults.checkFailures) * attemptMs;
}

/** The threshold for consecutive failures. */
function failuresOf({ phase }: Health, { check, purpose }: ProbeState): number {
  if (phase === 'starting') return 1;
  return check.failures ?? (purpose === 'liveness' ? defaults.checkFailures : 1);
}

/**
 * The delay before the next Docker-style check, or undefined for a native Skep check.
 * @param startingMs the time since the start, or undefined once the check has passed
 */
function dockerPauseMs(
  { start, intervalMs }: PacedCheck,
  startingMs: number | undefined,
): number | undefined {
  if (start === undefined || startingMs === undefined) return start && intervalMs;
  return startingMs < start.periodMs
    ? start.intervalMs
    : Math.min(intervalMs, start.intervalMs, startingPauseMs);
}

/**
 * Backs off from 100 ms to 2 s until a check first passes, then stays at 2 s. A healthy instance's liveness checks use
 * `checkRepeatMs` instead.
 */
function pauseAfterFailureMs(
  { phase }: Health,
  { check, purpose, failures, everPassed }: ProbeState,
): number {
  if (phase === 'healthy' && purpose === 'liveness')
    return Math.min(defaults.checkRepeatMs, check.intervalMs);
  const soonMs = defaults.checkFirstPauseMs * 2 ** Math.min(failures, 10);
  return everPassed ? defaults.checkUnhealthyIntervalMs : Math.min(soonMs, defaults.checkUnhealthyIntervalMs);
}

/** Fails an instance that takes too long to start. Call it at the time returned by `nextHealthAt`. */
export function checkStartDeadline(health: Health, now: number): Health {
  const late = health.startDeadlineAt !== undefined && now >= health.startDeadlineAt;
  if (health.phase !== 'starting' || !late) return health;
  const { startTimeoutMs: afterMs } = health;
  const said = lastOutput(health) ?? 'no health check has completed';
  const verdict = `Instance never healthy after ${afterMs / 1000}s: ${said}`;
  return failed(health, verdict, { code: 'start-timeout', afterMs, said });
}

/** The latest output of all failing checks, or undefined if none is failing. */
export function lastOutput(health: Health): string | undefined {
  const outputs = health.probes.flatMap((probe) => probe.output ?? []);
  return outputs.length === 0 ? undefined : [...new Set(outputs)].join('; ');
}

function startedIfPassed(health: Health, now: number): Health {
  const liveness = health.probes.filter((probe) => probe.purpose === 'liveness');
  if (!liveness.every((probe) => probe.passed)) return health;
  const probes = health.probes.map((probe) =>
    probe.purpose === 'liveness'
      ? { ...probe, dueAt: now + probe.check.intervalMs }
      : { ...probe, dueAt: now },
  );
  const healthy: Health = { ...health, phase: 'healthy', probes };
  return { ...healthy, routable: isReady(healthy) };
}

function isReady(health: Health): boolean {
  return health.probes.every((probe) => probe.purpose === 'liveness' || probe.passed);
}

function failed(health: Health, verdict: string, crashCause: KnownCause): Health {
  return { ...health, phase: 'failed', routable: false, verdict, crashCause };
}

function withProbe(health: Health, index: number, change: Partial<ProbeState>): Health {
  return {
    ...health,
    probes: health.probes.map((probe, at) => (at === index ? { ...probe, ...change } : probe)),
  };
}
