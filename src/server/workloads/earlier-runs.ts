/**
 * Decides whether a one-shot instance runs again after a cluster restore. Every start is checked here before it is sent
 * to the cell. Cells keep their own history of what has run since the backup.
 */
import { createHash } from 'node:crypto';
import type { ActualLrp } from '../../model/actual-lrp.ts';
import type { DesiredLrp } from '../../model/desired-lrp.ts';
import type { Millis } from '../../model/ids.ts';
import type { Run, RunOrder } from '../../model/one-shot-run.ts';
import { mayBeForgotten } from '../../model/restored.ts';
import { workText } from '../../model/same-meaning.ts';
import { usesOf } from '../../model/secret-use.ts';
import type { Volume } from '../../model/volume.ts';
import { activeRollout } from '../../store/core/rollouts.ts';
import { secretOf } from '../../store/core/secrets.ts';
import type { ClusterState } from '../../store/core/state.ts';

const hashes = new WeakMap<DesiredLrp, string>();

function hashOf(lrp: DesiredLrp): string {
  const hash = hashes.get(lrp) ?? createHash('sha256').update(workText(lrp)).digest('hex').slice(0, 16);
  hashes.set(lrp, hash);
  return hash;
}

/** Returns the runs recorded by present cells, newest first. */
export const runsOf = ({ cells }: ClusterState, guid: string): Run[] =>
  [...cells.values()]
    .flatMap(({ value }) => value.runs?.filter((run) => run.guid === guid) ?? [])
    .sort((a, b) => b.restoredAt - a.restoredAt || b.at - a.at);

export const isForgotten = (
  { restored }: ClusterState,
  run: Pick<Run, 'at' | 'restoredAt'>,
  now: Millis,
): boolean =>
  restored !== undefined &&
  run.restoredAt !== restored.value.at &&
  mayBeForgotten(restored.value, run.at, now);

/**
 * The advice after a restore may be to take an application down, which erases its runs from the store again. So for one
 * day, the cells' history also applies to runs that the store knew about.
 */
export const isDayOfRestore = ({ restored }: ClusterState, lrp: DesiredLrp, now: Millis): boolean =>
  lrp.completes === 'must' && now < (restored?.value.keepUntil ?? 0);

export const volumesOfApplication = ({ volumes }: ClusterState, domain: string): Volume[] =>
  [...volumes.all.values()].flatMap(({ value }) => (value.domain === domain ? value : []));

/** Whether the volume was rolled back to before this time. */
export const wentBackBefore = ({ gaps = [] }: Volume, at: Millis): boolean =>
  gaps.some(({ from, until }) => from < at && at <= until);

/** A secret version created after the restore may reuse a lost version's number with a different value. */
const hasNewValues = (state: ClusterState, lrp: DesiredLrp): boolean =>
  usesOf(lrp).some((use) => {
    const version = secretOf(state, use)?.versions.find(({ number }) => number === (use.version ?? number));
    return (version?.at ?? Infinity) > (state.restored?.value.at ?? 0);
  });

/** Finds a pre-restore run that completed the same work on data the application still has. */
export function completedRun(
  state: ClusterState,
  lrp: DesiredLrp,
  index: number,
  now: Millis,
): Run | undefined {
  const run = runsOf(state, lrp.guid).find((one) => one.index === index && one.hash === hashOf(lrp));
  if (run?.hasCompleted !== true || hasNewValues(state, lrp)) return undefined;
  const isBeforeRestore = run.at <= (state.restored?.value.at ?? 0);
  if (!isForgotten(state, run, now) && !(isBeforeRestore && isDayOfRestore(state, lrp, now)))
    return undefined;
  const lacksIt = (volume: Volume) =>
    wentBackBefore(volume, run.at) || (volume.epoch === 1 && volume.createdAt > run.at);
  return volumesOfApplication(state, lrp.domain).some(lacksIt) ? undefined : run;
}

/** Whether a command has changed the LRP since the restore, which paused all updates and ended all deployments. */
function isAskedFor(state: ClusterState, { guid, domain }: DesiredLrp, restoredRevision: number): boolean {
  const change = activeRollout(state, guid)?.change;
  if (change !== undefined) return change.pause === undefined;
  const records = [state.desired.get(guid), state.applications.get(domain)];
  return records.some((record) => (record?.revision ?? 0) > restoredRevision);
}

/** Returns undefined if the instance is not one-shot or belongs to a rehearsal. */
export function runOrderFor(state: ClusterState, lrp: DesiredLrp, actual: ActualLrp): RunOrder | undefined {
  if (lrp.completes === undefined || lrp.rehearsal !== undefined) return undefined;
  const hash = hashOf(lrp);
  // An application restore brings back the data that this run left.
  const { apply } = state.applications.get(lrp.domain)?.value ?? {};
  const inBackup = apply?.completed?.find(({ guid }) => guid === lrp.guid);
  if (inBackup !== undefined && apply?.endedAt === undefined) return { hash, completedAt: inBackup.at };

  const { restored } = state;
  if (restored === undefined) return { hash };
  const rollout = state.rollouts.get(lrp.guid)?.value;
  if (rollout?.kind === 'restart' && rollout.at > restored.value.at) return { hash };
  const run = completedRun(state, lrp, actual.index, actual.since);
  if (run !== undefined) return { hash, completedAt: run.at };
  const isOldOrder = actual.since < restored.value.keepUntil && !isAskedFor(state, lrp, restored.revision);
  return lrp.completes === 'must' && isOldOrder ? { hash, isHeld: true } : { hash };
}
