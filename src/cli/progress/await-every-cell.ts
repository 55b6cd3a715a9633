/** `run --every-cell` waits for the eligible cells to be selected, then for an instance on each. */
import type { DesiredLrp } from '../../model/desired-lrp.ts';
import { exitCodes } from '../core/exit-codes.ts';
import type { Cli } from '../session/cli.ts';
import { awaitLrp, changeOfLrp, type Wait } from './await-lrp.ts';
import { follow } from './follow.ts';

/** The brain normally reacts within this time, unless there is no leader. */
const askEveryMs = 100;

interface Asked extends Pick<Wait, 'timeoutMs' | 'takeBack'> {
  readonly desired: DesiredLrp;
}

export async function awaitEveryCell(cli: Cli, asked: Asked): Promise<number> {
  const { guid } = asked.desired;
  const { desired } = await follow(cli, {
    ...changeOfLrp(guid),
    everyMs: askEveryMs,
    ask: () => cli.client.call('getLrp', { params: { guid } }, { signal: cli.signal }),
    isDone: (now, waitedMs) => now.desired.cells !== undefined || waitedMs >= asked.timeoutMs,
  });
  if (desired.cells === undefined) {
    cli.warn(`The scheduler has not selected hosts for ${guid} yet. Check: skep status`);
    return exitCodes.timedOut;
  }
  if (desired.instances > 0)
    return await awaitLrp(cli, { ...asked, guid, desired, wanted: desired.instances });
  cli.warn(
    `No host is currently eligible to run ${guid}. The service will start on any host that becomes eligible. To undo: ${asked.takeBack}`,
  );
  return exitCodes.unplaced;
}
