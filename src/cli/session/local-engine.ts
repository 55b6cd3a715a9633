/** The engine of the user's `docker` command. The adapter is run/local-engine.ts. */

import type { Layer } from '../../api/applications/container-data.ts';
import { ignoreNotFound, SkepError } from '../../base/core/errors.ts';
import {
  type Container,
  isPlainContainer,
  type Labels,
  type ServiceSpec,
  type Swarm,
  type SwarmService,
} from '../../compose/import/engine.ts';

export interface LocalEngine {
  get<T>(path: string): Promise<T>;
  /** Fails when the service has changed since it was read. */
  updateService(service: SwarmService, spec: ServiceSpec): Promise<void>;
  /** Resolves once the container has stopped. With `isForGood`, it stays stopped when the engine restarts. */
  stop(id: string, isForGood: boolean): Promise<void>;
  start(id: string): Promise<void>;
  readonly layer: (id: string) => Layer;
}

export interface EngineInfo {
  readonly Name?: string;
  readonly Swarm?: { readonly ControlAvailable?: boolean; readonly LocalNodeState?: string };
}

export async function readSwarm(engine: LocalEngine): Promise<Swarm> {
  const [services, tasks, nodes] = await Promise.all([
    engine.get<Swarm['services']>('/services'),
    engine.get<Swarm['tasks']>('/tasks'),
    engine.get<Swarm['nodes']>('/nodes'),
  ]);
  return { services, tasks, nodes };
}

export const notSwarmManagerError = ({ Swarm }: EngineInfo): SkepError =>
  new SkepError(
    'InvalidRequest',
    Swarm?.LocalNodeState === 'active'
      ? 'this host is not a Swarm manager'
      : 'this host is not part of a Swarm',
    { hint: "run this command on a manager node, where 'docker node ls' works" },
  );

export interface ListedContainer {
  readonly Id: string;
  readonly Names?: readonly string[];
  readonly State: string;
  readonly Labels?: Labels | null;
}

export const listContainers = (engine: LocalEngine): Promise<ListedContainer[]> =>
  engine.get('/containers/json?all=1');

/** Returns containers not managed by Swarm or Skep, including stopped ones. */
export async function readContainers(engine: LocalEngine): Promise<Container[]> {
  const containers: Container[] = [];
  for (const { Id, Labels, State } of await listContainers(engine)) {
    if (!isPlainContainer(Labels) || State === 'created') continue;
    const container = await engine.get<Container>(`/containers/${Id}/json`).catch(ignoreNotFound);
    if (container !== undefined) containers.push(container);
  }
  return containers;
}
