/** The records that a rollback would take from the cluster, because only this release reads their format. */

import { newestFormat } from '../../model/capabilities.ts';
import { volumeText } from '../../model/volume-use.ts';
import { formatOf } from '../../store/core/codec.ts';
import type { Kind } from '../../store/core/kinds.ts';
import { currentState, type Handler } from '../context.ts';

const listNewerRecords: Handler<'listNewerRecords'> = async (context, _input, call) => {
  const state = await currentState(context, call.signal);
  const { edge, desired, tasks, volumes, settings, alertChannels } = state;
  const isNewer = (kind: Kind, record: { value: object } | undefined): boolean =>
    record !== undefined && formatOf(kind, record.value) === newestFormat;
  const names = (kind: Kind, records: ReadonlyMap<string, { value: object }>): string[] =>
    [...records].flatMap(([name, record]) => (isNewer(kind, record) ? name : [])).sort();
  return {
    routes: names('route', edge.routes),
    lrps: names('desired', desired),
    tasks: names('task', tasks),
    volumes: [...volumes.all.values()].flatMap((one) =>
      isNewer('volume', one) ? volumeText(one.value) : [],
    ),
    settings: isNewer('settings', settings) ? ['requestWaitSeconds'] : [],
    https: isNewer('httpsSettings', edge.https) ? ['dnsProvider'] : [],
    alerts: [...alertChannels.keys()].sort(),
    sinks: [...state.sinks.keys()].sort(),
  };
};

export const newerRecordHandlers = { listNewerRecords };
