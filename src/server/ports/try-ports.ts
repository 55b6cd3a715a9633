/** Has hosts test the ports they need on each other. A port is considered open only if a packet arrived. */
import type { TraceStep } from '../../api/networking/service-shapes.ts';
import { check } from '../../api/status/doctor-shapes.ts';
import type { ArrivedTry } from '../../api/status/port-tries.ts';
import { splitPort } from '../../model/address.ts';
import type { CellId } from '../../model/ids.ts';
import type { RouteSpec } from '../../model/route.ts';
import { type Asking, askCells, toEach } from '../ask-cell.ts';
import type { ApiContext, Handler } from '../context.ts';
import { portChecks, portSteps, type TriedPort, type Tries } from './core/findings.ts';
import {
  hostsMax,
  isNoted,
  type NeededPort,
  routePorts,
  serverPorts,
  servicePorts,
  tryingCells,
} from './core/needed-ports.ts';

/** A probe takes up to 2 s, and the host may be busy. */
const deadlineMs = 6_000;
/** The resolution of the ages that the kernel reports. */
export const tickMs = 20;

/**
 * Tests all ports, then retries the failures. A busy host may drop packets, and reloading its rules clears the record
 * of arrivals.
 */
export async function tryTwice(
  asking: Asking,
  needed: readonly NeededPort[],
  signal: AbortSignal,
): Promise<Tries> {
  const first = await tryOnce(asking, needed, signal);
  const open = first.tried.filter(({ problem }) => problem === '');
  const failed = first.tried.filter(({ problem }) => problem !== '');
  const second = await tryOnce(asking, failed, signal);

  const silent = new Map([...first.silent, ...second.silent].map((one) => [one.cellId, one]));
  return { tried: [...open, ...second.tried], silent: [...silent.values()] };
}

async function tryOnce(asking: Asking, needed: readonly NeededPort[], signal: AbortSignal): Promise<Tries> {
  const startedAt = asking.clock.monotonic();
  const questions = [...Map.groupBy(needed, ({ from }) => from.cellId)].map(([cellId, ports]) => ({
    cellId,
    ports,
    params: { tries: ports.map(({ address, port, protocol }) => ({ address, port, protocol })) },
  }));
  const senders = await askCells(asking, 'tryPorts', questions, signal, deadlineMs);
  const sent = senders.answers.flatMap(({ ports, answer }) =>
    ports.map((port, place): TriedPort => ({ ...port, problem: answer[place] ?? 'not tested' })),
  );

  const noting = new Set(sent.filter(isNoted).map(({ to }) => to as CellId));
  const receivers = await askCells(asking, 'arrivedTries', toEach(noting, {}), signal, deadlineMs);
  const ageMaxMs = asking.clock.monotonic() - startedAt + tickMs;
  const arrivedAt = new Map<string, ArrivedTry[]>(
    receivers.answers.map(({ cellId, answer }) => [cellId, answer.filter(({ ageMs }) => ageMs <= ageMaxMs)]),
  );

  const tried = sent.flatMap((port) => (isNoted(port) ? withArrival(port, arrivedAt.get(port.to)) : port));
  const silent = new Map([...receivers.silent, ...senders.silent].map(({ cellId, why }) => [cellId, why]));
  return { tried, silent: [...silent].map(([cellId, why]) => ({ cellId, why })) };
}

/**
 * A firewall rejection can look like a closed port, so only the target knows whether a packet arrived. Empty if it did
 * not respond.
 */
function withArrival(tried: TriedPort, arrived: readonly ArrivedTry[] | undefined): TriedPort[] {
  if (arrived === undefined) return [];
  const hasArrived = arrived.some(
    ({ address, port, protocol }) =>
      address === tried.from.address && port === tried.port && protocol === tried.protocol,
  );
  return [{ ...tried, problem: hasArrived ? '' : `no packets arrived on port ${tried.port}` }];
}

/** For `skep why URL`. Empty if no other host can run the test. */
export async function tryRoute(
  context: ApiContext,
  route: RouteSpec,
  signal: AbortSignal,
): Promise<TraceStep[]> {
  const { state } = context.replica;
  return portSteps(await tryTwice(context, routePorts(state, tryingCells(state), [route]), signal));
}

const tryPorts: Handler<'tryPorts'> = async (context, _input, { signal }) => {
  // Accept a stale replica, since a blocked port may have broken quorum.
  const { state } = context.replica;
  const cells = tryingCells(state);
  const routes = [...state.edge.routes.values()].map(({ value }) => value);
  const needed = [
    ...serverPorts(state, cells),
    ...servicePorts(state, cells),
    ...routePorts(state, cells, routes),
  ];
  const port = splitPort(state.servers.get(context.server)?.value.apiAddress ?? '')?.port ?? 7_400;
  const checks = portChecks(await tryTwice(context, needed, signal), { name: context.server, port });
  if (cells.length === hostsMax && state.cells.size > hostsMax)
    checks.push(check('ports.more', 'unknown', `only ${hostsMax} of ${state.cells.size} hosts were tested`));
  return { checks };
};

export const portHandlers = { tryPorts };
