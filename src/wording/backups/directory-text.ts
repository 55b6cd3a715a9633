/** Describes bind mounts for the plans of `skep backup to` and `skep up`. */

import { directoryText } from '../../model/backup-manifest.ts';
import { sizeText } from '../volumes/volume-text.ts';

/** A directory that could not be measured in time is probably large. */
export const directorySizeText = (directory: {
  host: string;
  path: string;
  bytes?: number | undefined;
}): string =>
  `${directoryText(directory)} (${directory.bytes === undefined ? 'too large to measure quickly' : sizeText(directory.bytes)})`;
