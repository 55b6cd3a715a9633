/** Starts cluster backups and runs their steps. Volume jobs back up the volumes themselves. */

import { backoffMs } from '../../base/core/backoff.ts';
import { messageOf, SkepError } from '../../base/core/errors.ts';
import { randomName } from '../../base/core/rng.ts';
import { plural } from '../../base/core/text.ts';
import { isFailure } from '../../model/backup-manifest.ts';
import type { BackupRun, ClusterBackup } from '../../model/cluster-backup.ts';
import { noOwner } from '../../model/recovery.ts';
import { clipReason } from '../../model/workload.ts';
import { isRecovering } from '../../store/core/recovery.ts';
import { sizeText } from '../../wording/volumes/volume-text.ts';
import type { ApiContext, Call } from '../context.ts';
import { type LeaderLoop, leaderLoop } from '../leader-loop.ts';
import { checkBackups } from './check.ts';
import { awaitedVolumes, awaitsRestore, dueRun, isCheckDue } from './core/run.ts';
import { refreshStatus } from './faults.ts';
import { followRevocations } from './revocations.ts';
import { syncSettings } from './settings.ts';
import { changeClusterBackup, checkOwner, ForeignTarget, storedTarget } from './target.ts';
import { removeOld } from './tidy.ts';
import { adoptVolumeSettings } from './volume-settings.ts';
import { writeBackup } from './write-backup.ts';

export const clusterBackups: LeaderLoop = leaderLoop({
  name: 'cluster-backups',
  everyMs: 30_000,
  debounceMs: 50,
  maxDelayMs: 500,
  isNeeded: ({ clusterBackup }) => clusterBackup !== undefined,
  wakesOn: ({ clusterBackup, volumes, cells }, state) =>
    clusterBackup || (state.clusterBackup?.value.run?.step === 'volumes' && volumes.size + cells.size > 0),
  begin(context, { call }) {
    followRevocations(context, call);
    const lookAtOwner = ownerLook(context, call);
    return async () => {
      const backup = context.replica.state.clusterBackup?.value;
      if (backup === undefined) return undefined;
      if (backup.run !== undefined) return await advance(context, call, backup, backup.run);
      await lookAtOwner(backup);
      return await beginIfDue(context, call, backup);
    };
  },
});

const lookBackoff = { firstMs: 30_000, maxMs: 3_600_000 };

/**
 * Checks the target's owner once per term, so that old hosts that restart report right away that a restore has taken it
 * over.
 */
function ownerLook(context: ApiContext, call: Call): (backup: ClusterBackup) => Promise<void> {
  const { clock, rng, log } = context;
  let [dueAt, failures] = [-Infinity, 0];
  return async ({ owner }) => {
    if (clock.monotonic() < dueAt) return;
    dueAt = Infinity;
    // The restore is about to take over the target.
    if (owner === noOwner) return;
    try {
      const target = await storedTarget(context, call.signal);
      const snapshots = await checkOwner(context, call, target);
      await refreshStatus(context, call, target, snapshots);
      await adoptVolumeSettings(context, call, snapshots);
    } catch (error) {
      if (error instanceof ForeignTarget || call.signal.aborted) return;
      log.warn('backup.owner_unknown', { reason: messageOf(error) });
      dueAt = clock.monotonic() + backoffMs(lookBackoff, ++failures, rng);
    }
  };
}

/** Starts a backup if one is due. Returns the time at which the next run is due. */
async function beginIfDue(
  context: ApiContext,
  call: Call,
  backup: ClusterBackup,
): Promise<number | undefined> {
  const since = context.clock.now();
  const due = dueRun(backup, since);
  if (due === undefined || due.at > since) return due?.at;
  if (isRecovering(context.replica.state)) return undefined;
  const run = { id: randomName(context.rng), since, repeats: due.repeats, step: 'open' } as const;
  const isAsSeen = (one: ClusterBackup) =>
    !one.run && one.since === backup.since && one.ended?.id === backup.ended?.id;
  await changeClusterBackup(context, call, (one) => (isAsSeen(one) ? { ...one, run } : one));
  return undefined;
}

/** Runs one step. Aborts if backups are disabled or the target changes. */
async function advance(
  context: ApiContext,
  term: Call,
  backup: ClusterBackup,
  run: BackupRun,
): Promise<undefined> {
  const dropped = new AbortController();
  const unsubscribe = context.replica.subscribe((_touched, { clusterBackup }) => {
    if (clusterBackup?.value.run?.id !== run.id)
      dropped.abort(new SkepError('Cancelled', 'the backup was cancelled'));
  });
  const call = { ...term, signal: AbortSignal.any([term.signal, dropped.signal]) };
  try {
    const outcome = await step(context, call, backup, run).catch((error: unknown): Outcome => {
      const hint = error instanceof SkepError && error.hint !== undefined ? `; ${error.hint}` : '';
      const made =
        run.step === 'tidy' ? `backup ${backup.last?.id} was created, but removing old backups failed: ` : '';
      return { failure: clipReason(`${made}${messageOf(error)}${hint}`) };
    });
    if (outcome !== undefined && !call.signal.aborted) await save(context, term, backup, run, outcome);
    return undefined;
  } finally {
    unsubscribe();
  }
}

interface Outcome {
  /** Absent if the run ends. */
  readonly next?: BackupRun['step'];
  readonly facts?: Partial<ClusterBackup>;
  readonly failure?: string;
}

/** Returns undefined while the step is waiting. */
async function step(
  context: ApiContext,
  call: Call,
  backup: ClusterBackup,
  run: BackupRun,
): Promise<Outcome | undefined> {
  const { replica, clock } = context;
  if (awaitsRestore(replica.state, run)) return undefined;
  if (run.step === 'volumes')
    return awaitedVolumes(replica.state, run, clock.now()).length === 0 ? { next: 'store' } : undefined;
  const target = await storedTarget(context, call.signal);
  switch (run.step) {
    case 'open':
      await syncSettings(context, call, target);
      return { next: 'volumes' };
    case 'store':
      return { next: 'tidy', facts: await writeBackup(context, call, target, run) };
    case 'tidy': {
      const mustCheck = isCheckDue(backup, clock.now());
      const faults = mustCheck ? await checkBackups(context, call, target) : undefined;
      // After a failure that is not tied to a repository, the older backups may be the only usable ones.
      const known = replica.state.clusterBackup?.value.faults?.map(({ text }) => text) ?? [];
      if ((faults ?? []).every((text) => known.includes(text)))
        await removeOld(context, call, target, backup, mustCheck);
      return { facts: faults === undefined ? {} : { checked: { at: clock.now(), faults } } };
    }
  }
}

async function save(
  context: ApiContext,
  call: Call,
  backup: ClusterBackup,
  run: BackupRun,
  outcome: Outcome,
) {
  const { next, facts, failure } = outcome;
  const ended = {
    id: run.id,
    since: run.repeats ?? run.since,
    at: context.clock.now(),
    failure,
    application: run.application,
  };
  const change = (one: ClusterBackup): ClusterBackup => {
    if (one.run?.id !== run.id) return one;
    return {
      ...one,
      ...facts,
      ...(next === undefined ? { run: undefined, ended } : { run: { ...run, step: next } }),
    };
  };
  // Log only one event for a scheduled run that keeps failing the same way.
  const isNews = run.by !== undefined || failure === undefined || failure !== backup.ended?.failure;
  const message =
    failure === undefined ? madeText({ ...backup, ...facts }) : `cluster backup failed: ${failure}`;
  const line = next === undefined && isNews ? ({ type: 'backup.ended', message } as const) : undefined;
  await changeClusterBackup(context, { ...call, actor: run.by ?? call.actor }, change, line);
}

function madeText({ last }: ClusterBackup): string {
  if (last === undefined) return 'no backup was created';
  const { id, volumes, images, bytes, gaps } = last;
  const lacks = gaps.filter(isFailure).map(({ text }) => `; ${text}`);
  return `created backup ${id} of the cluster state, ${plural(volumes, 'volume')} and ${plural(images, 'image')} (${sizeText(bytes)})${lacks.join('')}`;
}
