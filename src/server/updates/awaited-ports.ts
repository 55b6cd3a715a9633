/** Finds the ports on which the old instances accept clients, so that an update can require the same of the new ones. */

import type { UpdateRequest } from '../../api/updates/update-shapes.ts';
import type { DesiredLrp } from '../../model/desired-lrp.ts';
import { isReady } from '../../model/instance-problem.ts';
import { aliasTarget } from '../../model/port-alias.ts';
import { lrpAt } from '../../store/core/definitions.ts';
import { activeRollout } from '../../store/core/rollouts.ts';
import { askCells } from '../ask-cell.ts';
import type { ApiContext } from '../context.ts';
import { instancesOf } from '../routes/ports.ts';
import { type ClientPort, portAliasesOf } from './core/client-ports.ts';

const askedInstancesMax = 2;

/** A port is not required if no host can tell whether an old instance listens on it. */
export async function findAwaitedPorts(
  context: ApiContext,
  before: DesiredLrp,
  { change, to }: UpdateRequest,
  clientPorts: readonly ClientPort[],
  signal: AbortSignal,
): Promise<number[]> {
  const { state } = context.replica;
  const next = { ...lrpAt(state, before, to ?? before.generation), ...change };
  if (next.healthcheck?.test || next.checks?.length || next.readinessChecks?.length) return [];

  const onHost = ({ ports, fixedPorts }: typeof next): number[] => [
    ...(ports ?? []),
    ...(fixedPorts ?? []).flatMap(({ containerPort, protocol }) => (protocol === 'udp' ? [] : containerPort)),
  ];
  const kept = onHost(before).filter((port) => onHost(next).includes(port));
  const ports = [...clientPorts, ...kept.map((port) => ({ from: port, to: port }))];
  if (ports.length === 0) return [];

  const questions = instancesOf(state, before.guid)
    .filter(isReady)
    .flatMap(({ cellId, instanceGuid, definition = 1 }) =>
      cellId && instanceGuid ? { cellId, definition, params: { instanceGuid } } : [],
    );
  const { answers } = await askCells(context, 'listening', questions.slice(0, askedInstancesMax), signal);

  // An unfinished update may have stopped the old instances already.
  const inherited = activeRollout(state, before.guid)?.change?.awaitedPorts ?? [];
  const aliases = portAliasesOf(state, before.guid);
  const wasOpen = ({ from }: ClientPort): boolean =>
    inherited.includes(aliasTarget(aliases, before.generation, from)) ||
    answers.some(({ definition, answer }) =>
      answer.listens?.includes(`${aliasTarget(aliases, definition, from)}`),
    );
  return [...new Set(ports.filter(wasOpen).map((port) => port.to))];
}
