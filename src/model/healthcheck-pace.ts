/** The times of a health check of Docker's kind. Apart from the schemas, which the CLI does not load. */
import type { Healthcheck } from './check.ts';
import { containersOf, type WithSidecars } from './sidecar-use.ts';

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

type Checked = { readonly healthcheck?: Healthcheck | undefined };

/** The time that Docker would give the containers of an instance, which may start one after the other. */
export const checksPatienceMs = (work: WithSidecars<Checked>, image?: Healthcheck): number =>
  containersOf<Checked>(work).reduce(
    (sum, { healthcheck }) => sum + (healthcheck ? paceOf(healthcheck, image).patienceMs : 0),
    0,
  );
