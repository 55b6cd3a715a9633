/** Lists the records that a rollback would make unreadable, because their format is new in this release. */

import { currentFormat } from '../../model/release.ts';
import { volumeText } from '../../model/volume-use.ts';
import { formatOf } from '../../store/core/formats.ts';
import type { Kind } from '../../store/core/kinds.ts';
import type { Versioned } from '../../store/core/versioned.ts';
import { currentState, type Handler } from '../context.ts';

const newer = <T extends object>(kind: Kind, records: Iterable<Versioned<T>>): Versioned<T>[] =>
  [...records].filter(({ value }) => formatOf(kind, value) === currentFormat);

/** Revisions are left out, because the services have what runs now. */
const listNewerRecords: Handler<'listNewerRecords'> = async (context, _input, call) => {
  const { desired, volumes, migrations, cellSpecs, clusterBackup } = await currentState(context, call.signal);
  const others = [
    ...newer('migration', migrations.values()),
    ...newer('cellSpec', cellSpecs.values()),
    ...newer('clusterBackup', clusterBackup ? [clusterBackup] : []),
  ];
  return {
    lrps: newer('desired', desired.values())
      .map(({ value }) => value.guid)
      .sort(),
    volumes: newer('volume', volumes.all.values())
      .map(({ value }) => volumeText(value))
      .sort(),
    others: others.map(({ key }) => key).sort(),
  };
};

export const newerRecordHandlers = { listNewerRecords };
