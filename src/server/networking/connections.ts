/** Asks cells about services: their open connections, and where they listen. Cells look only when somebody asks. */

import type { ServiceView } from '../../api/networking/service-shapes.ts';
import { serviceAddresses } from '../../model/cell.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { type Asking, askCells, toEach } from '../ask-cell.ts';

const deadlineMs = 2_000;

/**
 * Asks the cells of all ready instances. A service has no count if one of its cells does not tell.
 * Throws the reason of the signal.
 */
export async function withConnections(
  asking: Asking,
  services: readonly ServiceView[],
  cells: ClusterState['cells'],
  signal: AbortSignal,
): Promise<ServiceView[]> {
  const concerned = new Set(services.flatMap((one) => readyOf(one).map(({ cell }) => cell)));
  const asked = [...concerned].filter(
    (cell) => cells.get(cell)?.value.knows?.includes(serviceAddresses) === true,
  );
  const { answers } = await askCells(asking, 'connections', toEach(asked, {}), signal, deadlineMs);
  const counts = new Map(answers.flatMap(({ answer }) => Object.entries(answer.instances)));
  return services.map((service) => {
    const known = readyOf(service).map(({ instanceGuid }) => counts.get(instanceGuid));
    if (known.includes(undefined)) return service;
    return { ...service, connections: known.reduce<number>((sum, count = 0) => sum + count, 0) };
  });
}

/** Instances of one LRP nearly always listen alike, so the first few tell enough. */
const listeningMax = 16;

/** Where the ready instances listen, by instance guid. It lacks those whose cells do not tell. */
export async function listeningOf(
  asking: Asking,
  service: ServiceView,
  signal: AbortSignal,
): Promise<ReadonlyMap<string, readonly string[]>> {
  const questions = readyOf(service)
    .slice(0, listeningMax)
    .map(({ cell, instanceGuid }) => ({ cellId: cell, params: { instanceGuid } }));
  const { answers } = await askCells(asking, 'listening', questions, signal);
  return new Map(
    answers.flatMap(({ params, answer: { listens } }) =>
      listens === undefined ? [] : [[params.instanceGuid, listens]],
    ),
  );
}

const readyOf = ({ instances }: ServiceView): ServiceView['instances'] =>
  instances.filter(({ ready }) => ready);
