/** Handles a cell's requests: validates each one, runs its handler with a deadline and converts errors to responses. */

import {
  type CellRequestName,
  type CellRequestParams,
  type CellRequestResult,
  cellRequests,
} from '../../api/cells/cell-protocol.ts';
import { cellOfConsole } from '../../api/cells/console-shapes.ts';
import { withDeadline, within } from '../../base/clock.ts';
import { type ErrorBody, messageOf, SkepError } from '../../base/core/errors.ts';
import { defaults } from '../../model/defaults.ts';
import { writerMarks } from '../../model/host-features.ts';
import { encode } from '../../store/core/codec.ts';
import { eventKey, presenceKey } from '../../store/core/keys.ts';
import { mayLackNewFields } from '../../store/core/version-gate.ts';
import { unmetDependency } from '../applications/dependencies.ts';
import { type CellContext, slotOf } from '../cell-report.ts';
import { changeMirror } from '../failover/mirror/requests.ts';
import { renewPairs } from '../failover/permits.ts';
import { sourcesForCell } from '../images/registry-sources.ts';
import { targetOf } from '../log-sinks/targets.ts';
import { certificateForCell } from '../records/sealed.ts';
import { requestsForCell } from '../routes/open-requests.ts';
import { valueForCell } from '../secrets/values.ts';
import { openVolume, recordHostname, reportVolumes } from '../volumes/cell-requests.ts';
import { refuseMissedStart } from '../workloads/missed-starts.ts';
import { confirmClaims } from './cell-confirm.ts';
import { reportCrashed, reportStarted, reportStopped } from './cell-instances.ts';
import { reportTaskCompleted, reportTaskRejected, reportTaskStarted } from './cell-tasks.ts';

// Cells report who opened, joined or closed a console. The event key is derived from the report, so retries create no
// duplicates.

/** Throws `Unauthorized` for another cell's console. Store errors propagate. */
export async function recordConsole(
  context: CellContext,
  params: CellRequestParams<'consoleEvent'>,
): Promise<void> {
  const { type, session, subject, message, by } = params;
  const { cellId } = context;
  if (cellOfConsole(session) !== cellId) {
    throw new SkepError(
      'Unauthorized',
      `this connection belongs to host ${cellId}, which does not own console ${session}`,
      {
        field: 'session',
      },
    );
  }
  // Clamp the time in case the cell's clock is ahead. A future event would keep sorting as the newest.
  const at = Math.min(params.at, context.clock.now());
  const line = { v: 1, at, type, subject, message, cellId, actor: by } as const;
  const unique = `${session}-${type.slice('console.'.length)}`;
  await context.commits.commit({
    compare: [],
    puts: [{ key: eventKey(at, unique), value: encode('event', line) }],
  });
}

type Handlers = {
  readonly [N in CellRequestName]: (
    context: CellContext,
    params: CellRequestParams<N>,
  ) => Promise<CellRequestResult<N>>;
};

const handlers: Handlers = {
  register,
  heartbeat,
  started: (context, params) =>
    settledOnce(context, 'started', params, () =>
      reportStarted(context, params).then(() => recordHostname(context, params)),
    ).then(empty),
  crashed: (context, params) =>
    settledOnce(context, 'crashed', params, () => reportCrashed(context, params)).then(empty),
  stopped: (context, params) =>
    settledOnce(context, 'stopped', params, () => reportStopped(context, params)).then(empty),
  secret: valueForCell,
  startTask: (context, params) => reportTaskStarted(context, params).then(empty),
  completeTask: (context, params) => reportTaskCompleted(context, params).then(empty),
  rejectTask: (context, params) => reportTaskRejected(context, params).then(empty),
  certificate: certificateForCell,
  openRequests: requestsForCell,
  sources: sourcesForCell,
  sink: (context, params) => targetOf(context, params, context.signal),
  mayStart: (context, params) => refuseMissedStart(context, params).then(empty),
  unmetDependency,
  openVolume,
  renewPairs,
  changeMirror,
  reportVolumes,
  confirm: confirmClaims,
  consoleEvent: (context, params) => recordConsole(context, params).then(empty),
};

const empty = (): Record<string, never> => ({});

export const isInstanceReport = (method: CellRequestName): boolean =>
  method === 'started' || method === 'crashed' || method === 'stopped';

/**
 * A cell may resend a report when the response is slow. Duplicates share one result, because handling both would slow a
 * busy server further.
 */
function settledOnce(
  { reports }: CellContext,
  method: CellRequestName,
  params: object,
  report: () => Promise<void>,
): Promise<void> {
  const text = `${method} ${JSON.stringify(params)}`;
  const known = reports.get(text);
  if (known !== undefined) return known;
  const settling = report().finally(() => reports.delete(text));
  reports.set(text, settling);
  return settling;
}

export type CellAnswer = { readonly result: unknown } | { readonly error: ErrorBody };

/**
 * Handles one cell request. Unexpected errors are logged and returned as `Internal`.
 * @param waitedMs how long an instance report was queued
 */
export async function answerCellRequest(
  context: CellContext,
  method: CellRequestName,
  params: unknown,
  waitedMs = 0,
): Promise<CellAnswer> {
  try {
    return { result: await inTime(context, method, params, waitedMs) };
  } catch (error) {
    if (error instanceof SkepError) {
      context.log.debug('cell.request_refused', { method, code: error.code, reason: error.message });
      return { error: error.toBody() };
    }
    context.log.error('cell.request_failed', { method, reason: messageOf(error) });
    return { error: { code: 'Internal', message: `${method} failed: ${messageOf(error)}` } };
  }
}

function inTime(
  context: CellContext,
  method: CellRequestName,
  params: unknown,
  waitedMs: number,
): Promise<unknown> {
  const { clock } = context;
  const late = (ms: number) => (): Error => new SkepError('Timeout', `${method} timed out after ${ms} ms`);
  const { cellReportDeadlineMs: reportMs, cellRequestDeadlineMs: requestMs } = defaults;
  if (isInstanceReport(method)) {
    // By now the cell has stopped waiting, and will send the report again.
    if (waitedMs >= reportMs) throw late(reportMs)();
    // The handler keeps running after a timeout, and a resent report shares its result.
    return within(clock, reportMs - waitedMs, late(reportMs), handle(context, method, params));
  }
  // Heartbeats are frequent, so use the cheaper deadline with no abort signal. Their store calls time out on their own.
  if (method === 'heartbeat')
    return within(clock, requestMs, late(requestMs), handle(context, method, params));
  return withDeadline(clock, requestMs, context.signal, late(requestMs), (signal) =>
    handle({ ...context, signal }, method, params),
  );
}

/**
 * Validates the parameters and runs the handler. The cast is needed because the compiler cannot match a schema to its
 * handler.
 */
async function handle<N extends CellRequestName>(context: CellContext, method: N, params: unknown) {
  const parsed = cellRequests[method].params.safeParse(params);
  if (!parsed.success) {
    const issue = parsed.error.issues[0];
    const field = issue?.path.join('.');
    throw new SkepError('InvalidRequest', `${method}: ${field || 'params'}: ${issue?.message}`, { field });
  }
  return handlers[method](context, parsed.data as CellRequestParams<N>);
}

async function register(context: CellContext, params: CellRequestParams<'register'>) {
  const { presence } = params;
  if (presence.cellId !== context.cellId) {
    const message = `this connection belongs to host ${context.cellId}, not ${presence.cellId}`;
    throw new SkepError('Unauthorized', message, { field: 'presence.cellId' });
  }
  context.onPresence?.(presence);
  const options = { signal: context.signal };
  const { ttlMs = defaults.presenceTtlMs } = params;
  const lives = params.leaseId !== undefined && (await extendLease(context, params.leaseId));
  const leaseId =
    lives && params.leaseId !== undefined ? params.leaseId : await context.bbs.grantLease(ttlMs, options);
  const put = {
    key: presenceKey(context.cellId),
    value: encode('presence', { ...presence, leaseId, ...writerMarks }),
    leaseId,
  };
  // Not batched: an expired lease would fail every write in the batch.
  const [outcome] = await context.bbs.commit([{ compare: [], puts: [put] }], options);
  if (!outcome?.committed) throw new SkepError('Internal', 'etcd rejected an unconditional write');
  return { leaseId, ttlMs, revision: outcome.revision };
}

async function heartbeat(context: CellContext, params: CellRequestParams<'heartbeat'>) {
  const lives = await extendLease(context, params.leaseId);
  if (lives && isPresentAs(context, params.revision)) return {};
  const what = lives
    ? 'host registration was written by another request or an outdated server'
    : 'lease has expired';
  throw new SkepError('ResourceNotFound', `the ${what}: host ${context.cellId} must register again`);
}

/**
 * Returns false if the lease has expired or is not this cell's. Lease IDs are guessable, so without the check an
 * attacker could keep a dead cell's or leader's lease alive.
 */
async function extendLease(context: CellContext, leaseId: string): Promise<boolean> {
  const { bbs, replica, cellId, signal } = context;
  const isMine = replica.state.cells.get(cellId)?.value.leaseId === leaseId;
  return (isMine || (await storedLease(context)) === leaseId) && (await bbs.keepAlive(leaseId, { signal }));
}

/** Reads the cell's lease from the store, because the replica may be stale. */
async function storedLease({ bbs, cellId, signal }: CellContext): Promise<string | undefined> {
  const { records } = await bbs.read([presenceKey(cellId)], { signal });
  const slot = slotOf('presence', records[0]);
  return slot === undefined || slot === 'corrupt' ? undefined : slot.value.leaseId;
}

/** Whether the stored presence is complete and still at `revision`, as far as this server knows. */
function isPresentAs({ replica, cellId }: CellContext, revision: number): boolean {
  const { cells, revision: known } = replica.state;
  const stored = cells.get(cellId);
  return known < revision || (stored?.revision === revision && !mayLackNewFields(replica.state, stored));
}
