/** `docker restart` of a container with steps. Its first process then waits for steps that have run already. */

interface Started {
  readonly startedAt?: number | undefined;
}

export const wasRestarted = (before: Started, now: Started): boolean =>
  before.startedAt !== undefined && now.startedAt !== undefined && before.startedAt !== now.startedAt;

export const restartedText = 'its container was restarted, so the remaining steps cannot run';
