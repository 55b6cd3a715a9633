/** Lists the directories that still have to move into the pool. */

import { existsSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { pointsName } from '../../agent/host/point-directories.ts';
import type { SetLabel } from '../../agent/volumes/core/set-label.ts';
import { drawnIdSchema } from '../../model/volume.ts';
import { volumeText } from '../../model/volume-use.ts';
import type { PoolHost } from './pool-host.ts';

export interface Source {
  /** Its name in the volume directory. */
  readonly id: string;
  readonly path: string;
  readonly volume: string;
  readonly label: SetLabel | undefined;
  /** Set if `path` belongs to this adopted Docker volume. */
  readonly dockerVolume: string | undefined;
}

export async function listSources(host: PoolHost): Promise<Source[]> {
  const isActive = host.readRecord()?.isActive === true;
  const entries = existsSync(host.root) ? readdirSync(host.root, { withFileTypes: true }) : [];

  const volumes = host.volumes();
  const sources: Source[] = [];
  // Restore points would lengthen the downtime, so they do not move.
  for (const { name: id } of entries.filter((entry) => entry.isDirectory() && entry.name !== pointsName)) {
    const label = drawnIdSchema.safeParse(id).success ? await volumes.read(id) : undefined;
    // A Docker volume stays where it is if Compose uses it, or may use it again because it is only an old copy.
    const docker = label?.replacedIn === undefined && !label?.isComposeOwned ? label?.docker : undefined;
    if (isActive && docker === undefined) continue;

    const path = docker ? volumes.pathOf(id) : join(host.root, id);
    sources.push({ id, path, label, volume: label ? volumeText(label) : id, dockerVolume: docker?.name });
  }
  return sources;
}
