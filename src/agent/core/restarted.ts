/**
 * Detects a `docker restart` of a container with steps, whose first process would wait for steps that have already run.
 */

interface Started {
  readonly startedAt?: number | undefined;
}

export const wasRestarted = (before: Started, now: Started): boolean =>
  before.startedAt !== undefined && now.startedAt !== undefined && before.startedAt !== now.startedAt;

export const restartedText = 'its container was restarted, so the remaining steps cannot run';
