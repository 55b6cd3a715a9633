/** Finds the ports on which the old instances accept clients, so that an update can require the same of the new ones. */

import { defaults } from '../../model/defaults.ts';
import type { DesiredLrp } from '../../model/desired-lrp.ts';
import { isReady } from '../../model/instance-problem.ts';
import { aliasTarget } from '../../model/port-alias.ts';
import { lrpAt } from '../../store/core/definitions.ts';
import { activeRollout } from '../../store/core/rollouts.ts';
import { askCells } from '../ask-cell.ts';
import type { ApiContext } from '../context.ts';
import { type ClientPort, otherClientPorts, portAliasesOf } from '../networking/core/client-ports.ts';
import { instancesOf } from '../routes/ports.ts';
import type { PinnedRequest } from './update-request.ts';

const askedInstancesMax = 2;

/**
 * If no host responds, every port is required, so that a busy host cannot turn the check off. A port is not required if
 * no old instance is running, or if its host cannot see the container's sockets.
 */
export async function findAwaitedPorts(
  context: ApiContext,
  before: DesiredLrp,
  request: PinnedRequest,
  clientPorts: readonly ClientPort[],
  signal: AbortSignal,
): Promise<number[]> {
  const { state } = context.replica;
  const { change, to, service = before.service, nextRoutes } = request;
  const next = { ...lrpAt(state, before, to ?? before.generation), ...change, service };
  if (next.healthcheck?.test || next.checks?.length || next.readinessChecks?.length) return [];

  const ports = [...clientPorts, ...otherClientPorts(before, next, nextRoutes)];
  if (ports.length === 0) return [];

  const { answers, silent } = await askOldInstances(context, before, signal);
  const seen = answers.filter(({ answer }) => answer.listens !== undefined);
  const isUnknown = seen.length === 0 && silent.length > 0;

  // The previous update may have stopped the old instances, or restarted them so recently that they do not listen yet.
  const isSettled = answers.some(({ since, at }) => at - since >= defaults.startTimeoutMs);
  const previous = isSettled ? activeRollout(state, before.guid) : state.rollouts.get(before.guid)?.value;
  const inherited = previous?.change?.awaitedPorts ?? [];

  const aliases = portAliasesOf(state, before.guid);
  const wasOpen = ({ from }: ClientPort): boolean =>
    isUnknown ||
    inherited.includes(aliasTarget(aliases, before.generation, from)) ||
    seen.some(({ definition, answer }) =>
      answer.listens?.includes(`${aliasTarget(aliases, definition, from)}`),
    );
  return [...new Set(ports.filter(wasOpen).map((port) => port.to))];
}

function askOldInstances(context: ApiContext, { guid }: DesiredLrp, signal: AbortSignal) {
  const questions = instancesOf(context.replica.state, guid)
    .filter(({ state }) => state === 'RUNNING')
    .toSorted((a, b) => Number(isReady(b)) - Number(isReady(a)))
    .flatMap(({ cellId, instanceGuid, since, definition = 1 }) =>
      cellId && instanceGuid ? { cellId, definition, since, params: { instanceGuid } } : [],
    )
    .slice(0, askedInstancesMax);
  return askCells(context, 'listening', questions, signal, defaults.cellRequestDeadlineMs);
}
