/** Lists the records that a rollback would make unreadable, because their format is new in this release. */

import { type NewerRecords, newerRecordsSchema } from '../../api/auth/server-shapes.ts';
import type { Volume } from '../../model/volume.ts';
import { volumeText } from '../../model/volume-use.ts';
import type { Kind } from '../../store/core/kinds.ts';
import { findNewerRecords, type NewerRecord } from '../../store/core/newer-records.ts';
import { currentState, type Handler } from '../context.ts';

/** The kinds for which the command has advice. Every other kind is listed by its key, in `others`. */
const lists: Partial<Record<Kind, keyof NewerRecords>> = {
  route: 'routes',
  desired: 'lrps',
  task: 'tasks',
  volume: 'volumes',
  settings: 'settings',
  httpsSettings: 'https',
  alertChannel: 'alerts',
  sink: 'sinks',
  schedule: 'schedules',
  follow: 'follows',
};

function nameOf({ kind, key, name = key, value }: NewerRecord): string {
  if (kind === 'volume') return volumeText(value as Volume);
  if (kind === 'settings') return 'requestWaitSeconds';
  if (kind === 'httpsSettings') return 'dnsProvider';
  return kind in lists ? name : key;
}

const listRecordsAfter: Handler<'listRecordsAfter'> = async (context, { query }, call) => {
  const records = findNewerRecords(await currentState(context, call.signal), query.format);
  const namesIn = (list: string): string[] =>
    records
      .filter(({ kind }) => (lists[kind] ?? 'others') === list)
      .map(nameOf)
      .sort();
  return Object.fromEntries(
    Object.keys(newerRecordsSchema.shape).map((list) => [list, namesIn(list)]),
  ) as NewerRecords;
};

const listNewerRecords: Handler<'listNewerRecords'> = (context, _input, call) =>
  listRecordsAfter(context, { query: { format: 2 } }, call);

export const newerRecordHandlers = { listRecordsAfter, listNewerRecords };
