/**
 * Since the backup, an LRP may have run with a different mount, or with a newer image on a bind mount. After a cluster
 * restore, its old definition then waits for an operator. volumes/later-writers.ts does the image check for volumes.
 */

import type { CellRequestParams } from '../../api/cells/cell-protocol.ts';
import { type FoundProblem, problem } from '../../api/status/problem.ts';
import { type Advice, advice } from '../../base/core/advice.ts';
import { SkepError } from '../../base/core/errors.ts';
import type { ActualLrp } from '../../model/actual-lrp.ts';
import { type DesiredLrp, definitionOf, wantedInstances } from '../../model/desired-lrp.ts';
import type { Millis } from '../../model/ids.ts';
import { pathIn } from '../../model/image-data.ts';
import { withoutDigest } from '../../model/image-name.ts';
import { type LastStart, type WrittenPlace, writtenPlaces } from '../../model/last-start.ts';
import { isAwaited } from '../../model/roster.ts';
import { withSidecarName } from '../../model/sidecar-use.ts';
import { hasMounts } from '../../model/volume-use.ts';
import { historyOf, lrpAt, lrpOf } from '../../store/core/definitions.ts';
import { recordsOf } from '../../store/core/lookups.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { volumeOf } from '../../store/core/volumes.ts';
import type { CellContext } from '../cell-report.ts';
import { isForgotten } from './earlier-runs.ts';

interface MissedStart extends Advice {
  readonly text: string;
}

/** Excludes LRPs created after the restore, which are deliberate. */
const isRestored = ({ restored }: ClusterState, lrp: DesiredLrp): boolean =>
  restored !== undefined && lrp.createdAt <= restored.value.at && lrp.completes !== 'must';

/** A definition without mounts may have gained one since the backup. That is rare, so it is checked for only a day. */
export const mustAskFirst = (state: ClusterState, lrp: DesiredLrp, { since }: ActualLrp): boolean =>
  isRestored(state, lrp) && (hasMounts(lrp) || since < (state.restored?.value.keepUntil ?? 0));

/** Returns the starts recorded by present cells, newest last. */
const lastStarts = ({ cells }: ClusterState): LastStart[] =>
  [...cells.values()]
    .flatMap(({ value }) => value.lastStarts ?? [])
    .sort((a, b) => a.restoredAt - b.restoredAt || a.at - b.at);

const sameMountIn = (state: ClusterState, lrp: DesiredLrp, place: WrittenPlace): WrittenPlace | undefined =>
  writtenPlaces(lrp, (id) => volumeOf(state, id)?.id).find((one) => pathIn(one) === pathIn(place));

/** Returns the reason this definition must not start, or undefined if it may. */
export function missedStart(
  state: ClusterState,
  lrp: DesiredLrp,
  now: Millis,
  last = lastStarts(state).findLast(({ guid }) => guid === lrp.guid),
): MissedStart | undefined {
  const desired = state.desired.get(lrp.guid)?.value;
  if (!desired || !last || !isRestored(state, lrp) || !isForgotten(state, last, now)) return undefined;
  const history = historyOf(state, desired).filter(({ at }) => at <= (state.restored?.value.at ?? 0));
  // The LRP was changed after that start, and the backup includes the change.
  if (history.some(({ at }) => at > last.at)) return undefined;
  const restored = history.flatMap(({ number }) => lrpAt(state, desired, number) ?? []);
  for (const used of last.places) {
    const wanted = sameMountIn(state, lrp, used);
    const goesBack = (field: 'source' | 'image'): boolean =>
      wanted?.[field] !== used[field] &&
      restored.some((one) => sameMountIn(state, one, used)?.[field] === wanted?.[field]);
    if (goesBack('source') && !isRenamed(used, wanted)) return otherMount(lrp, used);
    if (wanted?.source === used.source && goesBack('image') && !hasLabel(state, lrp, used))
      return olderImage(lrp, used);
  }

  const known = restored.map(definitionOf);
  const hasNewerData = last.withAnonymousVolume !== undefined && !known.includes(last.withAnonymousVolume);
  return hasNewerData && known.includes(definitionOf(lrp)) ? newerAnonymousVolume(lrp) : undefined;
}

/** The volume still has the data under its restored name, which a separate problem reports. */
const isRenamed = (used: WrittenPlace, wanted: WrittenPlace | undefined): boolean =>
  used.volumeId !== undefined && used.volumeId === wanted?.volumeId && used.volume !== wanted.volume;

const hasLabel = (state: ClusterState, { domain }: DesiredLrp, { volume: name }: WrittenPlace): boolean =>
  name !== undefined && volumeOf(state, { domain, name })?.driver === undefined;

const keepRestored = ({ guid }: DesiredLrp) => ({
  text: `to keep the restored configuration, remove ${guid} and create it again`,
});

const otherMount = (lrp: DesiredLrp, used: WrittenPlace): MissedStart => ({
  text: `the cluster state was restored from a backup taken before ${lrp.guid} wrote to ${used.volume === undefined ? 'host directory' : 'volume'} ${used.source} at ${pathIn(used)}. Skep will not start the service without that data`,
  ...advice(
    { text: "rerun the 'skep up' or 'skep update' command that added this mount" },
    keepRestored(lrp),
  ),
});

const newerAnonymousVolume = (lrp: DesiredLrp): MissedStart => ({
  text: `the cluster state was restored from a backup taken before ${lrp.guid} was updated and got a new anonymous volume. Skep will not start the service without that data`,
  ...advice(
    {
      text: `if the newer container is still running, stop it with 'docker stop' on its host. Then convert the newest entry for ${lrp.guid} to a named volume within 7 days`,
      command: ['volume', 'kept'],
    },
    keepRestored(lrp),
  ),
});

function olderImage(lrp: DesiredLrp, used: WrittenPlace): MissedStart {
  const [name, image] = [withSidecarName(lrp.guid, used.sidecar), withoutDigest(used.image)];
  return {
    text: `the cluster state was restored from a backup taken before ${name} wrote to ${used.source} using image ${image}. Skep will not run the older image against the newer data`,
    ...advice({ text: 'repeat the update', command: ['update', name, '--image', image] }, keepRestored(lrp)),
  };
}

/** A task that uses a definition's image and mounts may start only if an instance could. */
export function refuseOlderTask(state: ClusterState, lrp: DesiredLrp, now: Millis): void {
  const missed = missedStart(state, lrp, now);
  if (missed !== undefined) throw new SkepError('InvalidStateTransition', missed.text, { hint: missed.hint });
}

/** How long to wait for running cells to connect, since they may have the latest start records. */
const gatherMs = 15_000;

/** Throws `ResourceConflict` while the instance must wait. */
export async function refuseMissedStart(
  { replica, clock }: CellContext,
  { guid, index, instanceGuid }: CellRequestParams<'mayStart'>,
): Promise<void> {
  await replica.untilCurrent();
  const [{ state }, now] = [replica, clock.now()];
  const actual = [...recordsOf(state.actual.get(guid)?.get(index) ?? {})].find(
    (one) => one.instanceGuid === instanceGuid,
  );
  const lrp = actual && lrpOf(state, actual);
  if (lrp === undefined) throw new SkepError('ResourceConflict', 'the instance is not assigned to this host');
  const missed = missedStart(state, lrp, now);
  if (missed !== undefined) throw new SkepError('ResourceConflict', `${missed.text}; ${missed.hint}`);
  const isGathering = Object.values(state.roster?.value.cells ?? {}).some(
    (cell) => isAwaited(cell) && now < (cell.awaitedSince || now) + gatherMs,
  );
  if (isGathering && hasMounts(lrp))
    throw new SkepError(
      'ResourceConflict',
      'the cluster state was just restored, and some hosts have not connected yet',
    );
}

export function missedStartProblems(state: ClusterState, now: Millis): FoundProblem[] {
  if (state.restored === undefined) return [];
  const newest = new Map(lastStarts(state).map((last) => [last.guid, last]));
  return [...newest].flatMap(([guid, last]) => {
    const lrp = state.desired.get(guid)?.value;
    const missed = lrp && wantedInstances(lrp) > 0 ? missedStart(state, lrp, now, last) : undefined;
    if (missed === undefined) return [];
    return problem('lrp.older', {
      ...missed,
      subject: guid,
      short: `the configuration of ${guid} is older than its data`,
    });
  });
}
