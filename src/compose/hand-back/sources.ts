/** Decides which paths a hand-back replaces, and checks the record against the containers on the host. */

import { SkepError } from '../../base/core/errors.ts';
import { isWithin } from '../../model/host-mounts.ts';
import type { MigratedMount, Migration, OriginalContainer, OriginalProject } from '../../model/migration.ts';
import { type Container, projectLabel, serviceLabel } from '../import/engine.ts';

const manualHint = "to go back manually, run 'skep down', then restore the data with 'skep volume export'";

export const refusal = (message: string, hint = manualHint): SkepError =>
  new SkepError('InvalidStateTransition', message, { hint });

export const mountsOf = ({ containers }: OriginalProject): MigratedMount[] =>
  containers.flatMap(({ mounts }) => mounts);

export const withSources = <T extends OriginalProject>(
  project: T,
  sourceOf: (mount: MigratedMount) => string,
): T => ({
  ...project,
  containers: project.containers.map((container) => ({
    ...container,
    mounts: container.mounts.map((mount) => ({ ...mount, source: sourceOf(mount) })),
  })),
});

const pathInVolume = ({ volume, subpath }: MigratedMount): string =>
  subpath ? `${volume}/${subpath}` : volume;

/** The paths that receive these volumes' data. A path inside another is replaced along with it. */
export function sourcesOf(migration: OriginalProject, volumes: readonly string[]): MigratedMount[] {
  const pathOf = ({ source, resolvedSource }: MigratedMount): string => resolvedSource ?? source;
  const sources: MigratedMount[] = [];
  for (const mount of mountsOf(migration).toSorted((a, b) => pathOf(a).length - pathOf(b).length)) {
    const outer = sources.find((source) => isWithin(pathOf(mount), pathOf(source)));
    if (outer === undefined) {
      if (volumes.includes(mount.volume)) sources.push(mount);
    } else if (pathInVolume(mount) !== pathInVolume(outer) + pathOf(mount).slice(pathOf(outer).length))
      throw refusal(`${mount.source} would receive data from both ${outer.volume} and ${mount.volume}`);
  }
  return sources;
}

/** The paths that the hand-back in progress replaces. */
export const copiedSources = (migration: Migration): MigratedMount[] =>
  sourcesOf(
    migration,
    migration.handBack?.volumes.flatMap(({ name, isCopied }) => (isCopied ? name : [])) ?? [],
  );

/**
 * Root writes to the record's paths, but the record comes from the cluster. Each path must therefore be one that the
 * original container can write to anyway. A container that Compose has recreated qualifies too.
 */
export function verifyContainer<T extends Container>(
  { project, host }: Migration,
  { id, name, service, mounts }: OriginalContainer,
  found: T | undefined,
): T {
  if (found === undefined)
    throw refusal(
      `container ${name} no longer exists on ${host}`,
      "recreate it by running 'docker compose create' in the project's directory, then try again",
    );

  const labels = found.Config.Labels ?? {};
  const isRecreated = labels[projectLabel] === project && labels[serviceLabel] === service;
  if ('skep.cluster' in labels || (found.Id !== id && !isRecreated))
    throw refusal(`container ${name} on ${host} is not the one that was migrated`);

  for (const { source, target, dockerVolume } of mounts) {
    const mount = found.Mounts?.find(({ Destination }) => Destination === target);
    if (
      !mount?.RW ||
      (mount.Name || undefined) !== dockerVolume ||
      // A Docker volume's path changes with Docker's data-root.
      (dockerVolume === undefined && mount.Source?.replace(/\/+$/, '') !== source)
    )
      throw refusal(`container ${name} does not have the recorded writable mount of ${source} at ${target}`);
  }
  return found;
}
