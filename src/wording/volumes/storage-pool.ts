/** Describes a host's storage pool for the status, alerts, the doctor and the host page, and suggests creating one. */

import type { Severity } from '../../api/status/problem-codes.ts';
import { commandText, type Way } from '../../base/core/advice.ts';
import { formatMb } from '../../base/core/text.ts';
import {
  isBelow,
  isPoolBelow,
  type PoolStatus,
  poolThresholds,
  type Space,
  type VolumeDisk,
} from '../../model/volume-disk.ts';

export interface PoolFinding {
  readonly code: 'pool.unmounted' | 'pool.low' | 'pool.disk-low' | 'pool.sparse';
  readonly severity: Severity;
  /** Follows the host's name in a headline. */
  readonly short: string;
  readonly text: string;
  readonly ways: readonly Way[];
}

export const remountHint =
  "on that host, find the cause with 'journalctl -u skep-pool', then run: systemctl restart skep";

export const spaceOf = ({
  freeBytes,
  totalBytes,
}: {
  readonly freeBytes: number;
  readonly totalBytes: number;
}) => ({
  freeMb: Math.floor(freeBytes / 2 ** 20),
  totalMb: Math.floor(totalBytes / 2 ** 20),
});

const spaceText = ({ freeMb = 0, totalMb = 0 }: Space): string =>
  `${formatMb(freeMb)} free of ${formatMb(totalMb)}`;

const sizeCommand = (host: string, mb: number): string[] => [
  'host',
  'storage',
  host,
  '--size',
  mb % 1_024 === 0 ? `${mb / 1_024}G` : `${mb}M`,
];

const deleteOriginals = (host: string): string[] => ['host', 'storage', host, '--delete-originals'];

/** What a pool could take from this disk, in whole gigabytes. It leaves room for images and logs above the alert threshold. */
const spareMb = ({ freeMb = 0, totalMb = 0 }: Space): number =>
  1_024 * Math.max(0, Math.floor((0.75 * freeMb - (totalMb * poolThresholds.alert) / 100) / 1_024));

/** The fix for a host without snapshots. Suggests a device if a loop file could not hold `dataBytes`. */
export function createPoolFix(host: string, disk: Space, dataBytes = 0): Way {
  const text = `put the volumes of ${host} on XFS`;
  const sizeMb = spareMb(disk);
  const fits =
    sizeMb > 0 && !isBelow({ freeMb: sizeMb - dataBytes / 2 ** 20, totalMb: sizeMb }, poolThresholds.alert);
  return fits
    ? { text, command: sizeCommand(host, sizeMb) }
    : { text: `${text}, on a spare disk: ${commandText(['host', 'storage', host, '--device', 'DEVICE'])}` };
}

function growthFix(host: string, { file, source }: PoolStatus): Way {
  if (file === undefined)
    return {
      text: `enlarge the device, then run: ${commandText(['host', 'storage', host, '--device', source])}`,
    };

  const moreMb = Math.min(file.sizeMb, spareMb(file.disk));
  return moreMb > 0
    ? { text: 'grow the pool', command: sizeCommand(host, file.sizeMb + moreMb) }
    : { text: 'move a volume to another host, or enlarge the disk and then the pool' };
}

function usageText(disk: VolumeDisk, { state, source, file }: PoolStatus): string {
  const usage = {
    converting: 'is not in use, because the conversion has not finished',
    mounted: disk.freeMb === undefined ? 'cannot be read' : `has ${spaceText(disk)}`,
    unmounted: 'is not mounted',
  }[state];
  return `the storage pool ${source} ${usage}${file ? `; the disk under it has ${spaceText(file.disk)}` : ''}`;
}

/** Undefined if the host has no pool. */
export function poolSummary(host: string, disk: VolumeDisk | undefined): string | undefined {
  if (disk?.pool === undefined) return undefined;

  const usage = usageText(disk, disk.pool);
  return disk.pool.hasOriginals && disk.pool.state === 'mounted'
    ? `${usage}. To delete the data from before the conversion: ${commandText(deleteOriginals(host))}`
    : usage;
}

export function poolFindings(host: string, disk: VolumeDisk | undefined): PoolFinding[] {
  if (disk?.pool === undefined || disk.pool.state === 'converting') return [];

  const { pool } = disk;
  const { alert, refuseCopies, deleteSnapshots } = poolThresholds;
  const usage = usageText(disk, pool);
  if (pool.state === 'unmounted') {
    const text = `${usage}. Services with volumes cannot start there`;
    return [
      {
        code: 'pool.unmounted',
        severity: 'error',
        short: 'pool not mounted',
        text,
        ways: [{ text: remountHint }],
      },
    ];
  }

  const findings: PoolFinding[] = [];
  const show: Way = { text: 'see what is using the space', command: ['host', 'show', host], onlyReads: true };
  if (isPoolBelow(disk, 'alert')) {
    const isRefusing = isPoolBelow(disk, 'refuseCopies');
    findings.push({
      code: 'pool.low',
      severity: isRefusing ? 'error' : 'warning',
      short: 'pool nearly full',
      text: `${usage}. ${isRefusing ? 'Skep is refusing' : `Below ${refuseCopies}% free, Skep refuses`} new snapshots and incoming copies. Below ${deleteSnapshots}%, it deletes rollback snapshots`,
      ways: [growthFix(host, pool), show],
    });
  }

  if (pool.file && isBelow(pool.file.disk, alert)) {
    const cleanUp = {
      text: 'delete the originals',
      command: deleteOriginals(host),
      loses: 'the data from before the conversion',
    };
    findings.push({
      code: 'pool.disk-low',
      severity: 'warning',
      short: 'disk under its pool nearly full',
      text: `${usage}, so the pool cannot grow`,
      ways: pool.hasOriginals ? [show, cleanUp] : [show],
    });
  }

  if (pool.file?.isPreallocated === false)
    findings.push({
      code: 'pool.sparse',
      severity: 'warning',
      short: 'pool not preallocated',
      text: `${usage}. The pool's space is no longer reserved, so writes to volumes fail if that disk fills up`,
      ways: [{ text: 'reserve the space again', command: sizeCommand(host, pool.file.sizeMb) }],
    });
  return findings;
}
