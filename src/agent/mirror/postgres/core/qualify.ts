/** Decides whether a running server can be mirrored. It allows only what is known to replicate completely. */

import { someOf } from '../../../../base/core/text.ts';
import { isWithin } from '../../../../model/host-mounts.ts';
import type { VolumeMount } from '../../../../model/volume-use.ts';
import { configFiles, databasesMax, type PostgresFacts, type ServerVersion } from './queries.ts';

export const supportedMajors = { from: 13, to: 19 } as const;

/** PostgreSQL's own modules, and others that keep all of their data in relations with standard log records. */
const supportedExtensions = new Set(
  `adminpack amcheck autoinc bloom btree_gin btree_gist citext cube dblink dict_int dict_xsyn earthdistance file_fdw
  fuzzystrmatch hstore insert_username intagg intarray isn lo ltree moddatetime pageinspect pg_buffercache
  pg_freespacemap pg_logicalinspect pg_prewarm pg_stash_advice pg_stat_statements pg_surgery pg_trgm pg_visibility
  pg_walinspect pgcrypto pgrowlocks pgstattuple plperl plpgsql pltcl postgres_fdw refint seg sslinfo tablefunc tcn
  tsm_system_rows tsm_system_time unaccent uuid-ossp xml2 vector postgis postgis_raster postgis_sfcgal
  postgis_tiger_geocoder postgis_topology address_standardizer`.split(/\s+/),
);

export const serverFiles: ReadonlySet<string> = new Set([
  ...configFiles,
  ...`PG_VERSION backup_label.old base current_logfiles global log pg_commit_ts pg_dynshmem pg_logical pg_multixact
  pg_notify pg_replslot pg_serial pg_snapshots pg_stat pg_stat_tmp pg_subtrans pg_tblspc pg_twophase pg_wal pg_xact
  postmaster.opts postmaster.pid`.split(/\s+/),
]);

export const isServerFile = (name: string): boolean => serverFiles.has(name);

/** A data directory, as the host sees it. */
export interface DataDirectory {
  readonly uid: number;
  readonly gid: number;
  readonly containsLog: boolean;
  /** Some of the volume's files that are not part of the database. */
  readonly otherFiles: string[];
}

export function whyUnsupportedVersion({ major, isSuperuser, isReplica }: ServerVersion): string | undefined {
  const { from, to } = supportedMajors;
  if (major < from || major > to)
    return `it runs PostgreSQL ${major}, and mirrors require version ${from} to ${to}`;
  if (!isSuperuser) return 'the role named in POSTGRES_USER is not a superuser';
  return isReplica ? 'it is a replica of another server' : undefined;
}

export function whyUnsafeSettings([name]: readonly string[]): string | undefined {
  if (name === undefined) return undefined;
  if (name === 'synchronous_commit')
    return `${name} must be "on" for the server and for every role and database`;
  return name === 'fsync' ? 'fsync is off' : `it has its own ${name} setting`;
}

export const untrustedSocketText =
  'pg_hba.conf must use "trust" for all "local" connections, including replication';

export function whyUnsupportedServer(facts: PostgresFacts): string | undefined {
  const { unsupportedSettings: settings } = facts;
  if (settings.length > 0) return `these settings must have their default values: ${settings.join(', ')}`;
  if (!facts.trustsSocket) return untrustedSocketText;
  if (facts.hasReplication) return 'it has its own replicas, replication slots or subscriptions';
  if (facts.hasTablespaces) return 'it has additional tablespaces';
  if (facts.hexNames.length > databasesMax) return `it has more than ${databasesMax} databases`;

  const unknown = facts.extensions.filter((name) => !supportedExtensions.has(name));
  return unknown.length > 0
    ? `it uses extensions that are not known to replicate: ${someOf(unknown, 5)}`
    : undefined;
}

/** The data directory's path within the volume. Undefined if it is outside the mount. */
export function subpathOf(directory: string, { path, subpath = '' }: Pick<VolumeMount, 'path' | 'subpath'>) {
  const target = path.replace(/\/+$/, '');
  const parts = `${subpath}/${directory.slice(target.length)}`.split('/').filter(Boolean);
  return isWithin(directory, target) && !parts.includes('..') ? parts.join('/') : undefined;
}

/** The files that the server needs in order to start, apart from those that a follower copies. */
export const uncopiedConfigFiles = ({ neededFiles, directory }: PostgresFacts): string[] =>
  neededFiles
    .map((path) => (path.startsWith('/') ? path : `${directory}/${path}`))
    .filter((path) => !configFiles.some((name) => path === `${directory}/${name}`));
