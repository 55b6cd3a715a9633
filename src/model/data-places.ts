/** Every place where an instance or a task has data. Plans and guards ask here, so none forgets a container or a kind. */
import { isWithin, systemPath } from './host-mounts.ts';
import { type ImageData, type Mounted, pathIn } from './image-data.ts';
import type { Mount } from './mount.ts';
import { type Mounting, volumeText } from './volume-use.ts';

export interface DataPlace {
  /** `host`: a directory or file of the host. `image`: a `VOLUME` of the image that no volume holds. */
  readonly kind: Mount['kind'] | 'image';
  /** Undefined: the main container. */
  readonly sidecar: string | undefined;
  /** Path inside the container. */
  readonly path: string;
  /** Where it lies: the volume with its subpath, or the path on the host. For a `VOLUME` it is `path`. */
  readonly source: string;
  readonly isWritten: boolean;
  /** Undefined: nobody knows the cell, or it is a volume, which brings its users to its home. */
  readonly cellId: string | undefined;
}

/** An LRP with one of its definitions, or a task. */
export interface DataUser extends Mounted, Pick<Mounting, 'domain' | 'everyCell'> {
  readonly sidecars?: readonly (Mounted & { readonly name: string })[] | undefined;
}

/** What is known of one instance. */
export interface DataLocation {
  readonly cellId?: string | undefined;
  readonly imageData?: ImageData | undefined;
}

/** People often mount these without `:ro`. They are parts of the host, and no data of an application. */
const hostPart =
  /^\/((proc|sys|dev|run|lib\/modules|var\/(run|log|lib\/docker))(\/|$)|etc\/(localtime|timezone)$|$)/;

const holdsData = (mount: Mount): boolean =>
  mount.kind === 'volume' || !(mount.readOnly === true ? systemPath : hostPart).test(mount.source);

function sourceOf({ domain, everyCell }: DataUser, mount: Mount): string {
  if (mount.kind === 'host') return mount.source;
  const each = everyCell === true ? '.CELL' : '.*';
  const volume = volumeText({ domain, name: mount.each === true ? mount.volume + each : mount.volume });
  return mount.subpath === undefined ? volume : `${volume}/${mount.subpath}`;
}

export const containerOf = (user: DataUser, sidecar: string | undefined): Mounted =>
  sidecar === undefined ? user : (user.sidecars?.find(({ name }) => name === sidecar) ?? {});

/** The places of all its containers. A `VOLUME` that joins the volume above it is a part of that volume. */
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

/** Returns a function that says which data a container finds at a path. The nearest mount above the path decides. */
function dataFinder(user: DataUser) {
  const places = dataPlaces(user);
  return (sidecar: string | undefined, path: string): DataPlace | undefined => {
    const above = mountPaths(user, sidecar).filter((mountPath) => isWithin(path, mountPath));
    const [nearest] = above.sort((a, b) => b.length - a.length);
    const place = places.find((place) => place.sidecar === sidecar && place.path === nearest);
    return place && { ...place, path, source: place.source + path.slice(place.path.length) };
  };
}

/** The mounted data that `after` no longer finds at its path: the mount is gone, leads elsewhere, or a new one covers it. */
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

/** A place of `first` that both would write. Each container has `VOLUME`s of its own, so those never count. */
export function writtenByBoth(first: DataUser, second: DataUser): DataPlace | undefined {
  const written = (user: DataUser) => dataPlaces(user).filter(({ isWritten }) => isWritten);
  const overlap = (a: DataPlace, b: DataPlace) =>
    a.kind === b.kind && (isWithin(a.source, b.source) || isWithin(b.source, a.source));
  const others = written(second);
  return written(first).find((place) => others.some((other) => overlap(place, other)));
}

/** `volume shop/data`, `host directory /srv/db`, `VOLUME /data`. */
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

/** A place outside volumes that only one container of an instance may have at a time. */
export const writtenOnCell = (user: DataUser, location: DataLocation): DataPlace | undefined =>
  dataPlaces(user, location).find(({ kind, isWritten }) => kind !== 'volume' && isWritten);
