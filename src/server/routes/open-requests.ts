/**
 * Tells a cell whether a stopping instance may still be handling routed requests. The cell sees only connections; the
 * edge hosts know which carry a request and which are idle or long-lived.
 */

import type { CellRequestParams, CellRequestResult } from '../../api/cells/cell-protocol.ts';
import { type OpenRequests } from '../../api/networking/connection-shapes.ts';
import { requestWaitMsOf } from '../../model/cell-spec.ts';
import type { ProcessGuid } from '../../model/ids.ts';
import { edgeHosts } from '../../store/core/edge-hosts.ts';
import type { ClusterState } from '../../store/core/state.ts';
import type { Replica } from '../../store/replica.ts';
import { askCells, toEach } from '../ask-cell.ts';
import type { CellContext } from '../cell-report.ts';

/** HAProxy reports ages in whole seconds, and may reuse an existing connection for another half second. */
const slackMs = 2_000;
/** How long edge host responses are cached, so instances that stop together share them. */
const sharedMs = 500;
const deadlineMs = 3_000;

interface Look {
  readonly at: number;
  /** Undefined for a host that did not respond. */
  readonly answers: Promise<(OpenRequests | undefined)[]>;
}
const looks = new WeakMap<Replica, Look>();

type Context = Pick<CellContext, 'replica' | 'dispatcher' | 'clock'>;

export async function requestsForCell(
  context: Context,
  { guid, stoppingForMs }: CellRequestParams<'openRequests'>,
): Promise<CellRequestResult<'openRequests'>> {
  const { replica, clock } = context;
  const waitMs = requestWaitMsOf(replica.state.settings?.value);
  const guids = routedTo(replica.state, guid);
  if (guids.size === 0 || stoppingForMs >= waitMs) return { isOpen: false, waitMs };
  const { at, answers } = look(context);
  const leastAgeMs = stoppingForMs - (clock.monotonic() - at) - slackMs;
  const all = await answers;
  const count = all
    .flatMap((answer) => answer?.open ?? [])
    .filter((one) => guids.has(one.guid) && one.ageMs >= leastAgeMs)
    .reduce((sum, one) => sum + one.count, 0);
  // An unresponsive host may have open requests.
  return all.includes(undefined) ? { isOpen: true, waitMs } : { isOpen: count > 0, waitMs, count };
}

/**
 * Returns the routed LRPs whose requests may have reached this one, since requests pass between an application's
 * services. Others are included only while another instance is ready, so a database's downtime is not extended.
 */
function routedTo(state: ClusterState, guid: ProcessGuid): ReadonlySet<string> {
  const domainOf = (one: ProcessGuid): string => state.desired.get(one)?.value.domain ?? '';
  const isReplaced = [...(state.actual.get(guid)?.values() ?? [])].some(
    ({ ordinary }) =>
      ordinary?.value.state === 'RUNNING' && ordinary.value.routable && ordinary.value.retire === undefined,
  );
  const application = isReplaced && state.applications.has(domainOf(guid)) ? domainOf(guid) : undefined;
  const routed = [...state.edge.routes.values()].flatMap(({ value }) =>
    value.protocol === 'http' ? [...value.targets, value.forwardAuth].flatMap((one) => one?.guid ?? []) : [],
  );
  return new Set(routed.filter((one) => one === guid || domainOf(one) === application));
}

function look(context: Context): Look {
  const { replica, clock } = context;
  const last = looks.get(replica);
  if (last !== undefined && clock.monotonic() - last.at < sharedMs) return last;
  // Other cells share the responses, so only the deadline aborts the query.
  const { signal } = new AbortController();
  // Skip lost hosts, which would delay every update until they return.
  const present = edgeHosts(replica.state).filter((cellId) => replica.state.cells.has(cellId));
  const answers = askCells(context, 'requests', toEach(present, {}), signal, deadlineMs).then((replies) => [
    ...replies.answers.map(({ answer }) => answer),
    ...replies.silent.map(() => undefined),
  ]);
  const next = { at: clock.monotonic(), answers };
  looks.set(replica, next);
  return next;
}
