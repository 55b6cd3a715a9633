/** Frees space in a full target at the expense of the bind mounts, so that they never prevent the volumes' backups. */

import { reportsFullTarget } from '../../../api/backups/damage.ts';
import { messageOf, SkepError } from '../../../base/core/errors.ts';
import type { FileRepository } from '../../../base/file-repository.ts';
import { directoryText } from '../../../model/backup-manifest.ts';
import type { ClusterBackup } from '../../../model/cluster-backup.ts';
import { isDamaged } from '../../../model/restorable.ts';
import type { ApiContext, Call } from '../../context.ts';
import { recordMissing } from '../check.ts';
import { wantedBindMounts } from '../core/bind-mounts.ts';
import { nextToDelete, recentlyFull, type StoredDirectory } from '../core/full-target.ts';
import { knownFaults } from '../faults.ts';
import {
  allManifests,
  changeClusterBackup,
  checkOwner,
  hasCode,
  repositoryIn,
  snapshotsAt,
  storedTarget,
  type Target,
  withRepository,
} from '../target.ts';
import { partOf } from './back-up.ts';
import { findDirectories } from './find.ts';

/** Limits the recorded names to keep the record small. */
const namesMax = 20;

/** One backup makes room at a time, so that two never delete for the same shortage. */
const turns = new WeakMap<ApiContext['replica'], Promise<unknown>>();

interface Session {
  readonly context: ApiContext;
  readonly call: Call;
  readonly target: Target;
}

/**
 * Runs `write`, and retries it with more room for as long as the cluster's target is full and a bind mount has backups
 * to give up.
 * @param parts the repositories in that target that it writes to
 */
export async function withRoom<T>(
  context: ApiContext,
  call: Call,
  parts: readonly string[],
  write: () => Promise<T>,
): Promise<T> {
  const attempt = async (): Promise<{ value: T } | { full: unknown }> => {
    try {
      return { value: await write() };
    } catch (full) {
      const { target, bindMounts } = context.replica.state.clusterBackup?.value ?? {};
      if (!bindMounts || !reportsFullTarget(full) || !messageOf(full).startsWith(`${target}/`)) throw full;

      // The failed upload is still there, and a retry would not reuse it.
      const session = { context, call, target: await storedTarget(context, call.signal) };
      await checkOwner(context, call, session.target);
      for (const part of parts) await freeIn(session, part, (open) => open.prune({ repack: false }));
      return { full };
    }
  };

  const first = await attempt();
  if ('value' in first) return first.value;

  const turn = (turns.get(context.replica) ?? Promise.resolve()).then(async () => {
    const session = { context, call, target: await storedTarget(context, call.signal) };
    let last: Awaited<ReturnType<typeof attempt>> = first;
    for await (const _step of freeSpace(session, parts.join())) {
      last = await attempt();
      if ('value' in last) return last.value;
    }
    throw last.full;
  });
  turns.set(
    context.replica,
    turn.catch(() => undefined),
  );
  return await turn;
}

/**
 * Frees more space at each step. The first deletes no backups.
 * @param writer identifies the backup that needs the space
 */
async function* freeSpace(session: Session, writer: string): AsyncGenerator<void> {
  const { context, call } = session;
  const directories = await storedDirectories(session);
  if (directories.length === 0) return;
  for (const { part } of directories) await freeIn(session, part, prune);
  yield;

  const backup = context.replica.state.clusterBackup?.value;
  if (backup && recentlyFull(backup, context.clock.now())?.tooLarge.includes(writer)) return;
  for (;;) {
    const next = nextToDelete(await storedDirectories(session));
    if (next.length === 0) return await recordFull(session, { tooLarge: [writer] });

    await recordFull(session, { bindMounts: next.map(({ directory }) => directory.name) });
    for (const { directory, ids } of next)
      await freeIn(session, directory.part, (open) => open.forget(ids).then(() => prune(open)));
    await recordMissing(context, call, []).catch((error: unknown) =>
      context.log.warn('backup.damage_not_noted', { reason: messageOf(error) }),
    );
    yield;
  }
}

/** Repacking needs space, so whole packs are deleted first. It may still fail, and then leaves packs of its own. */
async function prune(open: FileRepository): Promise<void> {
  await open.prune({ repack: false });
  await open.prune().catch(() => open.prune({ repack: false }));
}

/** Throws if that fails, because further deletions would then free nothing, or more than is needed. */
async function freeIn(
  { context, call: { signal }, target }: Session,
  part: string,
  free: (open: FileRepository) => Promise<void>,
): Promise<void> {
  if (isDamaged(context.replica.state.clusterBackup?.value.faults, part)) return;
  await withRepository(context, repositoryIn(target, part), signal, free).catch((error: unknown) => {
    signal.throwIfAborted();
    if (hasCode(error, 'ResourceNotFound')) return;
    throw new SkepError(
      'InsufficientResources',
      `${target.target} has no space left, and Skep could not free any: ${messageOf(error)}`,
      { hint: "give the target more space, then run 'skep backup now'" },
    );
  });
}

/** The bind mounts that have an intact repository, including those that no manifest lists yet. */
async function storedDirectories({ context, call, target }: Session): Promise<StoredDirectory[]> {
  const { signal } = call;
  const { state } = context.replica;
  const snapshots = await checkOwner(context, call, target);
  const listed = (await allManifests(context, target, snapshots, signal)).flatMap(
    ({ directories = [] }) => directories,
  );
  const wanted = wantedBindMounts(state, state.clusterBackup?.value ?? {});
  const { found } = await findDirectories(context, wanted, {}, signal);

  const stored: StoredDirectory[] = [];
  for (const [part, place] of new Map([...listed, ...found].map((one) => [partOf(one), one]))) {
    if (isDamaged(knownFaults(context, snapshots), part)) continue;
    const backups = await snapshotsAt(context, repositoryIn(target, part), signal).catch(() => undefined);
    const hasFiles = 'hasFiles' in place && place.hasFiles === true;
    if (backups !== undefined) stored.push({ part, name: directoryText(place), backups, hasFiles });
  }
  return stored;
}

function recordFull(
  { context, call }: Session,
  { bindMounts = [], tooLarge = [] }: Partial<NonNullable<ClusterBackup['full']>>,
): Promise<void> {
  const merge = (added: string[], known: string[] = []) =>
    [...new Set([...added, ...known])].slice(0, namesMax);
  return changeClusterBackup(context, call, (backup) => {
    const at = context.clock.now();
    const known = recentlyFull(backup, at);
    if (known === undefined && bindMounts.length === 0) return backup;
    const full = {
      at,
      bindMounts: merge(bindMounts, known?.bindMounts),
      tooLarge: merge(tooLarge, known?.tooLarge),
    };
    return { ...backup, full };
  });
}
