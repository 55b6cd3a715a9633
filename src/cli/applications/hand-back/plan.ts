/** Works out what a hand-back would do, and describes it. */

import type { VolumeView } from '../../../api/volumes/volume-routes.ts';
import { mountsOf, refusal, sourcesOf } from '../../../compose/hand-back/sources.ts';
import type { Migration } from '../../../model/migration.ts';
import { sizeText } from '../../../wording/volumes/volume-text.ts';
import type { Cli } from '../../session/cli.ts';
import type { OriginalHost } from './original-host.ts';

export interface DataPlan {
  /** All of the application's volumes. */
  readonly volumes: readonly VolumeView[];
  /** The names of those that must be copied back. */
  readonly copied: readonly string[];
  readonly changes: readonly string[];
  /** The original containers that Compose has to recreate, once their volumes are unblocked. */
  readonly blocked: readonly string[];
}

export const listVolumes = async (cli: Cli, domain: string): Promise<VolumeView[]> =>
  (await cli.client.call('listVolumes', { query: { domain } }, cli)).rows;

/** Throws if the data cannot be handed back. */
export async function planData(cli: Cli, host: OriginalHost, migration: Migration): Promise<DataPlan> {
  const volumes = await listVolumes(cli, migration.name);
  // Until the first deployment, a volume holds at most an early copy of the original data.
  const mounts = migration.deployed ? mountsOf(migration) : [];
  const isMigrated = ({ name }: VolumeView): boolean => mounts.some(({ volume }) => volume === name);
  const written = migration.deployed
    ? volumes.filter(({ isNew, driver, owner }) => !isNew && !driver && owner !== 'compose')
    : [];

  const {
    copied = [],
    changes = [],
    blocked = [],
  } = await host.run(migration, {
    action: 'inspect',
    volumes: written.filter(isMigrated).map(({ name, data, bytes }) => ({ name, data, bytes })),
  });
  for (const volume of written) if (copied.includes(volume.name)) await requireExportSpace(cli, volume);

  const removed = mounts
    .filter(({ volume }) => !volumes.some(({ name }) => name === volume))
    .map(({ volume, source }) => `volume ${volume} no longer exists, so ${source} will not be updated`);
  const added = written
    .filter((volume) => !isMigrated(volume) && volume.users.some(({ readOnly }) => !readOnly))
    .map(({ text }) => `no original container writes to volume ${text}, so its data will stay in Skep`);
  return { volumes, copied, blocked, changes: [...new Set([...changes, ...removed, ...added])] };
}

/** Without snapshots, an export first makes a full copy on the volume's host. */
async function requireExportSpace(cli: Cli, { text, home, bytes = 0, freeBytes = Infinity }: VolumeView) {
  if (home === undefined || bytes < freeBytes) return;
  const { presence } = await cli.client.call('getCell', { params: { id: home } }, cli);
  if (presence.volumeDisk?.canSnapshot) return;
  throw refusal(
    `exporting volume ${text} needs ${sizeText(bytes)} on ${home}, but only ${sizeText(freeBytes)} is free`,
    'free up space, then try again',
  );
}

export function describePlan(migration: Migration, { volumes, copied, changes }: DataPlan) {
  const { name, host, containers } = migration;
  const copies = sourcesOf(migration, copied).map(({ volume, source }) => {
    const { home, bytes } = volumes.find((one) => one.name === volume) ?? {};
    return { volume, from: home, to: source, bytes };
  });
  const unchanged = mountsOf(migration).flatMap(({ volume, source }) =>
    copied.includes(volume) ? [] : source,
  );
  const starts = containers
    .filter(({ shouldRun }) => shouldRun)
    .map((one) => ({ name: one.name, restart: one.restart }));
  return { name, host, copies, unchanged: [...new Set(unchanged)], starts, changes };
}

export const planLines = ({
  name,
  host,
  copies,
  unchanged,
  starts,
  changes,
}: ReturnType<typeof describePlan>): string[] => [
  `Hand ${name} back to Docker Compose on ${host}:`,
  `  stop   ${name}, with its routes, Git deployments, schedules and failover`,
  ...copies.map(
    ({ volume, from, to, bytes }) =>
      `  copy   volume ${volume}${bytes ? ` (${sizeText(bytes)})` : ''} from ${from} to ${to}`,
  ),
  ...unchanged.map((source) => `  keep   ${source}`),
  ...starts.map((one) => `  start  ${one.name} (restart: ${one.restart})`),
  ...(copies.length > 0
    ? [`${name} will be down while its data is copied. The data that is replaced will be kept.`]
    : []),
  ...changes.map((change) => `Warning: ${change}`),
];
