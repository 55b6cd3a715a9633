/** Tracks what each follower has replayed, and checks that the primary's directory still contains it. */

import type { Exclusion } from '../../api/mirror/protocol.ts';
import type { AssignedVolume } from '../../api/volumes/volume-protocol.ts';
import type { MirrorFollower, WalMark } from '../../model/volume-mirror.ts';
import type { DatabaseFiles, MirrorHost } from './ports.ts';
import type { ServerObservation } from './postgres/core/queries.ts';

type History = 'shared' | Exclusion['history'];

export async function compareHistory(
  files: DatabaseFiles,
  root: string,
  subpath: string,
  mark: WalMark,
): Promise<History> {
  const log = await files.hashLog(root, subpath, mark);
  if (log === 'recycled') return 'unknown';
  return log !== 'missing' && log.hash === mark.hash ? 'shared' : 'diverged';
}

/** Whether the active copy continues the retired follower's database. It needs no running server. */
export async function hasRetiredHistory(
  { ports, volumes }: MirrorHost,
  { data, mirror }: AssignedVolume,
): Promise<boolean | undefined> {
  const { database, mark } = mirror?.retired ?? {};
  if (database === undefined) return undefined;

  const [files, root] = [ports.databaseFiles, volumes.folders.pathOf(data)];
  if ((await files.readSystemId(root, database.subpath)) !== database.systemId) return false;
  return mark === undefined || (await compareHistory(files, root, database.subpath, mark)) !== 'diverged';
}

export class PrimaryHistory {
  /** By follower ID. These are more recent than the record's, which survive a reboot. */
  marks: Readonly<Record<string, WalMark>>;
  readonly #host: MirrorHost;
  /** The data directory of the current run. */
  #directory: { readonly subpath: string; readonly files: string } | undefined;

  constructor(host: MirrorHost, marks: Readonly<Record<string, WalMark>> = {}) {
    this.#host = host;
    this.marks = marks;
  }

  /**
   * Records a server start, and returns the followers that must not connect to it.
   * @param flushed the server's WAL position, once it has started
   */
  async beginRun(record: AssignedVolume, flushed = Infinity): Promise<Exclusion[]> {
    this.#directory = undefined;

    const excluded: Exclusion[] = [];
    for (const follower of record.mirror?.followers ?? []) {
      const isAhead = (this.#markOf(follower)?.lsn ?? 0) > flushed;
      const history = isAhead ? 'diverged' : await this.#compare(record, follower);
      if (history !== 'shared') excluded.push({ follower: follower.id, history });
    }
    return excluded;
  }

  /** Whether the directory has been emptied, replaced or rolled back under the running server. */
  async isReplaced(record: AssignedVolume, followers: readonly MirrorFollower[]): Promise<boolean> {
    const { ports, volumes } = this.#host;
    const subpath = this.#directory?.subpath ?? record.mirror?.database?.subpath;
    if (subpath === undefined || followers.length === 0) return false;

    const { files } =
      (await ports.databaseFiles.identify(volumes.folders.pathOf(record.data), subpath)) ?? {};
    if (files !== undefined) this.#directory ??= { subpath, files };
    if (files !== this.#directory?.files) return true;

    for (const follower of followers) if ((await this.#compare(record, follower)) === 'diverged') return true;
    return false;
  }

  /** Advances each follower's mark to its replay position, and drops followers that are no longer in the record. */
  async advance(
    record: AssignedVolume,
    followers: readonly MirrorFollower[],
    { streams }: ServerObservation,
  ): Promise<void> {
    const { ports, volumes } = this.#host;
    const { database, followers: listed = [] } = record.mirror ?? {};
    const marks = Object.entries(this.marks).filter(([id]) => listed.some((one) => one.id === id));
    const count = marks.length;

    for (const { id, replayed: lsn, file, offset } of streams) {
      // The end of a segment is often padding, which identifies nothing.
      const isNew = offset > 0 && lsn > (this.marks[id]?.lsn ?? 0) && followers.some((one) => one.id === id);
      if (!isNew || database === undefined) continue;

      const log = await ports.databaseFiles.hashLog(volumes.folders.pathOf(record.data), database.subpath, {
        file,
        offset,
      });
      if (typeof log === 'object') marks.push([id, { lsn, file, offset, ...log }]);
    }

    // A mark that was read from a replaced directory would vouch for it.
    if (marks.length === count || !(await this.isReplaced(record, followers)))
      this.marks = Object.fromEntries(marks);
  }

  #markOf({ id, mark }: MirrorFollower): WalMark | undefined {
    const own = this.marks[id];
    return (own?.lsn ?? 0) > (mark?.lsn ?? 0) ? own : mark;
  }

  async #compare({ data, mirror }: AssignedVolume, follower: MirrorFollower): Promise<History> {
    const { ports, volumes } = this.#host;
    const mark = this.#markOf(follower);
    if (mark !== undefined && mirror?.database !== undefined)
      return await compareHistory(
        ports.databaseFiles,
        volumes.folders.pathOf(data),
        mirror.database.subpath,
        mark,
      );

    // The switchover has checked a seed. A follower that 0.4.0 paired has no mark yet, so only its position is checked.
    return (follower.seed ?? follower.syncedUntil) === undefined ? 'unknown' : 'shared';
  }
}
