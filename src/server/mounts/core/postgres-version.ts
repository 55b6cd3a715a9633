/** Decides whether a PostgreSQL image can run on the data that a service mounts. */

import type { PostgresData } from '../../../api/volumes/postgres-answers.ts';
import type { Defined } from '../../../model/definition.ts';
import { isWithin } from '../../../model/host-mounts.ts';
import { plainDirectory } from '../../../model/image-data.ts';
import type { Mount } from '../../../model/mount.ts';
import type { PostgresImage } from '../../../model/postgres-upgrade.ts';

const home = '/var/lib/postgresql';
const oldMountPath = `${home}/data`;
/** From version 18, the official images refuse to start next to data in any other directory. */
const versionedDirectory = /^\/var\/lib\/postgresql\/\d+\/docker$/;

/** Where a definition's server looks for its data. */
export interface PostgresServer {
  readonly major: number;
  readonly directory: string;
  /** The mount that contains the directory. */
  readonly mount: Mount | undefined;
  /** The directory, relative to the root of that mount's volume. */
  readonly subpath: string;
  /** The image uses the layout of version 18, but something is mounted where earlier versions kept their data. */
  readonly hasOldMount: boolean;
}

type Definition = Pick<Defined, 'env' | 'mounts'>;

const ownDirectory = ({ env }: Definition) => env.findLast(({ name }) => name === 'PGDATA')?.value;

/** Spares all other services the requests to their hosts. */
export const mayHavePostgresData = (definition: Definition): boolean =>
  (definition.mounts ?? []).some(
    ({ path, readOnly }) => !readOnly && (/postgres|pgdata/i.test(path) || ownDirectory(definition)),
  );

export const hasSameDataPaths = (a: Definition, b: Definition): boolean =>
  ownDirectory(a) === ownDirectory(b) && JSON.stringify(a.mounts) === JSON.stringify(b.mounts);

export function postgresServer(definition: Definition, image: PostgresImage): PostgresServer | undefined {
  const given = ownDirectory(definition) ?? image.directory;
  if (given === undefined || given.split('/').includes('..')) return undefined;

  const directory = plainDirectory(given);
  const mounts = definition.mounts ?? [];
  const [mount] = mounts
    .filter(({ path }) => isWithin(directory, path))
    .sort((a, b) => b.path.length - a.path.length);
  if (mount?.readOnly === true) return undefined;

  const above = mount?.kind === 'volume' ? (mount.subpath ?? '') : '';
  return {
    major: image.major,
    directory,
    mount,
    subpath: plainDirectory(`${above}/${directory.slice(mount?.path.length)}`).slice(1),
    hasOldMount: versionedDirectory.test(directory) && mounts.some(({ path }) => path === oldMountPath),
  };
}

const sourceOf = ({ mount }: PostgresServer): string | undefined =>
  mount && (mount.kind === 'volume' ? `volume ${mount.volume}` : mount.source);

interface VersionFacts {
  readonly next: PostgresServer;
  /** The version that the service runs now. */
  readonly previous: PostgresServer | undefined;
  /** The data in `next`'s mount. Undefined for a bind mount or a volume with a driver, which Skep does not read. */
  readonly found: readonly PostgresData[] | undefined;
  /** Whether the service has a single instance, and no other service writes to its volume. */
  readonly isAlone: boolean;
}

type VersionVerdict =
  | { readonly kind: 'compatible' }
  | { readonly kind: 'upgradable'; readonly data: PostgresData; readonly text: string }
  | { readonly kind: 'refused'; readonly text: string; readonly hint: string };

export const ownUpgradeHint =
  'If the image upgrades its own data, set "update: {imageUpgradesData: true}" in x-skep, or add --image-upgrades-data to \'skep update\'';

const mismatchText = ({ major }: PostgresServer, dataMajor: number): string =>
  `its image has PostgreSQL ${major}, but its data is from version ${dataMajor}`;

export function judgeVersion(facts: VersionFacts): VersionVerdict {
  const { next, previous, found } = facts;
  const data = found && dataFor(facts, found);
  if (data !== undefined) return judgeData(facts, data);

  const isUnread = found === undefined && next.mount !== undefined;
  if (next.hasOldMount && !isUnread) {
    const flag =
      previous && previous.major < next.major ? ', and add --upgrade-postgres to upgrade its data' : '';
    return {
      kind: 'refused',
      text: `PostgreSQL ${next.major} keeps its data in ${next.directory}, so it would not use the mount at ${oldMountPath}`,
      hint: `change the mount's path to ${home}${flag}`,
    };
  }

  if (!isUnread || previous === undefined || previous.major === next.major) return { kind: 'compatible' };
  if (sourceOf(previous) !== sourceOf(next)) return { kind: 'compatible' };
  return {
    kind: 'refused',
    text: mismatchText(next, previous.major),
    hint: `Skep upgrades data only in its own volumes. Dump the database with pg_dumpall, and load the dump into a new volume. ${ownUpgradeHint}`,
  };
}

/** The data that the service is meant to use, even if the new image would look elsewhere. */
function dataFor({ next, previous }: VersionFacts, found: readonly PostgresData[]): PostgresData | undefined {
  const at = ({ subpath }: PostgresServer) => found.find((one) => one.subpath === subpath);
  const used = previous && sourceOf(previous) === sourceOf(next) ? at(previous) : undefined;
  if (!versionedDirectory.test(next.directory))
    return at(next) ?? (used?.major === next.major ? undefined : used);

  const above = next.mount?.kind === 'volume' ? next.mount.subpath : undefined;
  const visible = found.filter(({ subpath }) => above === undefined || isWithin(subpath, above));
  return at(next) ?? used ?? visible.toSorted((a, b) => b.changedAt - a.changedAt)[0];
}

function judgeData({ next, previous, isAlone }: VersionFacts, data: PostgresData): VersionVerdict {
  const text = mismatchText(next, data.major);
  const refused = (hint: string, why = text) => ({ kind: 'refused', text: why, hint }) as const;

  if (data.major === next.major) {
    if (data.subpath === next.subpath) return { kind: 'compatible' };
    const why = `its image keeps its data in ${next.directory}, but the volume has it in /${data.subpath}`;
    return refused('keep the PGDATA and the mount that the data was created with', why);
  }
  if (data.major > next.major)
    return refused(
      `PostgreSQL cannot be downgraded. Use an image of version ${data.major}, or undo an upgrade with 'skep rollback NAME --data'`,
    );
  if (previous?.major !== data.major)
    return refused(
      `deploy it with an image of version ${data.major} first. Then change the image, and add --upgrade-postgres. ${ownUpgradeHint}`,
    );
  if (!isAlone)
    return refused(
      `--upgrade-postgres requires a single instance, and a volume that no other service writes to. ${ownUpgradeHint}`,
    );
  return { kind: 'upgradable', data, text };
}

/** The last value of `shared_preload_libraries` among a server's options. */
export const preloadedLibraries = (args: readonly string[]): string | undefined =>
  args.flatMap((word) => /^(?:--|-c ?)?shared[_-]preload[_-]libraries=(.*)$/s.exec(word)?.[1] ?? []).at(-1);

/** Whether clients can connect to an instance that has not passed a health check. */
export const isReachableWhileUnhealthy = ({
  healthcheck,
  checks,
  networkMode,
}: Pick<Defined, 'healthcheck' | 'checks' | 'networkMode'>): boolean =>
  networkMode === 'host' || (healthcheck?.test === undefined && checks.length === 0);
