/** Decides what `skep host storage` does on a host, or why it refuses. */
import { invalidState } from '../../base/core/errors.ts';
import { formatBytes, shellWord, someOf } from '../../base/core/text.ts';
import { loopFileCost, type PoolRecord, type PoolRequest } from '../../model/storage-pool.ts';

const gibibyte = 2 ** 30;
const minFreeShare = 0.2;

export interface DeviceFacts {
  readonly bytes: number;
  /** The file systems, partition tables and RAID headers on it. */
  readonly signatures: readonly { readonly type: string; readonly uuid: string | null }[];
  /** It is mounted, partitioned, read-only or claimed by another driver. */
  readonly isBusy: boolean;
}

/** A running container that mounts data that has to move. */
export interface VolumeUser {
  readonly name: string;
  readonly role: 'service' | 'task' | 'primary' | 'mirror' | 'unmanaged';
  readonly volume: string;
}

export interface PoolFacts {
  readonly host: string;
  readonly file: string;
  readonly record: PoolRecord | undefined;
  /** The file system that holds the loop file. */
  readonly disk: { readonly type: string; readonly freeBytes: number; readonly totalBytes: number };
  /** The loop file's size and the space reserved for it, or 0. */
  readonly fileBytes: number;
  readonly reservedBytes: number;
  readonly usedBytes: number;
  /** The restore points outside the pool, which are deleted to make room for it. */
  readonly pointBytes: number;
  /** Undefined unless the requested path is a block device. */
  readonly device: DeviceFacts | undefined;
  readonly hasXfsTools: boolean;
  /** The volumes that are not in the pool yet, and their size with all copies. */
  readonly volumes: readonly string[];
  readonly volumeBytes: number;
  /** The adopted Docker volumes among them. */
  readonly dockerVolumes: readonly string[];
  readonly users: readonly VolumeUser[];
}

/** Returns the steps to show to the user. Throws if the request is unsafe. */
export function planPool(facts: PoolFacts, request: PoolRequest): string[] {
  const { record, volumes, volumeBytes, dockerVolumes, users } = facts;
  const storage = 'device' in request ? planDevice(facts, request.device) : planFile(facts, request.bytes);

  const bytes = 'device' in request ? (facts.device?.bytes ?? 0) : request.bytes;
  const needed = Math.max(gibibyte, volumeBytes && (facts.usedBytes + volumeBytes) / (1 - minFreeShare));
  if (bytes < needed)
    throw invalidState(
      `a pool of ${formatBytes(bytes)} is too small`,
      `use at least ${Math.ceil(needed / gibibyte)}G, so that the volumes fit with 20% to spare`,
    );
  requireStoppable(users);

  const services = [...new Set(users.filter(({ role }) => role === 'service').map(({ name }) => name))];
  const mirrors = users.filter(({ role }) => role === 'mirror').map(({ volume }) => volume);
  const steps = [
    !facts.hasXfsTools && 'install xfsprogs',
    facts.pointBytes > 0 && `delete the restore points on this host (${formatBytes(facts.pointBytes)})`,
    storage,
    volumes.length > 0 && `copy ${someOf(volumes, 10)} into the pool (${formatBytes(volumeBytes)})`,
    services.length > 0 && `stop ${someOf(services, 10)} while the last changes are copied and verified`,
    mirrors.length > 0 && `restart the mirror of ${someOf(mirrors, 10)}, which briefly delays commits`,
    (volumes.length > 0 || !record?.isActive) && 'restart the agent',
    dockerVolumes.length > 0 &&
      `move ${someOf(dockerVolumes, 10)} out of Docker's storage. After that, only Skep can mount the data, and 'skep volume rm' deletes it`,
    volumes.length > 0 && 'keep the original data until you delete it',
  ];
  return steps.filter((step) => step !== false);
}

function planFile(facts: PoolFacts, bytes: number): string {
  const { host, file, record, disk, fileBytes, reservedBytes, pointBytes } = facts;
  if (record?.isActive && record.device !== undefined)
    throw invalidState(
      `the pool of ${host} is on a device`,
      `enlarge the device, then run: skep host storage ${host} --device ${shellWord(record.device)}`,
    );
  if (record?.isActive && bytes < fileBytes)
    throw invalidState(
      `the pool has ${formatBytes(fileBytes)}, and XFS cannot shrink`,
      'specify a larger size',
    );
  if (disk.type !== 'ext4')
    throw invalidState(
      `a loop file requires ext4, but ${file} would be on ${disk.type}`,
      'use a spare disk with --device',
    );

  const maxBytes = reservedBytes + pointBytes + disk.freeBytes - minFreeShare * disk.totalBytes;
  if (bytes > Math.max(maxBytes, reservedBytes))
    throw invalidState(
      `a pool of ${formatBytes(bytes)} would leave less than 20% of the disk free`,
      maxBytes >= fileBytes + gibibyte
        ? `use at most ${Math.floor(maxBytes / gibibyte)}G, or free up disk space`
        : 'free up disk space, or enlarge the disk',
    );

  if (!record?.isActive) return `create an XFS pool of ${formatBytes(bytes)} in ${file}, ${loopFileCost}`;
  return bytes === fileBytes
    ? `keep the pool at ${formatBytes(bytes)}`
    : `grow the pool from ${formatBytes(fileBytes)} to ${formatBytes(bytes)} while it is in use`;
}

function planDevice({ host, record, device }: PoolFacts, path: string): string {
  if (record?.isActive && record.file !== undefined)
    throw invalidState(`${host} already has a pool in ${record.file}`, 'use --size to grow it');
  if (device === undefined)
    throw invalidState(`${path} is not a block device`, `list the disks of ${host} with lsblk`);

  const { signatures, isBusy, bytes } = device;
  const isPool = signatures.length === 1 && signatures[0]?.uuid === record?.uuid;
  if (record?.isActive) {
    if (isPool) return `grow the pool to fill ${path} (${formatBytes(bytes)}) while it is in use`;
    throw invalidState(
      `${host} already has a pool on another device`,
      `to find it, run on ${host}: findfs UUID=${record.uuid}`,
    );
  }
  if (isPool) return `continue with the unfinished pool on ${path}`;

  if (isBusy)
    throw invalidState(`${path} is in use, partitioned or read-only`, 'choose an unused disk or partition');
  if (signatures.length > 0)
    throw invalidState(
      `${path} is not empty: it has a signature of type ${signatures[0]?.type}`,
      'choose an empty device. If you no longer need its data, erase it with wipefs first',
    );
  return `format ${path} (${formatBytes(bytes)}) as an XFS pool`;
}

export function requireStoppable(users: readonly VolumeUser[]): void {
  for (const { name, role, volume } of users) {
    if (role === 'unmanaged')
      throw invalidState(
        `container ${name} uses volume ${volume}, but Skep does not manage it`,
        'stop that container first',
      );
    if (role === 'task')
      throw invalidState(`task ${name} is using volume ${volume}`, 'try again when it has finished');
    if (role === 'primary')
      throw invalidState(
        `${name} is a mirrored database, and would fail over while its volume is copied`,
        `stop it with 'skep stop ${name}', or switch over to another host first: skep volume move ${volume} HOST`,
      );
  }
}
