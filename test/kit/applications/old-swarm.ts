/** Docker API responses for services and containers, for import and takeover tests. */
import type {
  Container,
  ServiceSpec,
  SwarmService,
  SwarmTask,
  TaskContainer,
} from '../../../src/compose/import/engine.ts';

/** A service of the stack `shop`. Its id is its name. */
export function oldService(
  key: string,
  container: TaskContainer = {},
  more: Partial<ServiceSpec> = {},
): SwarmService {
  const Spec = {
    Name: `shop_${key}`,
    Labels: { 'com.docker.stack.namespace': 'shop' },
    Mode: { Replicated: { Replicas: 1 } },
    ...more,
    TaskTemplate: { ContainerSpec: { Image: `${key}:1`, ...container }, ...more.TaskTemplate },
  };
  return { ID: Spec.Name, Version: { Index: 1 }, Spec };
}

export const oldTask = ({ ID, Spec }: SwarmService, NodeID: string): SwarmTask => ({
  ServiceID: ID,
  NodeID,
  Spec: Spec.TaskTemplate,
  Status: { State: 'running', ContainerStatus: { ContainerID: `${ID}-on-${NodeID}` } },
});

/** A running container of the Compose project `shop`. */
export function oldContainer(key: string, more: Partial<Container> = {}): Container {
  const Labels = {
    'com.docker.compose.project': 'shop',
    'com.docker.compose.service': key,
    ...more.Config?.Labels,
  };
  return {
    Id: 'abcdef0123456789',
    Name: `/shop-${key}-1`,
    Image: 'sha256:1',
    State: { Running: true },
    HostConfig: {},
    ...more,
    Config: { Image: `${key}:1`, Hostname: 'abcdef012345', ...more.Config, Labels },
  };
}
