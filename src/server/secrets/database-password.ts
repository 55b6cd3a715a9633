/**
 * Database images read their password only on initialization. A new value reaches only the clients, and locks them out.
 */
import type { Revision } from '../../model/application-record.ts';
import type { DesiredLrp } from '../../model/desired-lrp.ts';
import { isWithin } from '../../model/host-mounts.ts';
import type { Secret } from '../../model/secret.ts';
import { type KnownUse, pathOf, secretText, usesOf } from '../../model/secret-use.ts';
import { volumesOf } from '../../model/volume-use.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { volumeOf } from '../../store/core/volumes.ts';

const databases = [
  { variables: ['POSTGRES_PASSWORD'], directory: '/var/lib/postgresql' },
  {
    variables: ['MYSQL_PASSWORD', 'MYSQL_ROOT_PASSWORD', 'MARIADB_PASSWORD', 'MARIADB_ROOT_PASSWORD'],
    directory: '/var/lib/mysql',
  },
  { variables: ['MONGO_INITDB_ROOT_PASSWORD'], directory: '/data/db' },
];

type Defined = Pick<DesiredLrp, 'env' | 'secrets' | 'files'>;

const valueOf = ({ env }: Defined, variable: string) => env.find(({ name }) => name === variable)?.value;

/** The secrets and files from which the password comes. */
function usesFor(lrp: Defined, variable: string): KnownUse[] {
  const [value = '', file] = [valueOf(lrp, variable), valueOf(lrp, `${variable}_FILE`)];
  return usesOf(lrp).filter((use) => {
    if (use.sidecar !== undefined) return false;
    if (use.ref !== undefined) return value.includes(`\${${use.ref}}`);
    return use.env === undefined ? file !== undefined && isWithin(file, pathOf(use)) : use.env === variable;
  });
}

/** Returns '' if no password is set. */
const passwordOf = (lrp: Defined, variable: string): string =>
  [
    valueOf(lrp, variable) ?? '',
    ...usesFor(lrp, variable).map((use) => `${secretText(use)} ${use.version}`),
  ].join('');

/** Whether the service has data in the database's directory. Clients use the same variables but have none. */
function hasData(state: ClusterState, lrp: DesiredLrp, directory: string): boolean {
  const data = (directory === '/var/lib/postgresql' && valueOf(lrp, 'PGDATA')) || directory;
  const mounts = (lrp.mounts ?? []).filter(({ path }) => isWithin(path, data) || isWithin(data, path));
  if (mounts.some(({ kind }) => kind === 'host')) return true;
  return volumesOf({ ...lrp, mounts, sidecars: [] }, { index: 0, cellId: lrp.cells?.[0] ?? undefined }).some(
    (use) => {
      const volume = volumeOf(state, use);
      return volume !== undefined && volume.isNew !== true;
    },
  );
}

function warningsOf(
  state: ClusterState,
  lrp: DesiredLrp,
  isChanged: (variable: string) => boolean,
): string[] {
  return databases.flatMap(({ variables, directory }) => {
    const changed = variables.filter(isChanged);
    if (changed.length === 0 || !hasData(state, lrp, directory)) return [];
    return `the database in ${lrp.guid} keeps its old password, because it only reads ${changed.join(' and ')} when its volume is empty. Clients cannot log in with the new password until you also change it in the database (docs/guides/secrets.md, Change a database password)`;
  });
}

/** Returns the database password warnings for an update's plan. */
export function passwordWarnings(state: ClusterState, before: Defined, next: DesiredLrp): string[] {
  return warningsOf(state, next, (variable) => {
    const [old, fresh] = [passwordOf(before, variable), passwordOf(next, variable)];
    return old !== '' && fresh !== '' && old !== fresh;
  });
}

/** For the `skep up` plan. After `skep down`, compares with the last revision, whose data remains. */
export function applyPasswordWarnings(
  state: ClusterState,
  current: Revision | undefined,
  services: readonly { readonly before?: DesiredLrp | undefined; readonly next?: DesiredLrp }[],
): string[] {
  return services.flatMap(({ before, next }) => {
    const last = before ?? current?.services.find(({ lrp }) => lrp.guid === next?.guid)?.lrp;
    return last && next ? passwordWarnings(state, last, next) : [];
  });
}

/** Returns the warning that a new version of the secret would cause for this LRP, if any. */
export function passwordWarning(state: ClusterState, lrp: DesiredLrp, secret: Secret): string | undefined {
  const isUsed = (variable: string) =>
    usesFor(lrp, variable).some((use) => secretText(use) === secretText(secret));
  return warningsOf(state, lrp, isUsed)[0];
}
