/**
 * Lists every location where an instance or task stores data. Shared by plans and guards, so that none misses a
 * container or mount type.
 */
import { isWithin, systemPath } from './host-mounts.ts';
import { type ImageData, type Mounted, pathIn } from './image-data.ts';
import type { Mount } from './mount.ts';
import { type Mounting, volumeText } from './volume-use.ts';

export interface DataPlace {
  /** `host`: a bind mount. `image`: an image `VOLUME` that is not backed by a volume. */
  readonly kind: Mount['kind'] | 'image';
  /** Undefined for the main container. */
  readonly sidecar: string | undefined;
  /** Path inside the container. */
  readonly path: string;
  /** The volume and subpath, or the host path. For an image `VOLUME`, the same as `path`. */
  readonly source: string;
  readonly isWritten: boolean;
  /** Undefined if the cell is unknown, and for volumes, whose workloads follow them to their home cell. */
  readonly cellId: string | undefined;
}

/** An LRP with one of its definitions, or a task. */
export interface DataUser extends Mounted, Pick<Mounting, 'domain' | 'everyCell'> {
  readonly sidecars?: readonly (Mounted & { readonly name: string })[] | undefined;
}

/** The cell and image data of an instance, if known. */
export interface DataLocation {
  readonly cellId?: string | undefined;
  readonly imageData?: ImageData | undefined;
}

/** System paths that are often mounted without `:ro` but hold no application data. */
const hostPart =
  /^\/((proc|sys|dev|run|lib\/modules|var\/(run|log|lib\/docker))(\/|$)|etc\/(localtime|timezone)$|$)/;

/** Every host has these. The rest of /etc may hold an application's own files, such as certificates. */
const systemConfig =
  /^\/etc((\/ssl)?\/?$|\/(localtime|timezone|passwd|group|hosts|hostname|resolv\.conf|machine-id|os-release|ssl\/certs|ca-certificates|pki)(\/|$))/;

function holdsData(mount: Mount): boolean {
  if (mount.kind === 'volume') return true;
  if (mount.readOnly !== true) return !hostPart.test(mount.source);
  return !(isWithin(mount.source, '/etc') ? systemConfig : systemPath).test(mount.source);
}

function sourceOf({ domain, everyCell }: DataUser, mount: Mount): string {
  if (mount.kind === 'host') return mount.source;
  const each = everyCell === true ? '.CELL' : '.*';
  const volume = volumeText({ domain, name: mount.each === true ? mount.volume + each : mount.volume });
  return mount.subpath === undefined ? volume : `${volume}/${mount.subpath}`;
}

export const containerOf = (user: DataUser, sidecar: string | undefined): Mounted =>
  sidecar === undefined ? user : (user.sidecars?.find(({ name }) => name === sidecar) ?? {});

/**
 * Returns the data locations of all containers. An image `VOLUME` merged into a parent volume is treated as part of
 * that volume.
 */
export function dataPlaces(user: DataUser, { cellId, imageData }: DataLocation = {}): DataPlace[] {
  const containers = [undefined, ...(user.sidecars ?? []).map(({ name }) => name)];
  const mounted = containers.flatMap((sidecar) =>
    (containerOf(user, sidecar).mounts ?? []).filter(holdsData).map((mount) => ({
      kind: mount.kind,
      sidecar,
      path: mount.path,
      source: sourceOf(user, mount),
      isWritten: mount.readOnly !== true,
      cellId: mount.kind === 'host' ? cellId : undefined,
    })),
  );
  const ofImages = (imageData?.folders ?? [])
    .filter(({ place }) => place === 'container')
    .map(({ sidecar, path }): DataPlace => {
      return { kind: 'image', sidecar, path, source: path, isWritten: true, cellId: imageData?.cellId };
    });
  return [...mounted, ...ofImages];
}

function mountPaths(user: DataUser, sidecar: string | undefined): string[] {
  const { mounts = [], tmpfs = [] } = containerOf(user, sidecar);
  return [...mounts, ...tmpfs].map(({ path }) => path);
}

/** Returns a function that resolves a container path to its data, using the closest enclosing mount. */
function dataFinder(user: DataUser) {
  const places = dataPlaces(user);
  return (sidecar: string | undefined, path: string): DataPlace | undefined => {
    const above = mountPaths(user, sidecar).filter((mountPath) => isWithin(path, mountPath));
    const [nearest] = above.sort((a, b) => b.length - a.length);
    const place = places.find((place) => place.sidecar === sidecar && place.path === nearest);
    return place && { ...place, path, source: place.source + path.slice(place.path.length) };
  };
}

/** Returns mounted data that `after` no longer sees at its path, because the mount was removed, changed or shadowed. */
export function mountsLeft(before: DataUser, after: DataUser): DataPlace[] {
  const findBefore = dataFinder(before);
  const findAfter = dataFinder(after);
  const containers = new Set(dataPlaces(before).map(({ sidecar }) => sidecar));

  return [...containers].flatMap((sidecar) => {
    const paths = new Set([...mountPaths(before, sidecar), ...mountPaths(after, sidecar)]);
    return [...paths].flatMap((path) => {
      const old = findBefore(sidecar, path);
      const now = findAfter(sidecar, path);
      const isKept = old?.kind === now?.kind && old?.source === now?.source;
      return old === undefined || isKept ? [] : old;
    });
  });
}

export const writtenPlaces = (user: DataUser, location?: DataLocation): DataPlace[] =>
  dataPlaces(user, location).filter(({ isWritten }) => isWritten);

export const overlaps = (a: DataPlace, b: DataPlace): boolean =>
  a.kind === b.kind && (isWithin(a.source, b.source) || isWithin(b.source, a.source));

/** Returns a location in `first` that both would write to. Image `VOLUME`s are per container, so they are ignored. */
export function writtenByBoth(first: DataUser, second: DataUser): DataPlace | undefined {
  const others = writtenPlaces(second);
  return writtenPlaces(first).find((place) => others.some((other) => overlaps(place, other)));
}

/** Describes a data location, such as `volume shop/data`, `host directory /srv/db` or `VOLUME /data`. */
export function placeText(place: DataPlace): string {
  switch (place.kind) {
    case 'volume':
      return `volume ${place.source}`;
    case 'host':
      return `host directory ${place.source}`;
    case 'image':
      return `VOLUME ${pathIn(place)}`;
  }
}

/** Returns a writable non-volume location, which only one container of an instance may use at a time. */
export const writtenOnCell = (user: DataUser, location: DataLocation): DataPlace | undefined =>
  dataPlaces(user, location).find(({ kind, isWritten }) => kind !== 'volume' && isWritten);
