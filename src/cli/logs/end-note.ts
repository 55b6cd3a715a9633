/** The note at the end of a log: how its container ended, and when the instance is started again. */
import { describeEnd, type LogEnd } from '../../api/cells/log-end.ts';
import type { ActualLrp } from '../../model/actual-lrp.ts';
import { formatTime } from '../core/format.ts';
import type { Cli } from '../session/cli.ts';
import type { LogOrigin } from './log-printer.ts';

/** @param record the instance's record; omitted for tasks */
export function endNote({ io }: Cli, { name, cellId }: LogOrigin, end: LogEnd, record?: ActualLrp): string {
  const timeOf = (at: number): string => formatTime(at, io.offsetMinutes(at)).slice(11, 19);
  return describeEnd(end, { name, cellId, record, now: io.clock.now(), timeOf });
}
