/** The file systems in `skep host show`. */

import type { HostDisks } from '../../api/cells/host-inspection.ts';
import { fileSystemText } from '../../api/cells/host-inspection.ts';
import type { CellView } from '../../api/workloads/row-shapes.ts';
import { messageOf } from '../../base/core/errors.ts';
import { formatBytes } from '../../base/core/text.ts';
import type { Cli } from '../session/cli-parts.ts';

/** Each request waits a second for the host's scan. */
const attemptsMax = 25;
const consumersShown = 6;

/** Never fails the command, since the rest of its output matters most when a host is in trouble. */
export async function fetchDisks(cli: Cli, { presence }: CellView): Promise<HostDisks | undefined> {
  try {
    for (let attempt = 1; ; attempt += 1) {
      const disks = await cli.client.call('getHostDisks', { params: { id: presence.cellId } }, cli);
      if (!disks.isScanning || attempt === attemptsMax) return disks;
      if (attempt === 2) cli.note('Measuring disk usage...');
    }
  } catch (error) {
    cli.signal.throwIfAborted();
    return {
      fileSystems: [],
      isScanning: false,
      warnings: [`cannot measure disk usage: ${messageOf(error)}`],
    };
  }
}

export const diskLines = ({ fileSystems, isScanning, warnings, pool }: HostDisks): string[] => [
  '',
  'File systems',
  ...(pool === undefined ? [] : [`  ${pool}`]),
  ...fileSystems.flatMap((disk) => [
    `  ${fileSystemText(disk)}`,
    ...disk.consumers
      .slice(0, consumersShown)
      .map(({ kind, name, bytes }) => `  ${formatBytes(bytes).padStart(7)}  ${kind.padEnd(12)}  ${name}`),
  ]),
  ...warnings.map((text) => `  ${text}`),
  ...(isScanning ? ['  The scan is still running. Run this command again to see the results.'] : []),
];
