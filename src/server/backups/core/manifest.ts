/** Builds a cluster backup's metadata: its manifest, tags and record summary. */

import type { ClusterBackupRow } from '../../../api/backups/cluster-backup-routes.ts';
import {
  clusterTag,
  directoryText,
  type Gap,
  isFailure,
  type Manifest,
  type ManifestDirectory,
  type ManifestVolume,
  type Tagged,
  tagValue,
} from '../../../model/backup-manifest.ts';
import type { BackupRun, ClusterBackup } from '../../../model/cluster-backup.ts';
import type { CellId } from '../../../model/ids.ts';
import { platformText } from '../../../model/image-content.ts';
import { partsIn } from '../../../model/restorable.ts';
import type { Volume } from '../../../model/volume.ts';
import { volumeText } from '../../../model/volume-use.ts';
import { clipReason } from '../../../model/workload.ts';
import type { ClusterState } from '../../../store/core/state.ts';
import { linkedVolumes } from '../../../store/core/volumes.ts';
import { failureOf } from './run.ts';

export type Contents = Omit<Manifest, 'format' | 'storeFormat'>;

export function hostsOf({ cells, servers, roster, cellSpecs }: ClusterState): Manifest['hosts'] {
  const names = new Set([...cells.keys(), ...Object.keys(roster?.value.cells ?? {}), ...servers.keys()]);
  return [...names].sort().map((name) => {
    const cell = cells.get(name as CellId)?.value;
    return {
      name,
      platform: cell && platformText(cell),
      zone: cell?.zone,
      labels: { ...cell?.labels, ...cellSpecs.get(name as CellId)?.value.labels },
      apiAddress: servers.get(name)?.value.apiAddress,
    };
  });
}

/** A volume whose backup failed keeps its last good backup, and is also listed as a gap. */
export function volumePart(
  state: ClusterState,
  run: BackupRun,
  volume: Volume,
): { entry?: Omit<ManifestVolume, 'repository'>; gap?: Gap } {
  const { id, domain, name, home = '' } = volume;
  const [text, failure] = [volumeText(volume), failureOf(state, run, volume)];
  const backup = volume.backup?.forCluster ?? volume.backup?.last;
  const mountedWith = linkedVolumes(state, [volume]).flatMap((one) => (one.name === name ? [] : one.name));
  const lack =
    backup === undefined
      ? 'has no backup'
      : backup.isPartial
        ? 'has a partial backup'
        : 'has only an earlier backup';
  return {
    ...(backup && { entry: { id, domain, name, home, backup, mountedWith, failure } }),
    ...(failure !== undefined && {
      gap: { kind: 'volume', name: text, text: `volume ${text} ${lack}: ${failure}` },
    }),
  };
}

const bytesIn = ({ volumes, directories = [], images }: Contents): number =>
  [...[...volumes, ...directories].map(({ backup }) => backup), ...images].reduce(
    (sum, { bytes }) => sum + bytes,
    0,
  );

/** These tags let backups be listed without reading their manifests. */
export const tagsOf = (contents: Contents): string[] => [
  clusterTag,
  `at=${contents.at}`,
  `volumes=${contents.volumes.length}`,
  `images=${contents.images.length}`,
  `bytes=${bytesIn(contents)}`,
  `failures=${contents.gaps.filter(isFailure).length}`,
];

export function rowOf(snapshot: Tagged): ClusterBackupRow {
  const count = (name: string): number => Number(tagValue(snapshot, name)) || 0;
  const { id, at } = snapshot;
  return {
    id,
    at,
    volumes: count('volumes'),
    images: count('images'),
    bytes: count('bytes'),
    failures: count('failures'),
  };
}

/** A path counts as saved only if no host's directory is without a backup. */
function bindMountsIn(directories: readonly ManifestDirectory[], gaps: readonly Gap[]) {
  const lacking = gaps.filter(
    (gap) => isFailure(gap) && !directories.some((entry) => directoryText(entry) === gap.name),
  );
  const saved = directories.flatMap(({ path }) =>
    lacking.some(({ name }) => name.startsWith(directoryText({ path, host: '' }))) ? [] : path,
  );
  return {
    saved: [...new Set(saved)],
    skipped: gaps.flatMap(({ kind, name }) => (kind === 'host' ? name : [])),
  };
}

/** Limits the recorded gaps to keep the record small. */
const gapsMax = 20;

export function summaryOf(id: string, contents: Contents): NonNullable<ClusterBackup['last']> {
  const { at, volumes, directories = [], images } = contents;
  const gaps = contents.gaps
    .filter(({ kind }) => kind !== 'empty')
    .toSorted((a, b) => Number(isFailure(b)) - Number(isFailure(a)))
    .slice(0, gapsMax)
    .map(({ kind, name, text }) => ({ kind, name, text: clipReason(text) }));
  const oldestAt = Math.min(at, ...[...volumes, ...directories].map(({ backup }) => backup.at));
  return {
    id,
    at,
    oldestAt,
    volumes: volumes.length,
    images: images.length,
    bytes: bytesIn(contents),
    gaps,
    parts: partsIn(contents),
    bindMounts: contents.directories && bindMountsIn(directories, contents.gaps),
  };
}
