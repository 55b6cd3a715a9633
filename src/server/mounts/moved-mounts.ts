/** Changing a volume's mount path does not move its files, so a program may no longer find its data. */
import { volumeAbove } from '../../model/image-data.ts';
import { type Mounting, volumeMounts } from '../../model/volume-use.ts';

type Work = Pick<Mounting, 'mounts'>;

/** A `VOLUME` of the image in which the new instances start without their data. */
export interface MissedData {
  readonly path: string;
  readonly warning: string;
}

/** @param folders the `VOLUME`s of the image */
export function movedMounts(
  name: string,
  before: Work,
  next: Work,
  folders: readonly string[],
): MissedData[] {
  return [...new Set(folders)].flatMap((path) => {
    const [was, now] = [before, next].map(
      (work) => volumeAbove(work, path) ?? volumeMounts(work).find((mount) => mount.path === path),
    );
    if (now === undefined || was?.volume !== now.volume) return [];
    if (was.path === now.path || was.subpath !== now.subpath) return [];

    const isCorrected = now.path === path && now.subpath === undefined;
    const remedy = isCorrected
      ? `add subpath ${path.slice(was.path.length + 1)} to the new mount`
      : 'move the files within the volume';
    const warning = `${name} will not find its data in ${path}: volume ${now.volume} was mounted at ${was.path}, and mounting it at ${now.path} does not relocate its files. Keep the old mount, or ${remedy}`;
    return { path, warning };
  });
}
