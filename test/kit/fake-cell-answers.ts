/** Builds the responses that the servers in fake-cell-server.ts send to a cell. */
import type { AssignedLrp, CellRequestName, CellRequestParams } from '../../src/api/cells/cell-protocol.ts';
import type { Socket } from '../../src/base/socket.ts';
import type { ActualLrp } from '../../src/model/actual-lrp.ts';
import type { DesiredLrp } from '../../src/model/desired-lrp.ts';
import { type CellId, instanceName } from '../../src/model/ids.ts';
import type { Task } from '../../src/model/task.ts';
import type { SocketPair } from './socket-pair.ts';

export interface Received {
  readonly server: string;
  readonly method: CellRequestName;
  readonly params: unknown;
}

export interface FakeSession {
  readonly server: string;
  readonly pair: SocketPair;
  readonly socket: Socket;
  /** The IDs of the assignments already sent. */
  sent: Set<string>;
  /** The containers in the last full metrics report. */
  measured: string[];
}

export type Mode = 'up' | 'down' | 'silent' | 'busy' | 'slow' | 'no-quorum';

interface Records {
  readonly cellId: CellId;
  readonly actuals: ReadonlyMap<string, ActualLrp>;
  readonly tasks: ReadonlyMap<string, Task>;
  readonly secretsStamp: string | undefined;
  readonly startTerms: Partial<AssignedLrp>;
  readonly keepsFailures: boolean;
  readonly knowsKept: boolean;
}

type Lrps = ReadonlyMap<string, DesiredLrp>;

/** Returns the cell's assignments, and records them on the link as sent. */
export function assignedOn(link: FakeSession, records: Records, all: Lrps, full: boolean) {
  const { cellId, secretsStamp, keepsFailures } = records;
  const lrps = [...records.actuals.values()].flatMap((actual) => {
    const desired = all.get(actual.guid);
    return actual.cellId === cellId && desired !== undefined
      ? [{ actual, desired, secretsStamp, ...records.startTerms }]
      : [];
  });
  const isOpen = (task: Task): boolean =>
    task.state === 'PENDING' || task.state === 'RUNNING' || (keepsFailures && task.failed);
  const tasks = [...records.tasks.values()].filter((task) => task.cellId === cellId && isOpen(task));
  const now = new Set<string>([
    ...lrps.map(({ actual }) => actual.instanceGuid ?? ''),
    ...tasks.map(({ guid }) => guid),
  ]);
  const gone = full ? [] : [...link.sent].filter((id) => !now.has(id));
  link.sent = now;
  return { lrps, tasks, gone };
}

export function confirmed(
  records: Records,
  all: Lrps,
  { instances, tasks, kept }: CellRequestParams<'confirm'>,
) {
  const held = instances.filter(
    (ref) => records.actuals.get(instanceName(ref.guid, ref.index))?.instanceGuid === ref.instanceGuid,
  );
  const running = tasks.filter(({ guid, attempt }) => {
    const task = records.tasks.get(guid);
    return task?.state === 'RUNNING' && task.attempt === attempt;
  });
  return {
    ...(kept === undefined || !records.knowsKept
      ? {}
      : { kept: kept.filter(({ guid }) => all.has(guid)).map((ref) => ref.instanceGuid) }),
    instances: held.map(({ instanceGuid }) => instanceGuid),
    tasks: running.map(({ guid }) => guid),
  };
}
