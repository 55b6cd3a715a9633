/** Shows times in the user's time zone. */

import { withTimes } from '../../api/moments.ts';
import { formatTime } from '../core/format.ts';
import type { Cli } from './cli.ts';

export const timeText = ({ io }: Cli, at: number): string =>
  formatTime(at, io.offsetMinutes(at)).slice(0, 19);

/** Formats the timestamps in the text as local time. */
export const withLocalTimes = (cli: Cli, text: string): string => withTimes(text, (at) => timeText(cli, at));
