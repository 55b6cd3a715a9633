/** Handles a cell's report that a one-shot instance has exited. */

import type { CellRequestParams } from '../../api/cells/cell-protocol.ts';
import { type ActualLrp, crash } from '../../model/actual-lrp.ts';
import { instanceName } from '../../model/ids.ts';
import { complete, endingOf } from '../../model/one-shot.ts';
import { lrpOf } from '../../store/core/definitions.ts';
import { actualKey } from '../../store/core/keys.ts';
import type { Versioned } from '../../store/core/versioned.ts';
import { type CellContext, type Decision, eventPuts } from '../cell-report.ts';
import { wouldHaveRecovered } from '../failover/mirror/restarts.ts';
import { put } from '../write.ts';
import { briefCause } from './crash-line.ts';

/**
 * Returns undefined if the exit should be handled as a normal crash.
 *
 * @param record the cell's claim: the ordinary record, or a suspect with no replacement
 * @param old the instance being replaced
 */
export function endingDecision(
  context: CellContext,
  { instanceGuid, reason, crashCause }: CellRequestParams<'crashed'>,
  record: Versioned<ActualLrp>,
  old: ActualLrp | undefined,
): Decision | undefined {
  const { guid, index, definition = 1, retire } = record.value;
  const lrp = lrpOf(context.replica.state, record.value);
  const ending = endingOf(lrp, crashCause);
  if (ending === undefined || retire !== undefined) return undefined;
  if (wouldHaveRecovered(context.replica.state, record.value, crashCause)) return undefined;
  // The old version is still running, so this is a long-running service. An update that exits immediately must not
  // replace it.
  if (lrp?.completes === 'may' && old !== undefined && (old.definition ?? 1) !== definition) return undefined;
  const { cellId } = context;
  const now = context.clock.now();
  const crashed = crash(
    { ...record.value, presence: 'ORDINARY' },
    { instanceGuid, cellId },
    reason,
    now,
    crashCause,
  );
  if (!crashed.ok) return undefined;
  const subject = instanceName(guid, index);
  const earlierAt = crashCause?.isEarlier === true ? crashCause.endedAt : undefined;
  const message =
    earlierAt === undefined ? `completed on ${cellId}` : 'already completed, so it was not run again';
  const [next, line] =
    ending === 'completed'
      ? ([
          complete(record.value, { definition, at: earlierAt ?? now, cellId }, now),
          { type: 'instance.completed', subject, message },
        ] as const)
      : ([
          { ...crashed.next, state: 'CRASHED', isFinal: true },
          {
            type: 'instance.crashed',
            subject,
            message: `${reason}; it will not be retried automatically`,
            cause: briefCause(crashCause, record.value, { isFinal: true }),
          },
        ] as const);
  const key = actualKey(guid, index);
  const isSuspect = record.key !== key;
  const compare = [
    { key: record.key, revision: record.revision },
    ...(isSuspect ? [{ key, revision: 0 }] : []),
  ];
  const puts = [put(key, next), ...eventPuts(context, line)];
  return { kind: 'write', mutation: { compare, puts, deletes: isSuspect ? [record.key] : [] } };
}
