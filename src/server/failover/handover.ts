/** Moves a group of volumes to its standby host when Docker is down on its home. */

import { messageOf, SkepError } from '../../base/core/errors.ts';
import type { CellId } from '../../model/ids.ts';
import { standbyHostOf, type Volume } from '../../model/volume.ts';
import { disarmed, type FailoverObstacle } from '../../model/volume-failover.ts';
import { blockedPairOf, canHandOver, isEngineDown, pairIdOf } from '../../store/core/failover.ts';
import type { ApiContext, Call } from '../context.ts';
import { changeVolumes } from '../volumes/change.ts';
import { startMove } from '../volumes/copy-handlers.ts';
import { askToBlock } from '../volumes/home-block.ts';
import { chooseDestination, refuseSources } from '../volumes/move-plan.ts';
import type { Group } from './obstacles.ts';

const retryMs = 60_000;

/** Takes the next step. Returns the group's new status, or undefined if no handover is due. */
export async function pursueHandover(
  context: ApiContext,
  call: Call,
  group: Group,
  home: CellId,
): Promise<{ obstacle?: FailoverObstacle } | undefined> {
  const { state } = context.replica;
  if (group.some(blockedPairOf)) return {};
  if (!isEngineDown(state, home)) return (await liftBlocks(context, call, group, home)) ? {} : undefined;
  // Docker may have been stopped for maintenance.
  if (state.cellSpecs.get(home)?.value.drain !== undefined || !canHandOver(state, group, home))
    return undefined;

  const stuck = (text: string) => ({ obstacle: { text, hint: `restart Docker on ${home}` } });
  try {
    const answer = await askToBlock(context, home, group, call);
    // The copy ages without syncs, but a final sync will make up for that.
    if (answer === 'waiting') return {};
    if (answer === 'running')
      return stuck('its containers may still be running without Docker, so it cannot be synced');
    if (answer === 'fenced') return stuck('its containers are fenced, but still running');

    await startHandover(context, call, group);
    return {};
  } catch (error) {
    call.signal.throwIfAborted();
    return stuck(messageOf(error));
  }
}

async function startHandover(context: ApiContext, call: Call, group: Group): Promise<void> {
  const last = group[0].ended?.['move'];
  if (last !== undefined && last.outcome !== 'done' && Math.abs(context.clock.now() - last.at) < retryMs)
    throw new SkepError('Unavailable', `the last move was aborted: ${last.text}`);

  refuseSources(context.replica.state, group);
  const to = chooseDestination(
    context,
    group,
    group.flatMap((volume) => standbyHostOf(volume) ?? []),
  );
  await startMove(context, call, group, (volume) => ({ to, blockedPair: pairIdOf(volume) }));
}

/** Docker came back before the volumes left. Ending their pairs lets the home start them again. */
async function liftBlocks(context: ApiContext, call: Call, group: Group, home: CellId): Promise<boolean> {
  const { blocked = [] } = context.replica.state.cells.get(home)?.value.failover ?? {};
  const isBlocked = (volume: Volume) => blocked.includes(pairIdOf(volume) ?? '');
  if (!group.some(isBlocked)) return false;

  await changeVolumes(context, call, group, {
    change: (one) => (one.failover && isBlocked(one) ? { ...one, failover: disarmed(one.failover) } : one),
  });
  return true;
}
