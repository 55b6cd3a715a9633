/** Decides how a container may write to a volume that can have a mirror: as its primary, or only after a reset. */
import { posix } from 'node:path';
import type { AssignedVolume } from '../../api/volumes/volume-protocol.ts';
import { messageOf } from '../../base/core/errors.ts';
import { isWithin } from '../../model/host-mounts.ts';
import { isSocketDirectory } from '../../model/volume-mirror.ts';
import { volumeMounts } from '../../model/volume-use.ts';
import type { Container, ContainerIdentity, ContainerSpec } from '../core/container.ts';
import { MountWait } from '../volumes/mount-wait.ts';
import { onDisk } from '../volumes/open.ts';
import type { CellMirrors } from './cell-mirrors.ts';
import type { MirrorHost } from './ports.ts';
import { asPrimary, declaredDataDirectory, serverArgs, userConfigFile } from './postgres/core/command.ts';
import { requestMirrorChange } from './primary.ts';

/** Returns the container with Skep's settings if it is a PostgreSQL server. Throws `MountWait` without a quorum. */
export async function admitWriter(
  mirrors: CellMirrors | undefined,
  spec: ContainerSpec,
  signal: AbortSignal,
): Promise<ContainerSpec> {
  if (mirrors === undefined) return spec;

  const [record, ...others] = writtenRecords(mirrors, spec.identity);
  const server = record && others.length === 0 ? await serverOn(mirrors, record, spec) : undefined;
  if (record !== undefined && server !== undefined) await requireDatabase(mirrors.host, record);

  try {
    if (record === undefined || server === undefined) {
      await resetMirrors(mirrors, spec.identity);
      return spec;
    }

    const primary = mirrors.primaryOf(record.data, record.epoch);
    const sources = await primary.prepareStart(record, server.configFile, signal);
    return {
      ...asPrimary(spec, server.args, sources),
      identity: { ...spec.identity, mirrored: record.volumeId },
    };
  } catch (error) {
    throw new MountWait(`could not confirm the state of the volume's mirror: ${messageOf(error)}`);
  }
}

/** Runs `skep cp` into a container. Files that it puts in a volume would be missing from the mirror. */
export async function copyIntoWriter(
  mirrors: CellMirrors | undefined,
  { identity }: Container,
  destination: string,
  copy: () => Promise<void>,
): Promise<void> {
  const lrp = mirrors?.host.assigned().lrps.get(identity.instanceGuid)?.desired;
  const target = posix.resolve('/', destination);
  const isInVolume = volumeMounts(lrp ?? {}).some(({ path }) => isWithin(target, posix.resolve(path)));
  if (mirrors === undefined || !isInVolume) return await copy();

  // The second reset discards a clone that began during the copy.
  await resetMirrors(mirrors, identity);
  await copy();
  await resetMirrors(mirrors, identity);
}

const writtenRecords = (mirrors: CellMirrors, { volumes = [] }: ContainerIdentity): AssignedVolume[] => [
  ...new Set(
    volumes.flatMap(({ volumeId, isReadOnly }) => (isReadOnly ? [] : (mirrors.recordOf(volumeId) ?? []))),
  ),
];

async function resetMirrors(mirrors: CellMirrors, identity: ContainerIdentity): Promise<void> {
  for (const record of writtenRecords(mirrors, identity))
    if (record.mirror?.followers.length) await requestMirrorChange(mirrors.host, record, { kind: 'reset' });
}

/** The image would create an empty database. Waiting instead lets the mirror take over. */
async function requireDatabase(
  { ports, volumes }: MirrorHost,
  { data, mirror }: AssignedVolume,
): Promise<void> {
  if (mirror?.pairedWith === undefined || mirror.database === undefined) return;

  const { subpath } = mirror.database;
  if (await onDisk(() => ports.databaseFiles.describe(volumes.folders.pathOf(data), subpath))) return;
  throw new MountWait(
    "PostgreSQL's data directory is missing or empty, so Skep will fail over to its mirror",
  );
}

async function serverOn({ host }: CellMirrors, record: AssignedVolume, spec: ContainerSpec) {
  const { identity, mounts = [] } = spec;
  const isEligible =
    record.failover?.allowsMirror && identity.kind === 'lrp' && identity.sidecar === undefined;
  if (!isEligible || !host.network.canFence() || mounts.some(({ target }) => isSocketDirectory(target)))
    return undefined;

  // A second server on the same volume must not replace the first one's socket.
  const others = await host.volumes.mounting(record.volumeId, host.signal);
  if (others.some((other) => other.identity.mirrored !== undefined)) return undefined;

  const image = await host.ports.imageDefaults(spec.image, host.signal);
  const args = serverArgs(spec, image);
  const directory = declaredDataDirectory(spec, image) ?? record.mirror?.database?.directory;
  const configFile = args && userConfigFile(args, directory);
  return args && configFile ? { args, configFile } : undefined;
}
