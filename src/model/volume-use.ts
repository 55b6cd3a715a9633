/** The names of volumes, and which volumes an instance or a task mounts. */
import type { ContainerOptions } from './container-options.ts';
import { defaultDomain } from './defaults.ts';
import type { Mount } from './mount.ts';

export interface VolumeId {
  /** The application that it belongs to. */
  readonly domain: string;
  readonly name: string;
}

/** The user-facing name: `data` in the `default` application, otherwise `shop/data`. */
export const volumeText = ({ domain, name }: VolumeId): string =>
  domain === defaultDomain ? name : `${domain}/${name}`;

/** The inverse of `volumeText`. Does not validate the name. */
export function volumeIdOf(text: string): VolumeId {
  const slash = text.indexOf('/');
  return slash < 0
    ? { domain: defaultDomain, name: text }
    : { domain: text.slice(0, slash), name: text.slice(slash + 1) };
}

export const isSameVolume = (a: VolumeId, b: VolumeId): boolean => a.name === b.name && a.domain === b.domain;

export type VolumeMount = Extract<Mount, { kind: 'volume' }>;

/** An LRP with one of its definitions, or a task. */
export interface Mounting {
  readonly domain: string;
  readonly mounts?: readonly Mount[] | undefined;
  readonly sidecars?: readonly (Pick<Mounting, 'mounts'> & { readonly name: string })[] | undefined;
  readonly everyCell?: boolean | undefined;
}

/** Identifies an LRP instance. Tasks have no index. */
export interface Place {
  readonly index?: number | undefined;
  readonly cellId?: string | undefined;
}

export interface VolumeUse extends VolumeId {
  readonly mount: VolumeMount;
}

export type WithMounts = Pick<Mounting, 'mounts' | 'sidecars'>;

export const hasMounts = (work: WithMounts | undefined): boolean =>
  work !== undefined && (work.mounts !== undefined || work.sidecars?.some(hasMounts) === true);

/** Returns the mounts of all containers, main container first. */
export const allMounts = ({ mounts = [], sidecars }: WithMounts): readonly Mount[] =>
  sidecars === undefined ? mounts : [...mounts, ...sidecars.flatMap(allMounts)];

export const volumeMounts = (work: WithMounts): VolumeMount[] =>
  allMounts(work).filter((mount) => mount.kind === 'volume');

/** The volumes that one instance or task mounts, in the order of its mounts. */
export function volumesOf(work: Mounting, { index, cellId }: Place = {}): VolumeUse[] {
  const own = work.everyCell === true ? cellId : index;
  return volumeMounts(work).map((mount) => ({
    domain: work.domain,
    name: mount.each === true && own !== undefined ? `${mount.volume}.${own}` : mount.volume,
    mount,
  }));
}

/** `volume data, read-only`, `host directory /srv/www`. */
export function mountText(mount: Mount): string {
  const words =
    mount.kind === 'host'
      ? [`host directory ${mount.source}`, mount.create === true && 'created if missing']
      : [
          `volume ${mount.volume}${mount.each === true ? ' for each instance' : ''}`,
          mount.subpath !== undefined && `subpath ${mount.subpath}`,
          mount.noCopy === true && 'not populated from the image',
        ];
  return [...words, mount.readOnly === true && 'read-only'].filter(Boolean).join(', ');
}

/** Describes each mount, keyed by its label in diffs. */
export const mountFacts = ({ mounts = [] }: Pick<Mounting, 'mounts'>): (readonly [string, string])[] =>
  mounts.map((mount) => [`mount ${mount.path}`, mountText(mount)]);

/** Returns the image `VOLUME`s that have no mount at their exact path. Mounts on parent directories are ignored. */
export function unmounted(
  folders: readonly string[],
  { mounts = [], tmpfs = [] }: Pick<Mounting, 'mounts'> & Pick<ContainerOptions, 'tmpfs'>,
): string[] {
  const bare = (path: string): string => path.replace(/\/+$/, '');
  // A tmpfs means that the user does not want the data kept.
  return folders.filter((folder) => ![...mounts, ...tmpfs].some(({ path }) => bare(path) === bare(folder)));
}
