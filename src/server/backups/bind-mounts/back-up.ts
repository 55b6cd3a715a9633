/** Backs up the bind-mounted directories of a cluster backup. A failure becomes a gap, and never fails the run. */

import { createHash } from 'node:crypto';
import { z } from 'zod';
import { madeSchema } from '../../../api/volumes/backup-asks.ts';
import { withDeadline } from '../../../base/clock.ts';
import { messageOf, SkepError } from '../../../base/core/errors.ts';
import { directoryText, type Gap, type ManifestDirectory } from '../../../model/backup-manifest.ts';
import type { BackupRun } from '../../../model/cluster-backup.ts';
import { isWithin } from '../../../model/host-mounts.ts';
import type { CellId } from '../../../model/ids.ts';
import { backupSchema } from '../../../model/volume-backup.ts';
import type { ApiContext } from '../../context.ts';
import { askAboutBackups } from '../../volumes/backup-asks.ts';
import { wantedBindMounts, writersOfPaths } from '../core/bind-mounts.ts';
import { pauseLimitsOf } from '../core/coverage.ts';
import {
  ensureRepository,
  hasCode,
  repositoryIn,
  snapshotsAt,
  type Target,
  withRepository,
} from '../target.ts';
import { holdingChecks } from '../volumes/check-holds.ts';
import { type FoundDirectory, findDirectories } from './find.ts';

/** The manifest waits for the directories, so a huge one must not hold up the rest of the backup for days. */
export const directoriesDeadlineMs = 4 * 3_600_000;

const onlyEarlier = 'has only an earlier backup';

type Place = Pick<ManifestDirectory, 'host' | 'path'>;

const idOf = ({ host, path }: Place): string =>
  createHash('sha256').update(`${host}\0${path}`).digest('hex').slice(0, 24);
export const partOf = (place: Place): string => `directories/${idOf(place)}`;

interface Session {
  readonly context: ApiContext;
  readonly target: Target;
  readonly signal: AbortSignal;
  readonly all: readonly FoundDirectory[];
  /** By part: the new entry, or why there is none. */
  readonly results: Map<string, ManifestDirectory | string>;
}

interface Directories {
  readonly entries?: ManifestDirectory[];
  readonly gaps: Gap[];
}

export async function backUpDirectories(
  context: ApiContext,
  target: Target,
  run: BackupRun,
  earlier: readonly ManifestDirectory[],
  signal: AbortSignal,
): Promise<Directories> {
  const { state } = context.replica;
  const settings = state.clusterBackup?.value;
  if (settings?.bindMounts === undefined) return { gaps: [] };

  const { found, failed, gaps } = await findDirectories(
    context,
    wantedBindMounts(state, settings),
    { earlier },
    signal,
  );
  const earlierOf = (place: Place) => earlier.find(({ repository }) => repository.path === partOf(place));
  const isDone = (place: Place) => (earlierOf(place)?.backup.at ?? 0) >= (run.repeats ?? Infinity);
  const results: Session['results'] = new Map(failed.map((place) => [partOf(place), place.reason]));

  const late = () =>
    new SkepError('Timeout', 'it took more than four hours, and continues in the next attempt');
  const backUpHost = (own: readonly FoundDirectory[]) =>
    withDeadline(context.clock, directoriesDeadlineMs, signal, late, async (within) => {
      const session = { context, target, signal: within, all: own, results };
      const due = groupsOf(context, own).filter((group) => !group.every(isDone));
      // New directories may be huge, so they go last.
      const isNew = (group: readonly Place[]) => Number(!group.every(earlierOf));
      for (const group of due.toSorted((a, b) => isNew(a) - isNew(b))) await backUpOrSplit(session, group);
    }).catch((error: unknown) => {
      for (const place of own)
        if (!results.has(partOf(place)) && !isDone(place)) results.set(partOf(place), messageOf(error));
    });
  await Promise.all([...Map.groupBy(found, ({ host }) => host).values()].map(backUpHost));
  signal.throwIfAborted();

  const entries: ManifestDirectory[] = [];
  for (const place of [...found, ...failed]) {
    const result = results.get(partOf(place));
    const entry = typeof result === 'object' ? result : earlierOf(place);
    if (entry !== undefined) entries.push(entry);
    if (typeof result !== 'string') continue;
    gaps.push(gapOf(place, `${entry ? onlyEarlier : 'has no backup'}: ${result}`));
  }
  return { entries, gaps };
}

function gapOf(place: Place & Pick<ManifestDirectory, 'users'>, lack: string): Gap {
  const name = directoryText(place);
  return { kind: 'volume', name, text: `bind mount ${name} ${lack}`, users: place.users };
}

/** Turns the entries whose backups were deleted to make room into gaps, so that a manifest never refers to them. */
export async function withoutDeleted(
  context: ApiContext,
  target: Target,
  directories: Directories,
  signal: AbortSignal,
): Promise<Directories> {
  const { entries } = directories;
  if (entries === undefined) return directories;

  const deleted: ManifestDirectory[] = [];
  for (const entry of entries) {
    const repository = repositoryIn(target, entry.repository.path);
    const stored = await snapshotsAt(context, repository, signal).catch(() => undefined);
    if (stored?.every(({ id }) => id !== entry.backup.id)) deleted.push(entry);
  }
  const gaps = new Map(directories.gaps.map((gap) => [gap.name, gap]));
  for (const entry of deleted) {
    const name = directoryText(entry);
    const [, reason = 'it was deleted from the target'] =
      gaps.get(name)?.text.split(`${onlyEarlier}: `) ?? [];
    gaps.set(name, gapOf(entry, `has no backup: ${reason}`));
  }
  return { entries: entries.filter((entry) => !deleted.includes(entry)), gaps: [...gaps.values()] };
}

/** Directories with a common writer share a pause. */
function groupsOf({ replica }: ApiContext, directories: readonly FoundDirectory[]): FoundDirectory[][] {
  let groups: { members: FoundDirectory[]; writers: string[] }[] = [];
  for (const directory of directories) {
    const writers = writersOfPaths(replica.state, [directory.path]);
    const linked = groups.filter((group) => group.writers.some((writer) => writers.includes(writer)));
    const joined = {
      members: [...linked.flatMap(({ members }) => members), directory],
      writers: [...linked.flatMap((group) => group.writers), ...writers],
    };
    groups = [...groups.filter((group) => !linked.includes(group)), joined];
  }
  return groups.map(({ members }) => members);
}

async function backUpOrSplit(session: Session, group: readonly FoundDirectory[]): Promise<void> {
  const { context, target, signal, results } = session;
  try {
    await backUpTogether(session, group);
  } catch (error) {
    signal.throwIfAborted();
    for (const directory of group) {
      // A partial upload must not use up the space that the volumes and the manifest need.
      if (hasCode(error, 'InsufficientResources'))
        await withRepository(context, repositoryIn(target, partOf(directory)), signal, (open) =>
          open.prune({ repack: false }),
        ).catch(() => undefined);
      if (group.length > 1) await backUpOrSplit(session, [directory]);
      else results.set(partOf(directory), messageOf(error));
    }
  }
}

async function backUpTogether(session: Session, group: readonly FoundDirectory[]): Promise<void> {
  const { context, target, signal, results } = session;
  const { state } = context.replica;
  const directories = group.map((directory) => ({
    id: idOf(directory),
    path: directory.path,
    repository: repositoryIn(target, partOf(directory)),
    omit: omittedIn(session, directory),
  }));
  for (const { repository } of directories) await ensureRepository(context, repository, signal);

  const writers = writersOfPaths(
    state,
    group.map(({ path }) => path),
  );
  const limits = pauseLimitsOf(state.clusterBackup?.value, []);
  const ask = { action: 'backUpDirectories', directories, writers, ...limits } as const;
  const made = await holdingChecks({ context, signal }, (asker) =>
    askAboutBackups(asker, group[0]?.host as CellId, ask, z.array(madeSchema).length(group.length)),
  );

  for (const [index, { host, path, users }] of group.entries()) {
    const part = partOf({ host, path });
    const repository = { path: part, password: repositoryIn(target, part).keys.password };
    results.set(part, { host, path, users, repository, backup: backupSchema.parse(made[index]?.backup) });
  }
}

/** The paths inside a directory that the user excluded, or that have a backup of their own. */
function omittedIn({ context, all }: Session, outer: FoundDirectory): string[] {
  const inside = (path: string): string => path.slice(outer.path.length);
  const nested = all.filter(({ path, realPath }) => realPath === outer.realPath + inside(path));
  const excluded = context.replica.state.clusterBackup?.value.bindMounts?.exclude ?? [];
  return [...nested.map(({ path }) => path), ...excluded]
    .filter((path) => path !== outer.path && isWithin(path, outer.path))
    .map(inside);
}
