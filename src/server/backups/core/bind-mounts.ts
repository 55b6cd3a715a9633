/** Determines which bind mounts cluster backups cover, and on which hosts their data is. */

import { someOf } from '../../../base/core/text.ts';
import type { Gap } from '../../../model/backup-manifest.ts';
import type { BindMountSettings, ClusterBackup } from '../../../model/cluster-backup.ts';
import { type DataUser, dataPlaces } from '../../../model/data-places.ts';
import { boundDirectory, isDataDirectory, isWithin } from '../../../model/host-mounts.ts';
import type { CellId, ProcessGuid } from '../../../model/ids.ts';
import { allMounts } from '../../../model/volume-use.ts';
import type { ClusterState } from '../../../store/core/state.ts';
import { volumeOf } from '../../../store/core/volumes.ts';

export interface BindMount {
  readonly path: string;
  /** The services and schedules that write to it, or all that mount it if none does. */
  readonly users: string[];
  readonly isWritten: boolean;
}

type Named = { readonly user: string; readonly work: DataUser };

/** Includes the directories behind volumes with `o=bind`. */
export function bindMountsOf(state: ClusterState, all: readonly Named[]): BindMount[] {
  const uses = all.flatMap(({ user, work }) => [
    ...dataPlaces(work).flatMap(({ kind, source, isWritten }) =>
      kind === 'host' ? { source, user, isWritten } : [],
    ),
    ...allMounts(work).flatMap((mount) => {
      const bound =
        mount.kind === 'volume' &&
        boundDirectory(volumeOf(state, { domain: work.domain, name: mount.volume }) ?? {});
      return bound ? { source: bound.source, user, isWritten: !bound.readOnly && !mount.readOnly } : [];
    }),
  ]);
  return [...Map.groupBy(uses, ({ source }) => source)].map(([path, own]) => {
    const isWritten = own.some((use) => use.isWritten);
    const users = own.flatMap((use) => (use.isWritten === isWritten ? use.user : []));
    return { path, users: [...new Set(users)], isWritten };
  });
}

export function bindMounts(state: ClusterState): BindMount[] {
  const { desired, schedules } = state;
  const services = [...desired.values()].flatMap(({ value }) =>
    (value.mounts ?? value.sidecars) && (value.removedAt ?? value.rehearsal) === undefined
      ? { user: value.guid, work: value }
      : [],
  );
  const jobs = [...schedules.values()].flatMap(({ value: { name, job } }) =>
    job.kind === 'image' ? { user: `schedule ${name}`, work: job.task } : [],
  );
  return bindMountsOf(state, [...services, ...jobs]);
}

export const overlaps = (a: string, b: string): boolean => isWithin(a, b) || isWithin(b, a);

/** The settings that decide which bind mounts are backed up. */
export interface BindRules {
  readonly target?: string | undefined;
  readonly bindMounts?: BindMountSettings | undefined;
}

/** Why a bind mount needs no backup, as far as the cluster state shows. */
export function whySkipped({ path, isWritten }: BindMount, rules: BindRules): string | undefined {
  if (!isWritten) return 'is read-only';
  if (!isDataDirectory(path)) return 'is a system path';
  if (rules.bindMounts?.exclude.some((excluded) => isWithin(path, excluded))) return 'is excluded';
  return rules.target !== undefined && overlaps(path, rules.target) ? 'holds the backups' : undefined;
}

export const wantedBindMounts = (state: ClusterState, rules: BindRules): BindMount[] =>
  bindMounts(state).filter((mount) => whySkipped(mount, rules) === undefined);

export const bindMountGap = ({ path, users }: BindMount, why: string): Gap => ({
  kind: 'host',
  name: path,
  text: `bind mount ${path} of ${someOf(users, 3)} ${why}`,
  users,
});

const notEnabled = "is included once you run 'skep backup to' again";

export const bindMountGaps = (state: ClusterState, rules: BindRules): Gap[] =>
  bindMounts(state).flatMap((mount) => {
    const why = whySkipped(mount, rules) ?? (rules.bindMounts ? undefined : notEnabled);
    return why === undefined ? [] : bindMountGap(mount, why);
  });

/** The paths that should have a backup, but are not in the latest one. */
export function lostBindMounts(state: ClusterState, backup: ClusterBackup): string[] {
  const { saved = [], skipped = [] } = backup.last?.bindMounts ?? {};
  return wantedBindMounts(state, backup).flatMap(({ path }) =>
    saved.includes(path) || skipped.includes(path) ? [] : path,
  );
}

/** The hosts that a bind mount's writers are on. A stopped service or a schedule may have written on any host. */
export function hostsOfWriters({ actual }: ClusterState, { users }: BindMount) {
  const byUser = users.map((user) =>
    [...(actual.get(user as ProcessGuid)?.values() ?? [])].flatMap(
      ({ ordinary }): CellId | [] => ordinary?.value.cellId ?? ordinary?.value.home ?? [],
    ),
  );
  return { known: new Set(byUser.flat()), mayBeElsewhere: byUser.some((hosts) => hosts.length === 0) };
}

/** The services and tasks that can write to any of the paths. */
export function writersOfPaths(state: ClusterState, paths: readonly string[]): string[] {
  const tasks = [...state.tasks.values()].map(({ value }) => ({ user: value.guid, work: value }));
  const writers = [...bindMounts(state), ...bindMountsOf(state, tasks)].flatMap(
    ({ path, users, isWritten }) => (isWritten && paths.some((other) => overlaps(path, other)) ? users : []),
  );
  return [...new Set(writers)];
}
