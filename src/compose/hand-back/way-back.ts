/** Checks before a migration that a hand-back will be able to replace the original data. */

import type { InspectedProject } from '../../api/applications/compose-projects.ts';
import type { ApplicationSpec } from '../../model/application.ts';
import type { OriginalProject } from '../../model/migration.ts';
import { mountsOf, refusal, sourcesOf } from './sources.ts';

/** Throws if a failed migration could not return the data to the original containers. */
export function requireWayBack(
  project: OriginalProject,
  { volumes }: Pick<ApplicationSpec, 'volumes'>,
  sources: InspectedProject['sources'],
): void {
  const hasDriver = (name: string): boolean =>
    volumes.some((volume) => volume.name === name && volume.driver);
  const replaced = mountsOf(project).filter(({ volume }) => !hasDriver(volume));

  for (const { source, dockerVolume } of replaced) {
    const { mountPoint, resolved = source } = sources[source] ?? {};
    if (mountPoint === undefined) continue;
    const what = mountPoint === resolved ? 'is a mount point' : `contains the mount point ${mountPoint}`;
    throw refusal(
      `${source} on ${project.host} ${what}, so Skep could not put its data back if the migration failed`,
      `move the data into a subdirectory of that disk, and mount the subdirectory${dockerVolume ? '' : '. Or keep it as a bind mount: use an absolute path that is not in bindsAsVolumes'}`,
    );
  }

  // This throws if two volumes would return to the same directory.
  sourcesOf(
    project,
    replaced.map(({ volume }) => volume),
  );
}
