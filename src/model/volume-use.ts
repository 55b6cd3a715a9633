/** The names of volumes, and which volumes an instance or a task mounts. */
import { defaultDomain } from './defaults.ts';
import type { Mount } from './mount.ts';

export interface VolumeId {
  /** The application that it belongs to. */
  readonly domain: string;
  readonly name: string;
}

/** As people type it: `data` in the application `default`, otherwise `shop/data`. */
export const volumeText = ({ domain, name }: VolumeId): string =>
  domain === defaultDomain ? name : `${domain}/${name}`;

/** The reverse of `volumeText`. It checks no spelling. */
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
  readonly everyCell?: boolean | undefined;
}

/** Which instance of an LRP is meant. A task has no index. */
export interface Place {
  readonly index?: number | undefined;
  readonly cellId?: string | undefined;
}

export interface VolumeUse extends VolumeId {
  readonly mount: VolumeMount;
}

export const volumeMounts = ({ mounts = [] }: Pick<Mounting, 'mounts'>): VolumeMount[] =>
  mounts.filter((mount) => mount.kind === 'volume');

/** The volumes that one instance or task mounts, in the order of its mounts. */
export function volumesOf(work: Mounting, { index, cellId }: Place = {}): VolumeUse[] {
  const own = work.everyCell === true ? cellId : index;
  return volumeMounts(work).map((mount) => ({
    domain: work.domain,
    name: mount.each === true && own !== undefined ? `${mount.volume}.${own}` : mount.volume,
    mount,
  }));
}
