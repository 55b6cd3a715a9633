/** Turns a host's measurements into a short list of what uses a file system. */

import type { DiskConsumer, FileSystemUsage } from '../../../api/cells/host-inspection.ts';
import { unlistedName } from '../../../api/cells/host-inspection.ts';
import type { Volume } from '../../../model/volume.ts';
import { volumeText } from '../../../model/volume-use.ts';

const namedMax = 10;
const smallestBytes = 2 ** 20;
const copyKinds: Readonly<Record<string, string>> = {
  standby: 'standby copy',
  snapshot: 'snapshot',
  aside: 'old copy',
};

const totalBytes = (consumers: readonly DiskConsumer[]): number =>
  consumers.reduce((sum, { bytes }) => sum + bytes, 0);
const largestFirst = (a: DiskConsumer, b: DiskConsumer): number => b.bytes - a.bytes;

/** Only the cluster state says which copy is active. It also has a size for copies that the scan did not reach. */
function classify(consumer: DiskConsumer, volumes: readonly Volume[]): DiskConsumer {
  const { copy, bytes } = consumer;
  if (copy === undefined) return consumer;

  for (const volume of volumes) {
    const set = volume.sets.find(({ id }) => id === copy);
    if (set === undefined && volume.data !== copy) continue;
    const kind = copyKinds[set?.kind ?? ''] ?? 'volume';
    return { kind, name: volumeText(volume), copy, bytes: bytes || ((set ?? volume).bytes ?? 0) };
  }
  return consumer;
}

/** Names the largest consumers, totals the smaller ones by kind, and adds the space that is unaccounted for. */
export function summarizeConsumers(
  { consumers, usedBytes }: FileSystemUsage,
  volumes: readonly Volume[],
): DiskConsumer[] {
  const all = consumers
    .map((one) => classify(one, volumes))
    .filter(({ bytes }) => bytes >= smallestBytes)
    .sort(largestFirst);
  if (consumers.length === 0) return [];

  const smaller = [...Map.groupBy(all.slice(namedMax), ({ kind }) => kind)].flatMap(([kind, group]) =>
    group.length === 1 ? group : { kind, name: `${group.length} more`, bytes: totalBytes(group) },
  );
  const rest = { kind: 'other', name: unlistedName, bytes: usedBytes - totalBytes(all) };
  return [...all.slice(0, namedMax), ...smaller, ...(rest.bytes >= smallestBytes ? [rest] : [])].sort(
    largestFirst,
  );
}
