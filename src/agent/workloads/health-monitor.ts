/** Schedules an instance's health checks. core/health.ts interprets the results. */

import { type Clock, withDeadline } from '../../base/clock.ts';
import { isShortage } from '../../base/core/errno.ts';
import { messageOf, SkepError } from '../../base/core/errors.ts';
import type { Metrics } from '../../base/core/metrics.ts';
import type { Check } from '../../model/check.ts';
import { shownLine } from '../../model/shown-command.ts';
import type { Container } from '../core/container.ts';
import {
  type CheckOutcome,
  checkStartDeadline,
  dueProbes,
  type Health,
  nextHealthAt,
  probeEnded,
  probeStarted,
} from '../core/health.ts';
import type { Hide } from '../core/hide-secrets.ts';
import { withFindings } from '../core/start-findings.ts';
import type { Engine } from '../engine.ts';
import type { Witness } from '../host.ts';
import { type Limit, limit } from '../limit.ts';
import type { Runtime } from '../runtime.ts';
import type { Pauses } from '../volumes/pauses.ts';
import { httpFailure, type ProbeResult, type Prober, tcpFailure } from './prober.ts';

const maxChecksAtOnce = 64;
const maxOutputChars = 500;
/** Read more than is shown, because a truncated secret cannot be masked. */
const maxReadChars = 16_384;
/** If a timeout fires more than this late, the agent itself stalled and the check is inconclusive. */
const stalledMs = 100;
/** An address older than this is refreshed before a check failure is counted. */
const addressAgeMs = 5_000;
/** Timeout for inspecting a container. */
const lookDeadlineMs = 1_000;

export interface HealthChecks {
  readonly clock: Clock;
  readonly prober: Prober;
  readonly runtime: Pick<Runtime, 'exec' | 'inspect' | 'isCopying'>;
  readonly engine: Pick<Engine, 'check' | 'status'>;
  /** Absent when the processes of containers cannot be seen. */
  readonly witness?: Witness | undefined;
  /** Time that the cell keeps a container paused does not count against its health. */
  readonly pauses?: Pick<Pauses, 'pausedMs' | 'isPausing'> | undefined;
  /** A fenced container fails its checks through no fault of its own. */
  readonly failover?: { isFenced(instanceGuid: string): boolean } | undefined;
  /** One entry for each long backup pause in the cluster, which may be why a healthy instance fails its checks. */
  readonly holds: Set<object>;
  readonly slots: Limit;
  readonly metrics?: Metrics | undefined;
  /** Masks secrets in command output. */
  readonly hide?: Hide;
  /** Substitutes secret references in a command. Messages show the unsubstituted form. */
  readonly fill?: (text: string) => string;
}

/** Creates the dependencies shared by all of a cell's monitors. */
export function healthChecks(tools: Omit<HealthChecks, 'slots' | 'holds'>): HealthChecks {
  return { ...tools, slots: limit(maxChecksAtOnce), holds: new Set() };
}

export interface HealthMonitor {
  stop(): void;
}

/** Calls `onChange` with every new state until it is stopped or the instance has failed. */
export function monitorHealth(
  checks: HealthChecks,
  container: Container,
  initial: Health,
  onChange: (health: Health) => void,
): HealthMonitor {
  const { clock } = checks;
  const stopping = new AbortController();
  const watched: Watched = { container, readAt: clock.monotonic(), looking: undefined };
  let health = initial;
  let pausedMs = checks.pauses?.pausedMs(container.id) ?? 0;
  let timer = clock.after(0, pump);

  function change(next: Health): void {
    if (next === health || stopping.signal.aborted) return;
    health = next;
    onChange(next);
  }

  function pump(): void {
    timer.cancel();
    if (stopping.signal.aborted) return;
    const lostMs = (checks.pauses?.pausedMs(container.id) ?? 0) - pausedMs;
    pausedMs += lostMs;
    if (lostMs > 0 && health.startDeadlineAt !== undefined)
      health = { ...health, startDeadlineAt: health.startDeadlineAt + lostMs };
    const late = checkStartDeadline(health, clock.monotonic());
    if (late !== health) {
      // The instance has failed regardless of any check in progress. Add details to the reason before reporting it.
      health = late;
      void explained(checks, watched, late, stopping.signal).then(change);
      return;
    }
    for (const index of dueProbes(health, clock.monotonic())) {
      const probe = health.probes[index];
      if (probe === undefined) continue;
      health = probeStarted(health, index);
      const wasHeld = checks.holds.size > 0;
      void outcomeOf(checks, probe.check, watched, stopping.signal).then((result) => {
        const mayRestart =
          result.kind === 'failed' && probe.purpose === 'liveness' && health.phase === 'healthy';
        const isExcused = mayRestart && (wasHeld || checks.holds.size > 0);
        const outcome: CheckOutcome = isExcused ? { kind: 'inconclusive' } : result;
        if (mayRestart && !isExcused)
          checks.metrics?.count('skep_cell_failed_checks_total', { kind: probe.check.kind });
        change(probeEnded(health, index, outcome, clock.monotonic()));
        pump();
      });
    }
    const at = nextHealthAt(health);
    if (at !== undefined && !stopping.signal.aborted) timer = clock.after(at - clock.monotonic(), pump);
  }

  return {
    stop() {
      stopping.abort();
      timer.cancel();
    },
  };
}

/** The container that is checked, as it was last read. */
interface Watched {
  container: Container;
  readAt: number;
  /** The inspection in progress, shared by checks that fail at the same time. */
  looking: Promise<void> | undefined;
}

/**
 * Runs one check. If the address of the container has changed, for example after a restart by hand, the failed check
 * went to the old address and does not count.
 */
async function outcomeOf(
  checks: HealthChecks,
  check: Check,
  watched: Watched,
  signal: AbortSignal,
): Promise<CheckOutcome> {
  const asked = watched.container.ipAddress;
  const { id } = watched.container;
  if (checks.pauses?.isPausing(id) === true) return { kind: 'inconclusive' };
  const pausedMs = checks.pauses?.pausedMs(id);
  const outcome = await askOnce(checks, check, watched.container, signal);
  const wasPaused = pausedMs !== checks.pauses?.pausedMs(id);
  const isFenced = checks.failover?.isFenced(watched.container.identity.instanceGuid) === true;
  if (outcome.kind === 'failed' && (wasPaused || isFenced)) return { kind: 'inconclusive' };
  if (outcome.kind !== 'failed' || check.kind === 'command') return outcome;
  if (checks.clock.monotonic() - watched.readAt > addressAgeMs) {
    watched.looking ??= lookAgain(checks, watched, signal);
    await watched.looking;
  }
  if (watched.container.ipAddress !== asked) return { kind: 'inconclusive' };
  const { name, isRootless } = checks.engine.status;
  if (isRootless !== true || watched.container.network === 'host') return outcome;
  const why = `${name} is rootless, so the host cannot reach container ports. Use a command as the health check, or run the engine as root`;
  return { kind: 'failed', output: `${why} (${outcome.output})` };
}

/** Refreshes the container's state. Keeps the old state if the inspection fails or the container is not running. */
async function lookAgain(checks: HealthChecks, watched: Watched, signal: AbortSignal): Promise<void> {
  const { clock, runtime } = checks;
  const late = (): SkepError => new SkepError('Timeout', 'timed out inspecting the container');
  try {
    const now = await withDeadline(clock, lookDeadlineMs, signal, late, (inner) =>
      runtime.inspect(watched.container.id, { signal: inner }),
    );
    if (now?.state === 'running' && now.ipAddress !== '') watched.container = now;
  } catch {
    // The failed check still counts, since there is no evidence that the address changed.
  }
  Object.assign(watched, { readAt: clock.monotonic(), looking: undefined });
}

/** Adds details of the container's process to a start failure. */
async function explained(
  checks: HealthChecks,
  watched: Watched,
  health: Health,
  signal: AbortSignal,
): Promise<Health> {
  await lookAgain(checks, watched, signal);
  const { container } = watched;
  const sight = checks.witness?.see(container);
  return { ...health, verdict: withFindings(health.verdict ?? '', container, sight) };
}

/** Runs one check with its timeout. Problems of this host make it inconclusive. */
async function askOnce(
  checks: HealthChecks,
  check: Check,
  container: Container,
  signal: AbortSignal,
): Promise<CheckOutcome> {
  const isBlocked = (): boolean =>
    check.kind === 'command' && checks.runtime.isCopying?.(container.id) === true;
  if (isBlocked() || (check.kind === 'command' && !checks.engine.status.ok)) return { kind: 'inconclusive' };
  let dueAt = Infinity;
  let wasStalled = false;
  const late = (): SkepError => {
    wasStalled = checks.clock.monotonic() - dueAt > stalledMs;
    return new SkepError(
      'Timeout',
      failureOf(check, container, `timed out after ${check.timeoutMs / 1000}s`),
    );
  };
  try {
    const result = await checks.slots.run(() => {
      dueAt = checks.clock.monotonic() + check.timeoutMs;
      return withDeadline(checks.clock, check.timeoutMs, signal, late, (inner) =>
        check.kind === 'command'
          ? probeCommand(checks, check.args, container.id, inner)
          : checks.prober.probe(check, container.network === 'host' ? '127.0.0.1' : container.ipAddress, {
              signal: inner,
            }),
      );
    }, signal);
    return result.ok
      ? { kind: 'passed' }
      : { kind: 'failed', output: result.output.slice(0, maxOutputChars) };
  } catch (error) {
    if (signal.aborted || wasStalled || isShortage(error) || isBlocked()) return { kind: 'inconclusive' };
    if (check.kind === 'command') return await judgeCommandError(checks, check, container, error);
    return { kind: 'failed', output: messageOf(error).slice(0, maxOutputChars) };
  }
}

/** A command that could not run counts as a failure only if the engine itself responds in time. */
async function judgeCommandError(
  checks: HealthChecks,
  check: Check,
  container: Container,
  error: unknown,
): Promise<CheckOutcome> {
  const isTimeout = error instanceof SkepError && error.code === 'Timeout';
  const isAway = error instanceof SkepError && error.code === 'Unavailable';
  const askedAt = checks.clock.monotonic();
  if (isAway || !(await checks.engine.check())) return { kind: 'inconclusive' };
  const wasSlow = checks.clock.monotonic() - askedAt > check.timeoutMs;
  if (isTimeout && wasSlow) return { kind: 'inconclusive' };
  const output = isTimeout
    ? messageOf(error)
    : failureOf(check, container, checks.hide?.(messageOf(error)) ?? messageOf(error));
  return { kind: 'failed', output: output.slice(0, maxOutputChars) };
}

function failureOf(check: Check, container: Container, cause: string): string {
  switch (check.kind) {
    case 'tcp':
      return tcpFailure(container.ipAddress, check.port, cause);
    case 'http':
      return httpFailure(check.path, check.port, cause);
    case 'command':
      return `command '${shownLine(check.args)}' failed: ${cause}`;
  }
}

/** Runs a command check and keeps the end of its output. Exit status 0 means healthy. */
async function probeCommand(
  { runtime, hide = (text) => text, fill = (text) => text }: HealthChecks,
  args: readonly string[],
  containerId: string,
  signal: AbortSignal,
): Promise<ProbeResult> {
  const process = await runtime.exec(containerId, {
    args: args.map(fill),
    tty: false,
    stdin: false,
    isRepeated: true,
    signal,
  });
  const decoder = new TextDecoder();
  let text = '';
  for await (const { data } of process.output) {
    text = (text + decoder.decode(data, { stream: true })).slice(-maxReadChars);
  }
  const status = await process.exitCode;
  if (status === 0) return { ok: true };
  const said = hide(text).slice(-maxOutputChars).trim();
  const output = `command '${shownLine(args)}' exited with status ${status ?? 'unknown'}`;
  return { ok: false, output: said === '' ? output : `${output}: ${said}` };
}
