/** Formats image rows for the CLI and the terminal UI. */

import type { ImageRow } from '../../api/images/image-list-routes.ts';
import { fullImageName, isExact } from '../../model/image-name.ts';

export const shortImageId = ({ id }: ImageRow): string => id.replace('sha256:', '').slice(0, 12);

/** The image's tags or, if it is untagged, its repository and short digest. */
export function imageTitle({ names }: ImageRow): string {
  const tags = new Set(names.filter((name) => !isExact(name)));
  return [...tags].join(', ') || (names[0]?.replace(/sha256:(.{12}).*/, '$1') ?? '(no name)');
}

export function imageUsers({ usedBy, keptFor, isUsed }: ImageRow): string {
  const used = usedBy.join(', ') || (isUsed ? 'a container' : '');
  return [used, keptFor.length > 0 && `kept for ${keptFor.join(', ')}`].filter(Boolean).join('; ');
}

/** @param typed a name or ID, in full or as displayed in a list */
export function isImageMeant(typed: string, row: ImageRow): boolean {
  const digits = /^(?:sha256:)?([a-f0-9]{12,64})$/.exec(typed)?.[1];
  if (digits !== undefined) return row.id.startsWith(`sha256:${digits}`);
  return row.names.some((name) => typed === imageTitle(row) || fullImageName(name) === fullImageName(typed));
}
