/** Which volumes get a mirror, and what prevents one. */

import type { PrimaryStatus } from '../../../api/mirror/protocol.ts';
import { SkepError } from '../../../base/core/errors.ts';
import { slugOf } from '../../../model/application-names.ts';
import type { DesiredLrp, DesiredLrpSpec } from '../../../model/desired-lrp.ts';
import { isWithin } from '../../../model/host-mounts.ts';
import type { Volume } from '../../../model/volume.ts';
import { allowsMirror, type FailoverSetting, isLossless } from '../../../model/volume-failover.ts';
import {
  isServerCommand,
  isSocketDirectory,
  outdatedFollower,
  wrongCommandText,
} from '../../../model/volume-mirror.ts';
import {
  type VolumeId,
  type VolumeMount,
  volumeMounts,
  volumeText,
  type WithMounts,
} from '../../../model/volume-use.ts';
import { allowsFallback } from '../../../rules/mirror-fallback.ts';
import type { ClusterState } from '../../../store/core/state.ts';
import { isUpgraded } from '../../../store/core/version-gate.ts';
import { lrpsMounting } from '../../../store/core/volumes.ts';
import { fallbackText, noNetworkingText, otherDataText } from '../../../wording/mirror/text.ts';
import { askCell } from '../../ask-cell.ts';
import type { ApiContext, Call } from '../../context.ts';
import type { Workload } from '../../mounts/fencing.ts';
import { hasSet } from '../../volumes/targets.ts';
import { type ProtectedVolume, whyOneInstant } from './other-data.ts';

const inspectionTimeoutMs = 20_000;

export type DatabaseUser = Workload & Pick<DesiredLrpSpec, 'instances' | 'placement' | 'action' | 'env'>;

export const copiesHint = (volume: VolumeId): string =>
  `fix the cause, or use periodic copies instead: set "failover: {maxLoss: 15m, mirror: false}" in x-skep, or run 'skep volume failover ${volumeText(volume)} 15m --no-mirror'`;

const noDatabaseText = 'it does not contain a PostgreSQL database, which "failover: lossless" requires';

export const whyAbsent = ({ reason }: PrimaryStatus): string => reason ?? noDatabaseText;

export const mirrorCostText =
  'PostgreSQL gets a synchronous mirror on another host, so a failover loses no confirmed commit. Each commit waits for one more network round trip and disk flush. The database may restart once.';

export const mirrorWarning =
  'a mirrored database blocks its clients while it can reach neither its mirror nor a quorum of servers. After a failover, files in other volumes, such as uploads, may be older than the database';

const mountsOf = (work: WithMounts, { name }: VolumeId): VolumeMount[] =>
  volumeMounts(work).filter(({ volume, each }) => volume === name || (each && name.startsWith(`${volume}.`)));

const writes = (work: WithMounts, id: VolumeId): boolean =>
  mountsOf(work, id).some(({ readOnly }) => !readOnly);

export const databaseService = (state: ClusterState, volume: Volume): DesiredLrp | undefined =>
  lrpsMounting(state, [volume]).find((lrp) => writes(lrp, volume));

/** Options that the running server would be rejected for. Finding them in the command stops an update in time. */
const unsupportedOption =
  /^(--|-c ?)?((fsync|full.page.writes|synchronous.commit)=(off|false|no|0|local|remote_write)|archive.mode=(on|always)|wal.level=minimal|synchronous.standby.names=.+|unix.socket.directories=(?!.*\/run\/postgresql).*)$/;

/** Why the definitions of the services that mount a volume rule out a mirror, if they do. */
export function whyNoMirror(id: VolumeId, users: readonly DatabaseUser[]): string | undefined {
  const [service, ...others] = users.filter((one) => writes(one, id));
  if (service === undefined) return undefined;

  const { guid, instances, sidecars = [], mounts = [], placement } = service;
  const [command = 'postgres'] = service.action.args;
  const option = service.action.args.find((word) => unsupportedOption.test(word));
  if (others.length > 0) return `both ${guid} and ${others[0]?.guid} mount it with write access`;
  if (sidecars.some((sidecar) => writes(sidecar, id)))
    return `a sidecar of ${guid} mounts it with write access`;
  if (!isServerCommand(command) && !command.startsWith('-')) return wrongCommandText;
  if (option !== undefined) return `its command sets ${option.split('=')[0]} to an unsupported value`;
  if (instances > 1) return `${guid} has more than one instance`;
  if (placement.runtime !== undefined) return `${guid} uses a custom container runtime`;
  if (mounts.some(({ path }) => isSocketDirectory(path)))
    return `${guid} has a mount at its socket directory`;

  const [second] = users.flatMap((one) =>
    volumeMounts(one).filter((mount) => !mountsOf(one, id).includes(mount)),
  );
  if (second === undefined) return undefined;

  // A read-only directory of the project is uploaded instead of becoming a volume.
  const isOptional = second.volume.endsWith('.folder') && !second.readOnly && !isDatabasePath(second.path);
  const fix = isOptional ? `. If nothing writes to ${second.path}, add :ro to that mount` : '';
  return anonymousVolumeText(service) ?? `it is mounted together with volume ${second.volume}${fix}`;
}

const isDatabasePath = (path: string): boolean => /^\/var\/lib\/postgresql(\/|$)|pgdata/.test(path);

/** What definitely rules out a mirror. A server that is stopped or does not respond rules out nothing. */
export const whyDisqualified = (
  id: VolumeId,
  users: readonly DatabaseUser[],
  { state, reason }: PrimaryStatus,
): string | undefined => whyNoMirror(id, users) ?? (state === 'unsupported' ? reason : undefined);

export const isQualified = ({ state }: PrimaryStatus): boolean =>
  state === 'running' || state === 'unprepared';

/** The previous release cannot read `mirror: true`, and mirrors every database that it can. */
export function withSupportedMirror<T extends FailoverSetting | false | undefined>(
  state: ClusterState,
  setting: T,
) {
  return setting && setting.mirror && !isUpgraded(state) ? { maxLossMs: setting.maxLossMs } : setting;
}

/** An image's `VOLUME` becomes a second volume that the user never declared, unless something is mounted there. */
function anonymousVolumeText(service: DatabaseUser): string | undefined {
  const mounts = volumeMounts(service);
  const anonymous = mounts.find(
    ({ volume, path, each }) =>
      each && isWithin(path, '/var/lib/postgresql') && volume.endsWith(slugOf(path)),
  );
  const [named, ...others] = mounts.filter((one) => one !== anonymous);
  if (anonymous === undefined || named === undefined || others.length > 0) return undefined;

  // A tmpfs is safe only if the database is known to be elsewhere.
  const directory = service.env.findLast(({ name }) => name === 'PGDATA')?.value ?? '';
  const isInside = isWithin(directory, anonymous.path) && isWithin(anonymous.path, named.path);
  const fix =
    isWithin(directory, named.path) && !isInside
      ? `PGDATA is in volume ${named.volume}, so add "tmpfs: [${anonymous.path}]" to the service`
      : `The database may be stored there instead of in volume ${named.volume}. For a new database, mount ${named.volume} at ${anonymous.path}. A new major version needs a dump and restore`;
  return `its image declares VOLUME ${anonymous.path}, which adds a second volume. ${fix}`;
}

export type DatabasePlan =
  | { readonly kind: 'mirror'; readonly status: PrimaryStatus }
  | { readonly kind: 'copies'; readonly reason: string };

/**
 * How a failover setting would protect the database in a volume, if it has one. Throws if only a mirror would do.
 * @param volume undefined to judge by the definitions alone
 */
export async function planDatabase(
  context: ApiContext,
  { signal }: Call,
  wanted: {
    readonly id: VolumeId;
    readonly setting: FailoverSetting;
    readonly users: readonly DatabaseUser[];
    /** The application's other protected volumes. */
    readonly others: readonly ProtectedVolume[];
  },
  volume: Volume | undefined,
): Promise<DatabasePlan | undefined> {
  const { id, setting, users, others } = wanted;
  if (setting.mirror === false) return undefined;

  // A new volume has no server to inspect yet, so the leader checks it once it runs.
  const isLikely = users.flatMap((one) => mountsOf(one, id)).some(({ path }) => isDatabasePath(path));
  const guess: PrimaryStatus = { state: isLikely ? 'stopped' : 'absent' };
  const status = (volume && (await inspectDatabase(context, volume, signal))) ?? guess;
  if (status.state === 'absent' && !isLossless(setting)) return undefined;

  const reason = status.state === 'absent' ? whyAbsent(status) : whyDisqualified(id, users, status);
  const earlier = isQualified(status) ? undefined : volume?.fallback?.reason;
  const lasting =
    reason ??
    (await whyOneInstant(context, id, setting, volume?.mirror ? [] : others, signal)) ??
    (earlier?.startsWith(otherDataText) ? undefined : earlier);
  if (lasting !== undefined && allowsFallback(setting)) return { kind: 'copies', reason: lasting };

  const obstacle = reason ?? (status.state === 'unresponsive' ? status.reason : undefined);
  if (obstacle !== undefined) throw mirrorRefusal(id, obstacle);
  return { kind: 'mirror', status };
}

export const mirrorRefusal = (id: VolumeId, reason: string): SkepError =>
  new SkepError('InvalidRequest', `volume ${volumeText(id)} cannot be mirrored: ${reason}`, {
    hint: refusalHint(id, reason),
  });

function refusalHint(id: VolumeId, reason: string): string {
  if (reason === noDatabaseText)
    return 'if PostgreSQL is starting for the first time, try again once it is ready. For other data, use a loss limit such as 15m';
  if (reason === noNetworkingText)
    return 'all failover requires service networking. To check the host, log in to it and run: skep doctor';
  return copiesHint(id);
}

/** Asks the volume's host about its database. Undefined if the volume has no reachable data. */
export async function inspectDatabase(
  context: ApiContext,
  { id: volumeId, home, isNew }: Volume,
  signal: AbortSignal,
): Promise<PrimaryStatus | undefined> {
  if (home === undefined || isNew === true || !context.replica.state.cells.has(home)) return undefined;
  return await askCell(
    context,
    home,
    'primaryStatus',
    { volumeId, isFresh: true },
    signal,
    inspectionTimeoutMs,
  ).catch((cause: unknown) => {
    if (!(cause instanceof SkepError) || cause.code !== 'Timeout') throw cause;
    throw new SkepError('Timeout', `cannot inspect the database on ${home}: ${cause.message}`, {
      cause,
      hint: `check the host's load with 'skep host show ${home}', then try again`,
    });
  });
}

export const notMirroredIn = ({ hasUnloggedTables, otherFiles = [] }: PrimaryStatus): string[] => [
  ...(hasUnloggedTables ? ['unlogged tables'] : []),
  ...otherFiles,
];

export function mirrorWarnings(id: VolumeId, status: PrimaryStatus, setting: FailoverSetting): string[] {
  const [name, gaps] = [volumeText(id), notMirroredIn(status)];
  const unchecked = `Skep checks whether volume ${name} can be mirrored once PostgreSQL is running${isLossless(setting) ? '' : ', and uses periodic copies if it cannot. Those pause its container for each sync, and fence it on a host that is cut off'}. For the result: skep volume show ${name}`;
  return [
    ...(status.state === 'stopped' ? [unchecked] : []),
    ...(gaps.length > 0 ? [`the mirror of volume ${name} does not protect: ${gaps.join(', ')}`] : []),
    mirrorWarning,
  ];
}

export const replicasWarning =
  'a failover to a periodic copy takes PostgreSQL back in time. If you run your own replicas, rebuild them afterwards. If you archive WAL, start a new archive and base backup, because PostgreSQL reuses the names of the lost WAL files';

export const fallbackWarning = (id: VolumeId, reason: string): string =>
  `volume ${volumeText(id)} ${fallbackText(reason)}`;

/** While the primary's data is unreachable, the mirror may be all that is left. */
export function refuseDroppingMirror(
  state: ClusterState,
  volume: Volume,
  setting: FailoverSetting | false,
): void {
  const { home, data, mirror, fallback } = volume;
  const follower = outdatedFollower(mirror) ?? fallback?.retired;
  if (allowsMirror(setting || undefined) || home === undefined || follower === undefined) return;
  if (mirror?.isInDoubt !== true && hasSet(state, { cellId: home, id: data })) return;

  const name = volumeText(volume);
  throw new SkepError(
    'InvalidStateTransition',
    `the mirror of volume ${name} may be its only current copy, so it cannot be disabled now`,
    {
      hint: `for details: skep volume show ${name}`,
    },
  );
}
