/** Watches an update until it ends or needs an operator. The server decides the outcome, so any terminal can watch. */

import type { RolloutView } from '../../api/updates/rollout-routes.ts';
import type { ProcessGuid } from '../../model/ids.ts';
import { exitCodeOf, exitCodes } from '../core/exit-codes.ts';
import { reportWatchPeriod } from '../progress/until-flag.ts';
import { type UpdateOutcome, updateOutcome, updateProgressLines } from '../progress/update-progress.ts';
import { type Cli, isMachineOutput, printData } from '../session/cli.ts';
import { followRollout } from './follow-rollout.ts';

export interface Watched {
  /** The update's ID. */
  readonly id: string;
  /** The user requested the rollback, so completing it is a success. */
  readonly wasAborted?: boolean;
  /** Return as soon as all new instances are healthy. */
  readonly skipsWatch?: boolean;
  /** More fields for `-o json`. */
  readonly data?: object;
}

/** Returns the exit status: 0 updated, 1 rolled back, 4 superseded by another update, 9 paused. */
export async function watchUpdate(cli: Cli, guid: ProcessGuid, watched: Watched): Promise<number> {
  const { id, wasAborted = false, skipsWatch = false } = watched;
  const howToWatch = `skep update --watch ${guid}`;
  let isReasonTold = false;
  const end = await followRollout(cli, {
    kind: 'update',
    guid,
    id,
    howToWatch,
    afterInterrupt: `To roll back to the old version: skep cancel ${guid}`,
    isDone: (now) => updateOutcome(guid, now, wasAborted, skipsWatch) !== undefined,
    news(last, now) {
      isReasonTold ||= now.phase === 'returning' && cli.flags.quiet !== true;
      return updateProgressLines(guid, last, now, cli.io.clock.now(), skipsWatch);
    },
  });
  const verdict = end && updateOutcome(guid, end, wasAborted, skipsWatch);
  if (end === undefined || verdict === undefined) return exitCodeOf('ResourceConflict');
  const code = await tell(cli, guid, { ...watched.data, ...end }, verdict);
  if (verdict.why !== undefined && !isReasonTold) cli.warn(`Reason: ${verdict.why}`);
  for (const line of verdict.advice) cli.warn(line);
  if (end.until !== undefined) reportWatchPeriod(cli, end.until, howToWatch);
  return code;
}

async function tell(
  cli: Cli,
  guid: string,
  now: RolloutView,
  { exit, result }: UpdateOutcome,
): Promise<number> {
  if (isMachineOutput(cli)) await printData(cli, { guid, ...now });
  else if (exit === exitCodes.done) cli.print(result);
  else cli.warn(result);
  return exit;
}
