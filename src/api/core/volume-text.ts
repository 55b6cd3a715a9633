/** The facts of a volume in words, for the command line and the terminal UI. */
import type { Millis } from '../../model/ids.ts';
import type { VolumeView } from './volume-routes.ts';
import { roughSpan, sizeOf } from './words.ts';

export interface VolumeFact {
  /** The title of its column in a list. */
  readonly title: string;
  /** Its label on the page of one volume. */
  readonly label: string;
  readonly align?: 'right';
  /** Empty: there is nothing to say. */
  cell(volume: VolumeView, now: Millis): string;
  /** The same at length. Absent: `cell` says all. */
  long?(volume: VolumeView, now: Millis): string;
}

export function sizeText(bytes: number | undefined): string {
  if (bytes === undefined) return '-';
  return bytes < 2 ** 20 ? `${Math.ceil(bytes / 1_024)}K` : sizeOf(bytes / 2 ** 20);
}

function homeText({ home, homeState, driver }: VolumeView): string {
  if (driver !== undefined) return `any cell (${driver.options['type'] ?? driver.name})`;
  if (home === undefined) return 'none yet';
  return homeState === 'present' ? home : `${home} (${homeState})`;
}

function copyAge({ sets }: VolumeView, now: Millis): string {
  const copy = sets.findLast(({ kind }) => kind === 'standby');
  return copy === undefined ? '' : roughSpan(now - copy.at);
}

const usersText = ({ users }: VolumeView): string => users.map(({ guid }) => guid).join(', ');

/** The columns of `skep volumes`, and the lines of `skep volume show`. */
export const volumeFacts: readonly VolumeFact[] = [
  { title: 'HOME', label: 'Home', cell: homeText },
  { title: 'SIZE', label: 'Size', align: 'right', cell: ({ bytes }) => sizeText(bytes) },
  { title: 'FREE', label: 'Free', align: 'right', cell: ({ freeBytes }) => sizeText(freeBytes) },
  { title: 'COPY', label: 'Copy', align: 'right', cell: copyAge },
  { title: 'USED BY', label: 'Used by', cell: usersText },
];
