/** Refuses a PostgreSQL image whose major version differs from its data's, unless the user asked for an upgrade. */

import { foundPostgresSchema, type PostgresData } from '../../api/volumes/postgres-answers.ts';
import { withDeadline } from '../../base/clock.ts';
import { messageOf, SkepError } from '../../base/core/errors.ts';
import type { DesiredLrp, DesiredLrpSpec } from '../../model/desired-lrp.ts';
import { imageToRun, isBuiltName, withoutDigest } from '../../model/image-name.ts';
import { type PostgresUpgrade, upgradeText } from '../../model/postgres-upgrade.ts';
import type { Volume } from '../../model/volume.ts';
import { volumeMounts, volumeText } from '../../model/volume-use.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { isUpgraded } from '../../store/core/version-gate.ts';
import { lrpsMounting, volumeOf, volumesIn } from '../../store/core/volumes.ts';
import { rebuildWarnings } from '../../wording/mirror/text.ts';
import type { ApiContext } from '../context.ts';
import { findImage, pullWaitMs, sharePull, stillPulling } from '../images/early-pull.ts';
import { askable, runningInstances } from '../images/images.ts';
import { askAboutBackups } from '../volumes/backup-asks.ts';
import {
  hasSameDataPaths,
  judgeVersion,
  mayHavePostgresData,
  ownUpgradeHint,
  type PostgresServer,
  postgresServer,
  preloadedLibraries,
} from './core/postgres-version.ts';
import { snapshotOutlook } from './undo-plan.ts';

type Service = DesiredLrpSpec & { readonly imageDigest?: string | undefined };

interface VersionChange {
  /** Undefined for a new service. */
  readonly before: Service | undefined;
  readonly next: Service;
  readonly upgradePostgres?: boolean | undefined;
  readonly imageUpgradesData?: boolean | undefined;
  /** The command that takes --upgrade-postgres. */
  readonly command: string;
}

export interface PlannedUpgrade {
  readonly volume: Volume;
  readonly postgres: PostgresUpgrade;
}

const askDeadlineMs = 20_000;

/** Throws if the new image cannot run on the data. Returns the upgrade if one is needed and allowed. */
export async function checkPostgresVersion(
  context: ApiContext,
  change: VersionChange,
  signal: AbortSignal,
): Promise<PlannedUpgrade | undefined> {
  const { before, next } = change;
  const { state } = context.replica;
  const isSame = before && imageToRun(before) === imageToRun(next) && hasSameDataPaths(before, next);
  if (isSame || change.imageUpgradesData || !mayHavePostgresData(next)) return undefined;

  const previous = before && (await findServer(context, before, signal)).server;
  const server = await findNewServer(context, next, previous, signal);
  if (server === undefined) return undefined;

  const volumes = volumesOf(state, next, server);
  for (const volume of volumes.length > 0 ? volumes : [undefined]) {
    const isRead = server.mount?.kind === 'volume' && volume?.driver === undefined;
    const found = isRead ? await findData(context, volume, [server, previous], signal) : undefined;
    const isAlone = volumes.length === 1 && volume !== undefined && isOnlyWriter(state, next, volume);
    const verdict = judgeVersion({ next: server, previous, found, isAlone });
    if (verdict.kind === 'refused') throw refusal(next, verdict.text, verdict.hint);
    if (verdict.kind === 'compatible' || volume === undefined || before === undefined) continue;

    const hint = `to upgrade the data with a dump and restore, which stops the database, run: ${change.command} --upgrade-postgres. ${ownUpgradeHint}`;
    if (change.upgradePostgres !== true) throw refusal(next, verdict.text, hint);
    const postgres = {
      from: { major: verdict.data.major, image: imageToRun(before), subpath: verdict.data.subpath },
      to: { major: server.major, image: imageToRun(next), subpath: server.subpath },
      memoryMb: next.memoryMb,
      libraries: preloadedLibraries(next.action.args),
    };
    return { volume, postgres };
  }
  return undefined;
}

const refusal = ({ guid }: Service, text: string, hint: string): SkepError =>
  new SkepError('InvalidStateTransition', `${guid} was not changed: ${text}`, {
    hint: hint.replace(' NAME ', ` ${guid} `),
  });

/** What a plan says about an update's data. An upgrade keeps the old data instead of a snapshot. */
export function updateDataOutlook(
  state: ClusterState,
  before: DesiredLrp,
  next: DesiredLrp,
  upgrade: PlannedUpgrade | undefined,
): ReturnType<typeof snapshotOutlook> {
  if (upgrade === undefined) return snapshotOutlook(state, before, next);

  const { volume, postgres } = upgrade;
  const text = `${next.guid} will be down while Skep upgrades volume ${volumeText(volume)} from ${upgradeText(postgres)} with a dump and restore. The old data is kept for 'skep rollback --data'`;
  return { warnings: [text, ...rebuildWarnings(volume, 'the upgrade')] };
}

/** Throws if the service's host does not respond and no other has the image, so a busy host cannot turn the check off. */
async function findServer(context: ApiContext, service: Service, signal: AbortSignal) {
  const name = imageToRun(service);
  const hosts = askable(context, context.replica.state);
  const held = await context.images.held(hosts, name, signal, askDeadlineMs);
  const known = [...held.values()].filter((one) => one !== undefined);
  const silent = hosts.filter((host) => !held.has(host));
  const { found } = known.length > 0 ? { found: known } : await findImage(context, name, silent, signal);

  const runner = runningInstances(context.replica.state, service).find(({ cellId }) =>
    silent.includes(cellId),
  );
  if (found === undefined && runner !== undefined)
    throw new SkepError(
      'Unavailable',
      `could not check the image of ${service.guid}, because ${runner.cellId} did not respond`,
      {
        hint: 'try again when the host is responding',
      },
    );

  const image = found?.find(({ postgres }) => postgres !== undefined)?.postgres;
  return { isKnown: found !== undefined, server: image && postgresServer(service, image) };
}

/** Pulls the image if no host has it and it replaces a PostgreSQL server. */
async function findNewServer(
  context: ApiContext,
  next: Service,
  previous: PostgresServer | undefined,
  signal: AbortSignal,
): Promise<PostgresServer | undefined> {
  const first = await findServer(context, next, signal);
  // A plan does not build images. The deployment checks again once they exist.
  if (first.isKnown || previous === undefined || isBuiltName(next.image)) return first.server;

  const image = imageToRun(next);
  const hosts = runningInstances(context.replica.state, next).map(({ cellId }) => cellId);
  const late = () => stillPulling(`${withoutDigest(image)}, to check its version of PostgreSQL`);
  const { failure = 'no host responded' } = await withDeadline(context.clock, pullWaitMs, signal, late, () =>
    sharePull(context, image, hosts),
  );

  const second = await findServer(context, next, signal);
  if (second.isKnown) return second.server;
  throw new SkepError('Unavailable', `cannot pull ${withoutDigest(image)} to check its version: ${failure}`, {
    hint: "check the image's name. For a private registry, run 'skep registry login'; for a local image, 'skep image push'",
  });
}

/** The existing volumes behind the server's mount, which are several if each instance has its own. */
function volumesOf(state: ClusterState, { domain }: Service, { mount }: PostgresServer): Volume[] {
  if (mount?.kind !== 'volume') return [];
  if (mount.each) return volumesIn(state, domain).filter(({ name }) => name.startsWith(`${mount.volume}.`));
  const volume = volumeOf(state, { domain, name: mount.volume });
  return volume === undefined ? [] : [volume];
}

const isOnlyWriter = (state: ClusterState, next: Service, volume: Volume): boolean =>
  next.instances <= 1 &&
  next.everyCell !== true &&
  lrpsMounting(state, [volume]).every(
    (lrp) =>
      lrp.guid === next.guid ||
      volumeMounts(lrp).every((mount) => mount.readOnly || mount.volume !== volume.name),
  );

/** Asks the volume's host. Hosts of the previous release cannot answer, so their data goes unchecked. */
async function findData(
  context: ApiContext,
  volume: Volume | undefined,
  servers: readonly (PostgresServer | undefined)[],
  signal: AbortSignal,
): Promise<PostgresData[] | undefined> {
  if (volume?.home === undefined || volume.isNew === true) return [];
  if (!isUpgraded(context.replica.state)) return undefined;

  const subpaths = servers.flatMap((server) => server?.subpath ?? []);
  return await findPostgresData(context, volume, subpaths, signal).catch((cause: unknown) => {
    const message = `could not check the PostgreSQL version of volume ${volumeText(volume)} on ${volume.home}: ${messageOf(cause)}`;
    throw new SkepError('Unavailable', message, { hint: 'try again when the host is responding', cause });
  });
}

export async function findPostgresData(
  context: ApiContext,
  volume: Volume,
  subpaths: string[],
  signal: AbortSignal,
): Promise<PostgresData[]> {
  const { id, data, domain, name, epoch, home } = volume;
  if (home === undefined) return [];

  const late = () => new SkepError('Timeout', `the host did not respond within ${askDeadlineMs / 1_000} s`);
  const ask = { action: 'findPostgres', volume: { id, data, domain, name, epoch }, subpaths } as const;
  const answer = await withDeadline(context.clock, askDeadlineMs, signal, late, (within) =>
    askAboutBackups({ context, signal: within }, home, ask, foundPostgresSchema),
  );
  return answer.directories;
}
