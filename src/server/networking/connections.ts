/** Queries cells on demand for a service's open connections and listening ports. */

import type { ServiceView } from '../../api/networking/service-shapes.ts';
import { hostHas } from '../../model/host-features.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { type Asking, askCells, toEach } from '../ask-cell.ts';

const deadlineMs = 2_000;

/**
 * Queries the cells of all ready instances. A service gets no count if any of its cells does not respond. Throws on
 * abort.
 */
export async function withConnections(
  asking: Asking,
  services: readonly ServiceView[],
  cells: ClusterState['cells'],
  signal: AbortSignal,
): Promise<ServiceView[]> {
  const concerned = new Set(services.flatMap((one) => readyOf(one).map(({ cell }) => cell)));
  const asked = [...concerned].filter((cell) => hostHas(cells.get(cell)?.value, 'serviceNetworking'));
  const { answers } = await askCells(asking, 'connections', toEach(asked, {}), signal, deadlineMs);
  const counts = new Map(answers.flatMap(({ answer }) => Object.entries(answer.instances)));
  return services.map((service) => {
    const known = readyOf(service).map(({ instanceGuid }) => counts.get(instanceGuid));
    if (known.includes(undefined)) return service;
    return { ...service, connections: known.reduce<number>((sum, count = 0) => sum + count, 0) };
  });
}

/** An LRP's instances nearly always listen on the same ports, so a sample is enough. */
const listeningMax = 16;

/** Returns the ready instances' listening addresses by instance guid, omitting those whose cells do not report them. */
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
