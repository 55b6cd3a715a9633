/**
 * Tells a cell whether an instance that must stop may still work on a request of a route. The cell sees only
 * connections. The edge hosts know which of them carry a request, and which are idle or never end.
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

/** HAProxy tells ages in whole seconds, and sends requests over a connection that it has for another half second. */
const slackMs = 2_000;
/** When many instances stop together, they share the answers of the edge hosts for so long. */
const sharedMs = 500;
const deadlineMs = 3_000;

interface Look {
  readonly at: number;
  /** Undefined for a host that does not tell. */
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
  // Who does not tell may have such a request.
  return all.includes(undefined) ? { isOpen: true, waitMs } : { isOpen: count > 0, waitMs, count };
}

/**
 * The LRPs whose requests may be at this one. In an application a request continues from service to service. Those of
 * other services count only while another instance is ready, because a database must not be away for longer than needed.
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
  // The answers serve other cells too, so only the deadline ends a question.
  const { signal } = new AbortController();
  // A host that is lost would hold every update up for as long as it is away.
  const present = edgeHosts(replica.state).filter((cellId) => replica.state.cells.has(cellId));
  const answers = askCells(context, 'requests', toEach(present, {}), signal, deadlineMs).then((replies) => [
    ...replies.answers.map(({ answer }) => answer),
    ...replies.silent.map(() => undefined),
  ]);
  const next = { at: clock.monotonic(), answers };
  looks.set(replica, next);
  return next;
}
