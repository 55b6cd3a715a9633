/** Finds the volume that a request names. */
import { SkepError } from '../../base/core/errors.ts';
import { didYouMean } from '../../base/core/words.ts';
import type { Volume } from '../../model/volume.ts';
import { type VolumeId, volumeText } from '../../model/volume-use.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { volumeOf } from '../../store/core/volumes.ts';

export function noSuchVolume(state: ClusterState, id: VolumeId): SkepError {
  const all = [...state.volumes.all.values()].map(({ value }) => value);
  const alike = all.filter(({ name }) => name === id.name || name.startsWith(`${id.name}.`)).map(volumeText);
  const hint =
    alike.length > 0
      ? `did you mean ${alike.sort().slice(0, 3).join(' or ')}?`
      : (didYouMean(volumeText(id), all.map(volumeText)) ?? '`skep volumes` lists the volumes');
  return new SkepError('ResourceNotFound', `volume "${volumeText(id)}" not found`, { field: 'name', hint });
}

export function existingVolume(state: ClusterState, id: VolumeId): Volume {
  const volume = volumeOf(state, id);
  if (volume === undefined) throw noSuchVolume(state, id);
  return volume;
}
