/** Collects the facts for a pool's plan. */
import { constants, existsSync, lstatSync, statfsSync, statSync } from 'node:fs';
import { open } from 'node:fs/promises';
import { dirname } from 'node:path';
import { invalidState } from '../../base/core/errors.ts';
import type { PoolRecord, PoolRequest } from '../../model/storage-pool.ts';
import { type DeviceFacts, type PoolFacts } from '../core/pool-plan.ts';
import { findUsers } from './downtime.ts';
import { findDevice, isMountPoint, type PoolHost, readUuid, run, succeeds } from './pool-host.ts';
import { listSources } from './sources.ts';

export async function inspectHost(host: PoolHost, request: PoolRequest): Promise<PoolFacts> {
  const { root, file, config, signal } = host;
  const record = host.readRecord();
  await (record?.isActive ? requireMounted(host, record) : requireConvertible(host, record));

  const sources = await listSources(host);
  let volumeBytes = 0;
  for (const { path } of sources) volumeBytes += await host.volumes().sizeAt(path, { signal });

  const hasPoints = !record?.isActive && existsSync(host.points);
  const { bavail, blocks, bsize } = statfsSync(dirname(root));
  const types = await run('findmnt', '--noheadings', '--output=FSTYPE', '--target', dirname(root));
  const pool = record?.isActive ? await host.volumes().disk() : undefined;
  const stats = statSync(file, { throwIfNoEntry: false });
  return {
    host: config.name,
    file,
    record,
    disk: { type: types.split('\n').at(-1) ?? '', freeBytes: bavail * bsize, totalBytes: blocks * bsize },
    fileBytes: stats?.size ?? 0,
    reservedBytes: (stats?.blocks ?? 0) * 512,
    usedBytes: pool === undefined ? 0 : pool.totalBytes - pool.freeBytes,
    pointBytes: hasPoints ? await host.volumes().sizeAt(host.points, { signal }) : 0,
    device: 'device' in request ? await inspectDevice(request.device) : undefined,
    hasXfsTools: await succeeds(run('mkfs.xfs', '-V')),
    volumes: [...new Set(sources.map(({ volume }) => volume))].sort(),
    volumeBytes,
    dockerVolumes: sources.flatMap(({ dockerVolume }) => dockerVolume ?? []),
    users: await findUsers(host, sources),
  };
}

export async function requireMounted({ root, config }: PoolHost, { uuid }: PoolRecord): Promise<void> {
  const device = await findDevice(root);
  if (device === undefined || (await readUuid(device)) !== uuid)
    throw invalidState(
      `the pool is not mounted at ${root}`,
      `on ${config.name}, find the cause with 'journalctl -u skep-pool', then run: systemctl restart skep`,
    );
}

async function requireConvertible(host: PoolHost, record: PoolRecord | undefined): Promise<void> {
  const { root, directory, config } = host;
  const byHand = 'mount an XFS file system yourself, and set cell.volumeDir';

  if (!config.cell.enabled)
    throw invalidState(`${config.name} does not run containers`, 'choose a host that stores volumes');
  if (!(await succeeds(run('systemctl', 'is-enabled', 'skep.service'))))
    throw invalidState('a storage pool requires an agent that systemd starts', byHand);
  if (record === undefined && existsSync(directory))
    throw invalidState(
      `${directory} exists, but ${host.recordPath} is missing`,
      'it may contain data. Move it away first',
    );
  if ((await host.volumes().disk()).canSnapshot)
    throw invalidState(`${root} already supports snapshots`, 'this host does not need a pool');

  // The path goes into a unit file.
  if (!/^[\w./-]+$/.test(root)) throw invalidState(`the path ${root} contains special characters`, byHand);
  const mounts = (await run('findmnt', '--list', '--noheadings', '--output=TARGET')).split('\n');
  const isLink = lstatSync(root, { throwIfNoEntry: false })?.isSymbolicLink();
  if (isLink || (await isMountPoint(root)) || mounts.some((path) => path.startsWith(`${root}/`)))
    throw invalidState(
      `${root} cannot be moved aside, because it is a symlink, or is or contains a mount point`,
      'move the volumes to a subdirectory of their disk, and set cell.volumeDir to it',
    );
}

export async function inspectDevice(path: string): Promise<DeviceFacts | undefined> {
  if (!statSync(path, { throwIfNoEntry: false })?.isBlockDevice()) return undefined;

  const [own = '', ...children] = (await run('lsblk', '-nbr', '--output=SIZE,RO', path)).split('\n');
  const [bytes, readOnly] = own.split(' ');
  const listed = await run('wipefs', '--no-act', '--json', path);
  const { signatures = [] } = JSON.parse(listed || '{}') as Partial<DeviceFacts>;

  // The kernel refuses an exclusive open while anything has claimed the device, in any namespace.
  const isFree = await succeeds(
    open(path, constants.O_RDONLY | constants.O_EXCL).then((file) => file.close()),
  );
  return { bytes: Number(bytes), signatures, isBusy: !isFree || readOnly !== '0' || children.length > 0 };
}
