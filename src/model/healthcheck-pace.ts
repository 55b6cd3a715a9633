/** The times of a health check of Docker's kind. Apart from the schemas, which the CLI does not load. */
import type { Healthcheck } from './check.ts';

/** Timers cannot wait for a month. */
const weekMs = 7 * 86_400_000;

/** With what the image says, and Docker's defaults. */
export function paceOf(own: Healthcheck, image: Healthcheck = {}) {
  const intervalMs = own.intervalMs ?? image.intervalMs ?? 30_000;
  const timeoutMs = own.timeoutMs ?? image.timeoutMs ?? 30_000;
  const failures = own.retries ?? image.retries ?? 3;
  const start = {
    periodMs: own.startPeriodMs ?? image.startPeriodMs ?? 0,
    intervalMs: own.startIntervalMs ?? image.startIntervalMs ?? 5_000,
  };
  // One check may begin in the start period, and one pause.
  const periodMs = start.periodMs === 0 ? 0 : start.periodMs + start.intervalMs + timeoutMs;
  /** The latest moment after its start at which Docker calls a container unhealthy that never passes. */
  const patienceMs = Math.min(periodMs + failures * (intervalMs + timeoutMs), weekMs);
  return { intervalMs, timeoutMs, failures, start, patienceMs };
}
