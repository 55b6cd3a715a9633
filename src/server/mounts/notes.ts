/** User-facing notes about the mounts of a new or updated LRP. */
import type { DesiredLrp } from '../../model/desired-lrp.ts';
import { engineSockets } from '../../model/host-mounts.ts';
import { hasMounts, type VolumeMount, volumeMounts, volumesOf, volumeText } from '../../model/volume-use.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { hostDirectoriesOf, volumeOf } from '../../store/core/volumes.ts';

/** Reports each note only when it first applies. */
export function mountNotes(state: ClusterState, before: DesiredLrp | undefined, next: DesiredLrp): string[] {
  if (!hasMounts(before) && !hasMounts(next)) return [];
  const known = before === undefined ? [] : standingNotes(state, before);
  const notes = standingNotes(state, next).filter((note) => !known.includes(note));
  return before === undefined ? notes : [...notes, ...changeNotes(state, before, next)];
}

function standingNotes(state: ClusterState, lrp: DesiredLrp): string[] {
  if (lrp.everyCell === true) return driverNotes(state, lrp);
  const folders = (lrp.placement.sticky ? [] : hostDirectoriesOf(state, lrp))
    .filter(({ source, readOnly }) => readOnly !== true && !engineSockets.includes(source))
    .map(({ source }) => source);
  return [
    ...driverNotes(state, lrp),
    ...folders.map(
      (source) =>
        `each host has its own ${source}, and an instance can start on any host that allows this bind mount. Use --sticky to keep the instance on one host, or use a named volume, which Skep can move and copy`,
    ),
  ];
}

/** In Docker, `--volume-driver` is the driver of new volumes. Here it only chooses cells. */
function driverNotes(state: ClusterState, lrp: DesiredLrp): string[] {
  const [driver] = lrp.placement.volumeDrivers;
  const plain = volumesOf(lrp).find((use) => volumeOf(state, use)?.driver === undefined);
  if (driver === undefined || plain === undefined) return [];
  return [
    `volume ${volumeText(plain)} is stored on a host's disk: --volume-driver only affects placement. To create a volume with that driver: skep volume add NAME --driver ${driver}`,
  ];
}

function changeNotes(state: ClusterState, before: DesiredLrp, next: DesiredLrp): string[] {
  const added = volumeMounts(next).filter(
    (a) => !volumeMounts(before).some((b) => a.volume === b.volume && a.each === b.each),
  );
  const first = (mount: VolumeMount) =>
    volumesOf({ ...next, mounts: [mount], sidecars: [] }, { index: 0, cellId: next.cells?.[0] ?? undefined });
  const text = ({ volume, each }: VolumeMount): string =>
    volumeText({ domain: next.domain, name: each === true ? `${volume}.*` : volume });
  const empty = added.filter((mount) =>
    first(mount).some((use) => volumeOf(state, use)?.isNew ?? !volumeOf(state, use)),
  );
  return empty.map(
    (mount) => `volume ${text(mount)} is new: existing data in ${mount.path} is not copied into it`,
  );
}
