/**
 * Describes the status of a restart, update or rollback, with a suggested command, for `skep why` and `skep status`.
 */

import { atText } from '../../api/moments.ts';
import type { RolloutView } from '../../api/updates/rollout-routes.ts';

/** Names a rollout, such as `the update to version 3` or `the restart`. */
export const rolloutName = ({ kind, to }: Pick<RolloutView, 'kind' | 'to'>): string =>
  to === undefined ? `the ${kind}` : `the ${kind} to version ${to}`;

/** Whether a rollout awaits an operator's decision or has failed. */
export type RolloutNeed = 'waits' | 'failed' | undefined;

/** Outcomes that an operator requested, which need no notification. */
const expected: ReadonlySet<string> = new Set(['stopped', 'aborted']);

export function needOf({ phase, problem }: Pick<RolloutView, 'phase' | 'problem'>): RolloutNeed {
  if (phase === 'paused' || phase === 'canary') return 'waits';
  const hasFailed = phase === 'returning' || phase === 'ended';
  return hasFailed && problem !== undefined && !expected.has(problem.code) ? 'failed' : undefined;
}

/** How the reason of a deployment step begins if its update was paused instead of rolled back. */
export const pausedUpdateText = 'its update is paused: ';

export const preparingText = (cells: readonly string[]): string =>
  `the old instance keeps running until the image is available on ${cells.join(', ')}`;

/** Returns one sentence, or '' if the rollout ended as intended. */
export function rolloutText(guid: string, rollout: RolloutView): string {
  const { phase, from, to, done, of, problem, before, until, data } = rollout;
  const name = rolloutName(rollout);
  const count = `${done} of ${of} instances replaced`;
  const because = problem === undefined ? '' : ` because ${problem.text}`;
  const steer = `To continue: skep resume ${guid}. To roll back to version ${from}: skep cancel ${guid}`;
  const watch = `To follow its progress: skep update --watch ${guid}`;
  switch (phase) {
    case 'preparing':
      return `${name} is waiting for its pre-update command. To see the output: skep task logs ${before}`;
    case 'canary':
      return `${name} is awaiting approval: ${count}. ${steer}`;
    case 'paused':
      return `${name} is paused${because}: ${count}. ${data === undefined ? steer : `Warning: ${data}`}`;
    case 'returning':
      return `the service is rolling back to version ${from}${because}. ${watch}`;
    case 'watching':
      return `${name} has replaced all instances and is monitoring them${until === undefined ? '' : `; monitoring ends ${atText(until)}`}`;
    case 'ended':
      if (needOf(rollout) === undefined) return '';
      if (from === undefined) return `${name} stopped${because}: ${count}`;
      return `${name} failed${because}. The service was rolled back to version ${from}. To compare the two versions: skep diff ${guid} ${from} ${to}`;
    default:
      return `${name} is in progress: ${rollout.preparingOn ? preparingText(rollout.preparingOn) : count}. ${from === undefined ? `To cancel it: skep cancel ${guid}` : watch}`;
  }
}
