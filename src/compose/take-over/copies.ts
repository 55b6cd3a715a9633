/** Decides which directories and anonymous volumes of a Compose project its host copies into Skep volumes. */

import type { ApplicationPlan } from '../../api/applications/application-shapes.ts';
import { type InspectedProject, isAnonymousVolume } from '../../api/applications/compose-projects.ts';
import { SkepError } from '../../base/core/errors.ts';
import type { ApplicationService, ApplicationSpec } from '../../model/application.ts';
import { unnamedVolumeOf } from '../../model/application-names.ts';
import { plainDirectory } from '../../model/image-data.ts';
import type { Volume } from '../../model/volume.ts';
import { unmounted, volumeMounts, volumeText } from '../../model/volume-use.ts';
import { restorableWarning } from '../../wording/volumes/backup-text.ts';
import { type Container, nameOf } from '../import/engine.ts';
import { hasRunSince, type Old } from './old.ts';
import { memberFor, serviceFor } from './order.ts';

export interface DataCopy {
  /** The volume's name in the application. */
  readonly entry: string;
  /** The same, with the suffix of a per-instance volume. */
  readonly volume: string;
  /** The path on the host, or in `container`. */
  readonly source: string;
  /** The ID of a container that has the data outside its mounts. */
  readonly container?: string;
  /** Describes the source in messages. */
  readonly title: string;
  readonly uses: readonly { readonly key: string; readonly container: Container; readonly target: string }[];
}

/** Adds an anonymous volume at each path that has no mount. The server keeps these mounts in later deployments. */
export function withAnonymousVolumes(
  spec: ApplicationSpec,
  pathsOf: (service: ApplicationService) => string[],
): ApplicationSpec {
  const taken = new Set([
    ...spec.volumes.map(({ name }) => name),
    ...spec.services.flatMap(({ lrp }) => volumeMounts(lrp).map(({ volume }) => volume)),
  ]);
  const services = spec.services.map((service) => {
    const { name, lrp } = service;
    const added = unmounted([...new Set(pathsOf(service))].sort(), lrp).map((path) => {
      let volume = unnamedVolumeOf(name, path);
      for (let number = 2; taken.has(volume); number++) volume = `${unnamedVolumeOf(name, path)}-${number}`;
      taken.add(volume);
      return { kind: 'volume', volume, each: true, path } as const;
    });
    return added.length === 0
      ? service
      : { ...service, lrp: { ...lrp, mounts: [...(lrp.mounts ?? []), ...added] } };
  });
  return { ...spec, services };
}

/** Adds the mounts that the server would add for the images' `VOLUME`s, so that their volumes can be populated first. */
export const withImageVolumes = (
  spec: ApplicationSpec,
  olds: readonly Old[],
  images: InspectedProject['images'],
): ApplicationSpec =>
  withAnonymousVolumes(spec, ({ name, lrp }) => {
    const container = olds.find(({ key }) => key === name)?.containers[0];
    if (container === undefined || lrp.completes === 'must') return [];

    const declared = Object.keys(images[container.Image]?.Config?.Volumes ?? {}).map(plainDirectory);
    return (container.Mounts ?? []).flatMap(({ Name = '', Destination }) =>
      isAnonymousVolume(Name) && declared.includes(Destination) ? Destination : [],
    );
  });

/** Maps each container to the suffix of its per-instance volumes. */
export const instancesOf = (spec: ApplicationSpec, old: Old, host: string): Map<Container, string | number> =>
  new Map(
    old.containers
      .toSorted((a, b) => a.Name.localeCompare(b.Name, 'en', { numeric: true }))
      .map((container, index) => [container, serviceFor(spec, old)?.lrp.everyCell ? host : index]),
  );

/** Matches mounts by container path. If several sources map to one volume, the others count as data left behind. */
export function findCopies(spec: ApplicationSpec, olds: readonly Old[], host: string): DataCopy[] {
  const all = olds.flatMap((old) =>
    [...instancesOf(spec, old, host)].flatMap(([container, instance]) =>
      copiesFor(spec, old, container, instance),
    ),
  );

  return [...Map.groupBy(all, ({ volume }) => volume).values()].flatMap((group) =>
    group.slice(0, 1).map((first) => ({
      ...first,
      uses: group.flatMap(({ source, uses }) => (source === first.source ? uses : [])),
    })),
  );
}

function copiesFor(
  spec: ApplicationSpec,
  old: Old,
  container: Container,
  instance: string | number,
): DataCopy[] {
  return (container.Mounts ?? []).flatMap(({ Type, Name = '', Source = '', Destination: target }) => {
    const mount = memberFor(spec, old)?.mounts?.find(({ path }) => path === target);
    if (mount?.kind !== 'volume' || (Type !== 'bind' && !isAnonymousVolume(Name))) return [];

    // Named volumes are adopted instead.
    const { adopt, driver } = spec.volumes.find(({ name }) => name === mount.volume) ?? {};
    const suffix = mount.subpath ? `/${mount.subpath}` : '';
    if ((adopt ?? driver) !== undefined || !Source.endsWith(suffix)) return [];

    const source = Source.slice(0, Source.length - suffix.length);
    return {
      entry: mount.volume,
      volume: mount.each ? `${mount.volume}.${instance}` : mount.volume,
      source,
      title: Type === 'bind' ? source : `the anonymous volume at ${target} in ${nameOf(container)}`,
      uses: [{ key: old.key, container, target }],
    };
  });
}

/**
 * Omits what an earlier run has already copied, unless a container has used the source since. Throws if both sides may
 * have new data.
 * @param deployed the services that Skep is running, or undefined if it has never deployed the application
 */
export function dueCopies(
  copies: readonly DataCopy[],
  volumes: readonly Volume[],
  deployed: readonly string[] | undefined,
): DataCopy[] {
  return copies.filter(({ entry, volume: name, title, uses }) => {
    const volume = volumes.find((one) => one.name === name);
    if (volume === undefined || volume.isNew === true || deployed === undefined) return true;

    if (!uses.some(({ container }) => hasRunSince(container, volume.restored?.at ?? 0))) return false;
    if (!uses.some(({ key }) => deployed.includes(key))) return true;

    throw new SkepError(
      'InvalidStateTransition',
      `Skep is already using volume ${volumeText(volume)}, but Docker Compose may have written other data to ${title}`,
      {
        hint: `to keep the volume's data, add --empty ${entry}. To replace it with Compose's data, run 'skep down ${volume.domain}' first`,
      },
    );
  });
}

/** The server's plan assumes that these volumes start empty, or are uploaded from this machine. */
export function withCopies(
  plan: ApplicationPlan,
  due: readonly DataCopy[],
  volumes: readonly Volume[],
  host: string,
): ApplicationPlan {
  const copied = due.map(({ entry, volume, title }): ApplicationPlan['volumes'][number] => ({
    differences: [],
    ...plan.volumes.find(({ name }) => name === entry),
    name: volume,
    action: volumes.some(({ name, isNew }) => name === volume && !isNew) ? 'refill' : 'fill',
    folder: `${title} on ${host}`,
  }));
  const others = plan.volumes.filter(({ name }) => !due.some(({ entry }) => entry === name));

  // Restoring these first would not help, because the copies would replace the restored data.
  const obsolete = due.map(({ volume }) => restorableWarning({ domain: plan.name, name: volume }));
  const warnings = plan.warnings.filter((text) => !obsolete.includes(text));

  return {
    ...plan,
    volumes: [...others, ...copied],
    warnings,
    hasChanges: plan.hasChanges || due.length > 0,
  };
}

/** A path that this checkout lacks would become an empty directory. The host copies only writable directories. */
export function refuseMissingFiles(
  spec: ApplicationSpec,
  olds: readonly Old[],
  sources: InspectedProject['sources'],
  host: string,
): void {
  for (const old of olds) {
    const { mounts = [], tmpfs = [] } = memberFor(spec, old) ?? {};
    const missing = old.mounts.find(({ source, target }) => {
      const kind = sources[source]?.kind;
      if (tmpfs.some(({ path, options }) => path === target && options === 'ro'))
        return kind === 'file' || kind === 'directory';
      return (
        kind === 'file' &&
        mounts.some((mount) => mount.path === target && mount.kind === 'volume' && !mount.subpath)
      );
    });

    if (missing !== undefined)
      throw new SkepError(
        'InvalidRequest',
        `${old.key} mounts ${missing.source} on ${host}, which is missing from this copy of the project`,
        {
          hint: `copy it from ${host}. Skep uploads files and read-only directories with each deployment`,
        },
      );
  }
}
