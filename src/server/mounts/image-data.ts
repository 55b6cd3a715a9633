/** Finds data that an LRP's containers store outside its volumes, and builds the related warnings. */

import { leavesText, unkeptText } from '../../api/volumes/kept-data.ts';
import type { VolumeProblem } from '../../api/volumes/volume-routes.ts';
import { andMore } from '../../base/core/text.ts';
import type { ActualLrp } from '../../model/actual-lrp.ts';
import { containerOf, placeText } from '../../model/data-places.ts';
import type { DesiredLrp } from '../../model/desired-lrp.ts';
import { instanceName, type ProcessGuid } from '../../model/ids.ts';
import {
  directoriesAt,
  type ImageDirectories,
  keptDays,
  pathIn,
  plainDirectory,
  volumeAbove,
  writesAlone,
} from '../../model/image-data.ts';
import type { Volume } from '../../model/volume.ts';
import { isSameVolume, unmounted, volumesOf } from '../../model/volume-use.ts';
import { lrpOf } from '../../store/core/definitions.ts';
import { parseKey } from '../../store/core/keys.ts';
import { instancesOf } from '../../store/core/lookups.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { usersOf, volumeOf } from '../../store/core/volumes.ts';
import { refuseUncheckedData } from '../../wording/volumes/unchecked-data.ts';
import type { ApiContext } from '../context.ts';
import { runningImages } from '../images/images.ts';
import { localPlaces, mountedDataLeft, placesOnCells } from './data-places.ts';
import { keptPlaces } from './kept-places.ts';
import { type UnmountedVolumes, unmountedVolumes } from './running-images.ts';

const shownMax = 5;

/** Finds the directories whose data a new container would lack, from the running images and from the records. */
export async function dataAtStake(
  context: ApiContext,
  lrp: DesiredLrp,
  signal: AbortSignal,
): Promise<UnmountedVolumes> {
  const { state } = context.replica;
  // Skip one-shot services. A migration often uses the database's image, but its anonymous volumes are never read
  // again.
  if (lrp.completes === 'must') return { directories: [], uncheckedHosts: [] };

  const { directories, uncheckedHosts } = await unmountedVolumes(context, lrp, signal);
  const all = instancesOf(state, lrp.guid);
  const running = all.filter((instance) => instance.state === 'RUNNING');
  const isSafe = (path: string): boolean =>
    running.length > 0 &&
    running.every((instance) =>
      [...directoriesAt(instance, 'volume'), ...directoriesAt(instance, 'joining')].includes(path),
    );

  const places = [...placesOnCells(state, lrp), ...(await keptPlaces(context, lrp, signal))];
  const recorded = places.filter(({ kind }) => kind === 'image').map(pathIn);
  const folders = directories.filter((path) => !isSafe(path));
  return { directories: [...new Set([...folders, ...recorded])].sort(), uncheckedHosts };
}

/** All `VOLUME`s of the running images, according to the records and recent cell responses. */
export function imageDirectories({ images, replica: { state } }: ApiContext, lrp: DesiredLrp): string[] {
  const declared = runningImages(state, lrp).flatMap(([, image]) => images.volumesOf(image) ?? []);
  const recorded = instancesOf(state, lrp.guid).flatMap(({ imageData }) => imageData?.folders ?? []);
  return [...declared.map(plainDirectory), ...recorded.map(pathIn)];
}

/** Like `dataAtStake`, but throws unless every image was checked. Only an operator may discard that data. */
export async function directoriesWithData(
  context: ApiContext,
  lrp: DesiredLrp,
  signal: AbortSignal,
): Promise<string[]> {
  const { directories, uncheckedHosts } = await dataAtStake(context, lrp, signal);
  refuseUncheckedData([{ name: lrp.guid, uncheckedHosts }], 'Skep retries automatically');
  return directories;
}

/** Returns why Skep must not update the LRP automatically, or undefined if all data would be preserved. */
export async function whyDataNeedsPerson(
  context: ApiContext,
  lrp: DesiredLrp,
  signal: AbortSignal,
): Promise<string | undefined> {
  const directories = await directoriesWithData(context, lrp, signal);
  if (directories.length > 0)
    return `the new container would start without the anonymous volume data in ${directories.join(', ')}`;
  const [left] = mountedDataLeft(context.replica.state, lrp, lrp);
  return left && `${left}. To keep the service on its current host: skep update ${lrp.guid} --sticky`;
}

/**
 * Anonymous volume notes for an LRP that has no container yet.
 * @param declared the image's `VOLUME`s, if a cell has the image
 */
export function newImageNotes(
  state: ClusterState,
  lrp: DesiredLrp,
  declared: readonly string[] = [],
): string[] {
  const willJoin = (path: string): boolean => {
    const mount = volumeAbove(lrp, path);
    if (mount === undefined || !writesAlone(lrp, mount)) return false;
    const id = { domain: lrp.domain, name: mount.volume };
    return (
      volumeOf(state, id)?.driver === undefined && usersOf(state, id).every(({ guid }) => guid === lrp.guid)
    );
  };
  const folders = unmounted(declared.map(plainDirectory), lrp).filter((path) => !willJoin(path));
  return folders.length === 0 ? [] : [unkeptText(lrp.guid, folders.sort())];
}

/** Notes about data left behind by instances that a plan stops or moves to another cell. */
export function leavingNotes(
  state: ClusterState,
  leaving: readonly { readonly guid: string; readonly index: number; readonly to?: string }[],
): string[] {
  const notes = leaving.flatMap(({ guid, index, to }) => {
    const record = state.actual.get(guid as ProcessGuid)?.get(index)?.ordinary?.value;
    const lrp = record?.state === 'RUNNING' ? lrpOf(state, record) : undefined;
    const places = lrp === undefined ? [] : localPlaces(state, lrp, record);
    const { image, host = [] } = Object.groupBy(places, ({ kind }) => kind);

    return [
      ...(image === undefined ? [] : [leavesText(guid, image.map(pathIn))]),
      ...host
        .filter(({ cellId }) => to !== undefined && to !== cellId)
        .map((place) => `${guid} will leave its data in ${placeText(place)} behind on ${place.cellId}`),
    ];
  });
  return [...new Set(notes)];
}

export const withImageData = (state: ClusterState): ActualLrp[] =>
  [...state.counts.withImageData].flatMap((key) => {
    const name = parseKey(key);
    return (name?.kind === 'actual' && state.actual.get(name.guid)?.get(name.index)?.ordinary?.value) || [];
  });

/** Notes for `skep status`. Nothing is broken, so they are not reported as problems. */
export function imageDataNotes(state: ClusterState): string[] {
  const byLrp = Map.groupBy(withImageData(state), ({ guid }) => guid);
  const notes = [...byLrp].flatMap(([guid, all]) => {
    const at = (place: 'container' | 'joining') => [
      ...new Set(all.flatMap((instance) => directoriesAt(instance, place))),
    ];
    return [
      ...(at('container').length > 0 ? [unkeptText(guid, at('container'))] : []),
      ...at('joining').map(
        (path) =>
          `${guid}'s data in ${path} will be moved into the volume mounted at a parent path the next time the service starts. To restart it now: skep restart ${guid}`,
      ),
    ];
  });
  const more = `${notes.length - shownMax} more services have data in anonymous volumes`;
  const kept = [...state.cells.values()].flatMap(({ value: { cellId, keptData } }) =>
    keptData ? `${keptData.newest} on ${cellId}${andMore(keptData.count - 1)}` : [],
  );
  const ofCells = `${kept.slice(0, shownMax).join('; ')}${kept.length > shownMax ? '; …' : ''}`;

  return [
    ...notes.sort().slice(0, shownMax),
    ...(notes.length > shownMax ? [more] : []),
    ...(kept.length > 0
      ? [
          `anonymous volumes from removed containers are kept for ${keptDays} days: ${ofCells}. See: skep volume kept`,
        ]
      : []),
  ];
}

/** The image `VOLUME`s nested under a volume's mount points. */
function foldersBelow(state: ClusterState, volume: Volume) {
  return state.volumes.lrpsNaming(volume.name).flatMap((guid) =>
    instancesOf(state, guid).flatMap((actual) => {
      const lrp = actual.imageData && lrpOf(state, actual);
      if (lrp === undefined) return [];
      const uses = volumesOf(lrp, actual).filter((use) => isSameVolume(use, volume));
      const mountAbove = ({ sidecar, path }: ImageDirectories[number]) =>
        volumeAbove(containerOf(lrp, sidecar), path);

      return (actual.imageData?.folders ?? [])
        .filter((folder) => uses.some(({ mount }) => mount.readOnly !== true && mount === mountAbove(folder)))
        .map((folder) => {
          const { path = '', subpath } = mountAbove(folder) ?? {};
          const below = plainDirectory(
            `${subpath ?? ''}/${folder.path.slice(plainDirectory(path).length)}`,
          ).slice(1);
          return { ...folder, below, of: instanceName(guid, actual.index) };
        });
    }),
  );
}

/**
 * Paths in the volume that hold a nested `VOLUME`, or will once its container exits. Only the home cell has markers for
 * them.
 */
export const joinedDirectories = (state: ClusterState, volume: Volume): string[] => [
  ...new Set(foldersBelow(state, volume).flatMap(({ place, below }) => (place === 'container' ? [] : below))),
];

export const directoryOutside = (state: ClusterState, volume: Volume) =>
  foldersBelow(state, volume).find(({ place }) => place !== 'volume');

/**
 * Warns if backups or a standby copy omit a `VOLUME` nested under the mount, which users would expect them to include.
 */
export function outsideProblems(state: ClusterState, volume: Volume): VolumeProblem[] {
  if ((volume.backup ?? volume.standby) === undefined) return [];
  const outside = directoryOutside(state, volume);
  if (outside === undefined) return [];

  const { of, path, place } = outside;
  const text = `its backups and copies do not include ${of}'s anonymous volume at ${path}`;
  const hint =
    place === 'joining'
      ? `to include that data, run 'skep restart ${of}', then create a new backup. Earlier backups remain incomplete`
      : 'mount a volume at that directory';
  const ways =
    place === 'joining'
      ? [
          {
            text: 'restart the service to include that data, then create a backup',
            command: ['restart', of.replace(/:.*/, '')],
          },
        ]
      : undefined;
  return [{ severity: 'warning', text, hint, ways, isPartial: true }];
}
