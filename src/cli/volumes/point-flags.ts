/** How commands select a restore point. */

import type { PointChoice, RestorePoint } from '../../api/volumes/restore-points.ts';
import { pointText, searchWarnings } from '../../api/volumes/restore-points.ts';
import { SkepError } from '../../base/core/errors.ts';
import type { VolumeId } from '../../model/volume-use.ts';
import { volumeText } from '../../model/volume-use.ts';
import { backupCaveats } from '../../wording/volumes/backup-text.ts';
import { parseTime } from '../core/period.ts';
import type { Cli } from '../session/cli.ts';
import { withLocalTimes } from '../session/local-times.ts';
import { parseVolume } from './find.ts';

export const pointArgument = [
  '<volume>',
  'NAME or APPLICATION/NAME; append @POINT to select a backup or copy',
] as const;

export const atOption = [
  '--at <time>',
  'use the latest restore point at or before this time, such as 14:04',
] as const;

export const pointHelp = `
The default source is the latest backup. To select another, use --at or one of these:
  VOLUME@ID        a backup in 'skep volume backups', or a snapshot in 'skep volume show'
  VOLUME@standby   the standby copy
  VOLUME@EPOCH     an old copy in 'skep volume show'`;

/** A time that a server has just printed may be ahead of this machine's clock. */
const clockSkewMs = 60_000;

/** Times are displayed in whole seconds, so this includes the rest of the second. */
export function parseAt({ io }: Cli, text: string | undefined): number | undefined {
  if (text === undefined) return undefined;
  const at = parseTime('--at', text, { now: io.clock.now(), offsetMinutes: io.offsetMinutes });
  if (at > io.clock.now() + clockSkewMs)
    throw new SkepError('InvalidRequest', `--at: ${JSON.stringify(text)} is in the future`, {
      field: '--at',
      hint: 'check the date and time zone, or omit --at to use the latest backup',
    });
  return at % 1_000 === 0 ? at + 999 : at;
}

export function parsePoint(
  cli: Cli,
  text: string,
  at: string | undefined,
): { params: VolumeId; choice: PointChoice } {
  const [name = '', point] = text.split(/@(.*)/s);
  return { params: parseVolume(name), choice: { point, at: parseAt(cli, at) } };
}

export function printPoint(cli: Cli, id: VolumeId, point: RestorePoint): void {
  cli.note(withLocalTimes(cli, `Using ${pointText(volumeText(id), point)}.`));
  for (const text of point.backup ? backupCaveats(point.backup) : searchWarnings(point))
    cli.warn(`Warning: ${text}.`);
}
