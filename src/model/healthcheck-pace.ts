/** Timing of Docker-style health checks. Kept separate from the schemas, which the CLI does not load. */
import type { Healthcheck } from './check.ts';
import { containersOf, type WithSidecars } from './sidecar-use.ts';

/** Capped at a week, because timers overflow before a month. */
const weekMs = 7 * 86_400_000;

/** Resolves a check's timing, falling back to the image's values and then Docker's defaults. */
export function paceOf(own: Healthcheck, image: Healthcheck = {}) {
  const intervalMs = own.intervalMs ?? image.intervalMs ?? 30_000;
  const timeoutMs = own.timeoutMs ?? image.timeoutMs ?? 30_000;
  const failures = own.retries ?? image.retries ?? 3;
  const start = {
    periodMs: own.startPeriodMs ?? image.startPeriodMs ?? 0,
    intervalMs: own.startIntervalMs ?? image.startIntervalMs ?? 5_000,
  };

  // Allow for one check and one interval that begin within the start period.
  const periodMs = start.periodMs === 0 ? 0 : start.periodMs + start.intervalMs + timeoutMs;
  /** The longest that Docker takes to mark a container unhealthy if it never passes. */
  const patienceMs = Math.min(periodMs + failures * (intervalMs + timeoutMs), weekMs);
  return { intervalMs, timeoutMs, failures, start, patienceMs };
}

type Checked = { readonly healthcheck?: Healthcheck | undefined };

/** The total time that Docker would allow an instance's containers, which may start sequentially. */
export const checksPatienceMs = (work: WithSidecars<Checked>, image?: Healthcheck): number =>
  containersOf<Checked>(work).reduce(
    (sum, { healthcheck }) => sum + (healthcheck ? paceOf(healthcheck, image).patienceMs : 0),
    0,
  );
