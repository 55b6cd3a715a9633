/**
 * Read-only WebSockets. `/v1/watch` sends a snapshot of one kind of row, then each changed row in full.
 * `/v1/events/stream` tails the event log.
 */
import { z } from 'zod';
import { type Caller, seesValues } from '../../api/access.ts';
import type { WatchMessage, WatchQuery } from '../../api/endpoints.ts';
import { pause } from '../../base/clock.ts';
import type { Socket } from '../../base/socket.ts';
import { defaults } from '../../model/defaults.ts';
import { isAbout } from '../../model/event.ts';
import type { CellId, ProcessGuid, TaskGuid } from '../../model/ids.ts';
import { withoutValues } from '../../rules/hidden-values.ts';
import type { ClusterState, Touched } from '../../store/core/state.ts';
import { ownInstances } from '../access/sockets.ts';
import type { ApiContext } from '../context.ts';
import { instanceWithPull, lrpsTouched, startingOn, tasksTouched, taskWithPull } from '../images/pulls.ts';
import { cellView, lrpView } from '../views/rows.ts';
import { createOutbox } from './outbox.ts';

/** Keeps messages small enough for a WebSocket. The remaining rows of a large list follow as changes. */
const rowsMax = 5_000;
const staleCheckMs = 250;

type Row = { key: string; row?: unknown };

/** Serves one client until it disconnects. */
export async function serveWatch(
  context: ApiContext,
  query: WatchQuery,
  socket: Socket,
  caller: Caller,
): Promise<void> {
  const { replica, clock, log } = context;
  const outbox = createOutbox(socket, defaults.slowConsumerMaxPending, log);
  const view = views[query.kind];
  // Skip redaction for instances: they have no variables and are too numerous to scan.
  const isShown = seesValues(caller) || query.kind === 'instances';
  const send = (message: WatchMessage): void => outbox.push(isShown ? message : withoutValues(message));
  const onCell = cellFilter(query);
  const shown = ownInstances(context, caller);
  const sendSnapshot = (): void => {
    const rows = onCell(shown(view.all(replica.state, query.guid)), true);
    for (const message of snapshotMessages(replica.state, rows)) send(message);
  };
  sendSnapshot();
  const unsubscribe = replica.subscribe((touched, state) => {
    if (touched.all) return sendSnapshot();
    const rows = [...onCell(shown(view.changed(state, touched, query.guid)), false)];
    if (rows.length > 0) send({ type: 'change', revision: state.revision, rows });
  });
  let toldStale = '';
  const over = new AbortController();
  const tellStale = async (): Promise<void> => {
    do {
      await replica.untilCurrent();
      const reason = replica.staleReason ?? '';
      if (reason !== toldStale) send({ type: 'stale', reason });
      toldStale = reason;
    } while (await pause(clock, staleCheckMs, over.signal));
  };
  const telling = tellStale();
  try {
    await drainUntilClosed(socket);
  } finally {
    over.abort();
    unsubscribe();
  }
  await telling;
}

/** Tracks the rows sent to the client, because a row that has left the cell no longer refers to it. */
function cellFilter({ kind, cell }: WatchQuery): (rows: Iterable<Row>, isAll: boolean) => Iterable<Row> {
  if (cell === undefined || (kind !== 'instances' && kind !== 'tasks')) return (rows) => rows;
  const sent = new Set<string>();
  return function* (rows, isAll) {
    if (isAll) sent.clear();
    for (const { key, row } of rows) {
      if ((row as { readonly cellId?: string } | undefined)?.cellId === cell) {
        sent.add(key);
        yield { key, row };
      } else if (sent.delete(key)) yield { key };
    }
  };
}

/** Reads and discards client messages, so that pings keep working. */
async function drainUntilClosed(socket: Socket): Promise<void> {
  for await (const _message of socket.messages);
  await socket.closed;
}

function* snapshotMessages(state: ClusterState, rows: Iterable<Row>): Generator<WatchMessage> {
  let type: 'snapshot' | 'change' = 'snapshot';
  let batch: { key: string; row: unknown }[] = [];
  for (const { key, row } of rows) {
    if (batch.length === rowsMax) {
      yield { type, revision: state.revision, rows: batch };
      type = 'change';
      batch = [];
    }
    batch.push({ key, row });
  }
  if (batch.length > 0 || type === 'snapshot') yield { type, revision: state.revision, rows: batch };
}

interface View {
  all(state: ClusterState, guid: string | undefined): Iterable<Row>;
  changed(state: ClusterState, touched: Touched, guid: string | undefined): Row[];
}

const instancesView: View = {
  *all(state, guid) {
    const guids = guid === undefined ? state.actual.keys() : [guid as ProcessGuid];
    for (const each of guids) {
      for (const index of state.actual.get(each)?.keys() ?? []) {
        for (const row of instanceRows(state, each, index)) if (row.row !== undefined) yield row;
      }
    }
  },
  changed(state, touched, guid) {
    const rows: Row[] = [];
    for (const [each, indexes] of touched.lrps) {
      if (guid !== undefined && each !== guid) continue;
      for (const index of indexes) if (index >= 0) rows.push(...instanceRows(state, each, index));
    }
    for (const one of startingOn(state, touched)) {
      if (guid === undefined || one.guid === guid) rows.push(...instanceRows(state, one.guid, one.index));
    }
    return rows;
  },
};

/** An empty slot produces a deleted row. */
function instanceRows(state: ClusterState, guid: ProcessGuid, index: number): Row[] {
  const slots = state.actual.get(guid)?.get(index);
  return [
    { key: `${guid}/${index}`, row: slots?.ordinary && instanceWithPull(state, slots.ordinary.value) },
    { key: `${guid}/${index}/suspect`, row: slots?.suspect?.value },
    { key: `${guid}/${index}/evacuating`, row: slots?.evacuating?.value },
  ];
}

/** For kinds with one row for each key. */
function keyedView<K extends string>(
  keys: (state: ClusterState) => Iterable<K>,
  touchedKeys: (touched: Touched, state: ClusterState) => Iterable<K>,
  row: (state: ClusterState, key: K) => unknown,
): View {
  return {
    *all(state, only) {
      for (const key of keys(state)) {
        if (only === undefined || key === only) yield { key, row: row(state, key) };
      }
    },
    changed(state, touched, only) {
      const mine = [...touchedKeys(touched, state)].filter((key) => only === undefined || key === only);
      return mine.map((key) => ({ key, row: row(state, key) }));
    },
  };
}

const views: Readonly<Record<WatchQuery['kind'], View>> = {
  instances: instancesView,
  lrps: keyedView<ProcessGuid>(
    (state) => state.desired.keys(),
    lrpsTouched,
    (state, guid) => {
      const desired = state.desired.get(guid)?.value;
      return desired && lrpView(state, desired);
    },
  ),
  tasks: keyedView<TaskGuid>(
    (state) => state.tasks.keys(),
    tasksTouched,
    (state, guid) => {
      const task = state.tasks.get(guid)?.value;
      return task && taskWithPull(state, task);
    },
  ),
  cells: keyedView<CellId>(
    (state) => state.cells.keys(),
    (touched) => new Set([...touched.cells, ...touched.assignments.keys()]),
    (state, id) => cellView(state, id),
  ),
};

/** `since` is the ID of the client's last event. Use '' to start from the oldest, or omit it for new events only. */
export const eventStreamQuerySchema = z.object({
  since: z.string().optional(),
  subject: z.string().optional(),
});
type EventStreamQuery = z.infer<typeof eventStreamQuerySchema>;

/** Serves one client until it disconnects. */
export async function serveEvents(
  context: ApiContext,
  query: EventStreamQuery,
  socket: Socket,
  caller: Caller,
): Promise<void> {
  const { replica, log } = context;
  // Leave capacity for replaying the whole event log plus new events.
  const outbox = createOutbox(socket, defaults.eventsMax + defaults.slowConsumerMaxPending, log);
  let newest = [...replica.state.events.keys()].at(-1) ?? '';
  const send = (id: string): void => {
    const event = replica.state.events.get(id);
    if (event === undefined) return;
    if (id > newest) newest = id;
    if (!isAbout(event, query.subject)) return;
    const row = { id, ...event };
    outbox.push(seesValues(caller) ? row : withoutValues(row));
  };
  const sendAfter = (since: string): void => {
    for (const id of replica.state.events.keys()) if (id > since) send(id);
  };
  if (query.since !== undefined) sendAfter(query.since);
  const unsubscribe = replica.subscribe((touched) => {
    if (touched.all) sendAfter(newest);
    else for (const id of touched.events) send(id);
  });
  try {
    await drainUntilClosed(socket);
  } finally {
    unsubscribe();
  }
}
