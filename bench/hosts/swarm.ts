/**
 * Docker Swarm on the rig hosts, controlled through each Docker socket. The first three are managers, and all are
 * workers.
 */
import { testImage } from '../../test/kit/e2e-cluster.ts';
import { engineAt } from '../engine.ts';
import { desireMs, newEnvironment, type Slot, type Updater, updateDelayMs } from './contender.ts';
import { addressOf, rig, rootOf } from './rig.ts';

interface SwarmNode {
  readonly ID: string;
  readonly Description: { readonly Hostname: string };
  readonly Status: { readonly State: string };
  readonly ManagerStatus?: { readonly Leader?: boolean; readonly Reachability: string };
}

interface SwarmTask {
  readonly Spec: { readonly ContainerSpec: { readonly Env?: readonly string[] } };
  readonly Slot: number;
  readonly NodeID?: string;
  readonly DesiredState: string;
  readonly Status: {
    readonly State: string;
    readonly PortStatus?: { readonly Ports?: readonly { readonly PublishedPort: number }[] };
  };
}

interface SwarmService {
  readonly ID: string;
  readonly Version: { readonly Index: number };
  readonly Spec: {
    readonly TaskTemplate: { readonly ContainerSpec: object };
  };
}

const environment = `${newEnvironment.name}=${newEnvironment.value}`;

const ask = (host: string, method: string, path: string, body?: unknown, ms = 1_000): Promise<unknown> =>
  engineAt(`${rootOf(host)}/run/docker.sock`, method, path, body, ms);
const filtered = (path: string, filters: unknown): string =>
  `${path}?filters=${encodeURIComponent(JSON.stringify(filters))}`;
const nodes = async (at: string): Promise<SwarmNode[]> => (await ask(at, 'GET', '/nodes')) as SwarmNode[];

/**
 * Given a tag, Swarm asks the registry before it starts each task. The rig has no registry, so that lookup can add a
 * 10 s DNS timeout to Swarm's result. Given an ID, Swarm uses the local image.
 */
export async function testImageId(host: string): Promise<string> {
  const { Id } = (await ask(host, 'GET', `/images/${testImage}/json`)) as { readonly Id: string };
  return Id;
}

/** Creates the Swarm without waiting. Use `checkWhole` to test for readiness. */
export async function swarmOnHosts(hosts: readonly string[]): Promise<Updater> {
  const servers = hosts.slice(0, 3);
  const [first, ...others] = hosts as [string, ...string[]];
  await rig(['exec', first, 'docker', 'swarm', 'init', '--advertise-addr', addressOf(first)]);
  for (const host of others) {
    const role = servers.includes(host) ? 'manager' : 'worker';
    const token = (await rig(['exec', first, 'docker', 'swarm', 'join-token', '-q', role])).trim();
    await rig(['exec', host, 'docker', 'swarm', 'join', '--token', token, `${addressOf(first)}:2377`]);
  }
  return {
    name: 'swarm',
    servers,
    ...services,
    stopProcesses: async (host, how) =>
      void (await rig(['exec', host, 'sh', '-c', `kill -s ${how} $(cat /run/dockerd.rig.pid)`])),
    startProcesses: async (host) => {
      await rig(['stop-docker', host]);
      await rig(['start-docker', host], 120_000);
    },
    async checkWhole() {
      for (const host of servers) {
        const known = await nodes(host);
        const ready = known.filter(({ Status }) => Status.State === 'ready').length;
        const votes = known.filter((node) => node.ManagerStatus?.Reachability === 'reachable').length;
        const led = known.some((node) => node.ManagerStatus?.Leader === true);
        if (!led || votes < servers.length || ready < hosts.length)
          throw new Error(`${votes} managers, ${ready} nodes`);
      }
    },
  };
}

const services: Omit<Updater, 'name' | 'servers' | 'stopProcesses' | 'startProcesses' | 'checkWhole'> = {
  async desire(service, instances, at) {
    const body = {
      Name: service,
      TaskTemplate: {
        ContainerSpec: {
          Image: await testImageId(at),
          Args: ['httpd', '-f', '-p', '80', '-h', '/www'],
          StopGracePeriod: 0,
        },
        Resources: { Limits: { MemoryBytes: 16 * 2 ** 20 } },
        // Skep replaces an instance at once. By default Swarm would wait 5 s.
        RestartPolicy: { Condition: 'any', Delay: 0 },
      },
      Mode: { Replicated: { Replicas: instances } },
      // Publish in host mode, because Swarm's routing mesh needs IP_VS, which some kernels lack.
      EndpointSpec: { Ports: [{ Protocol: 'tcp', TargetPort: 80, PublishMode: 'host' }] },
    };
    try {
      await ask(at, 'POST', '/services/create', body, desireMs);
    } catch (error) {
      if (!String(error).includes('409')) throw error;
    }
  },
  async served(service, at) {
    const slots = await services.slots(service, at);
    return slots.flatMap(({ index, host, running, port }) =>
      running && port !== undefined
        ? [{ name: `${service}/${index}`, url: `http://${addressOf(host)}:${port}/` }]
        : [],
    );
  },
  async update(service, at) {
    const { ID, Version, Spec } = (await ask(at, 'GET', `/services/${service}`)) as SwarmService;
    const { TaskTemplate } = Spec;
    const ContainerSpec = { ...TaskTemplate.ContainerSpec, Env: [environment] };
    const body = {
      ...Spec,
      TaskTemplate: { ...TaskTemplate, ContainerSpec },
      UpdateConfig: {
        Parallelism: 1,
        Delay: updateDelayMs * 1e6,
        Order: 'start-first',
        FailureAction: 'rollback',
      },
    };
    await ask(at, 'POST', `/services/${ID}/update?version=${Version.Index}`, body, 5_000);
  },
  async renewed(service, at) {
    const tasks = (await ask(at, 'GET', filtered('/tasks', { service: [service] }))) as SwarmTask[];
    return tasks.filter(
      ({ Spec, Status }) => Spec.ContainerSpec.Env?.includes(environment) && Status.State === 'running',
    ).length;
  },
  remove: async (service, at) => void (await ask(at, 'DELETE', `/services/${service}`, undefined, 10_000)),
  async slots(service, at) {
    const names = new Map((await nodes(at)).map((node) => [node.ID, node.Description.Hostname]));
    const tasks = (await ask(at, 'GET', filtered('/tasks', { service: [service] }))) as SwarmTask[];
    return tasks.flatMap((task): Slot[] => {
      const host = names.get(task.NodeID ?? '');
      if (host === undefined || task.DesiredState !== 'running') return [];
      const port = task.Status.PortStatus?.Ports?.[0]?.PublishedPort;
      return [{ index: task.Slot - 1, host, running: task.Status.State === 'running', port }];
    });
  },
  async isLost(host, at) {
    return (await nodes(at)).some(
      (node) => node.Description.Hostname === host && node.Status.State === 'down',
    );
  },
  async leader(at) {
    const led = (await nodes(at)).find((node) => node.ManagerStatus?.Leader === true);
    if (led === undefined) throw new Error('nobody leads');
    return led.Description.Hostname;
  },
  async containers(service, host) {
    const label = [`com.docker.swarm.service.name=${service}`];
    const found = await ask(host, 'GET', filtered('/containers/json', { label }), undefined, 2_000);
    // Task names have the form `SERVICE.SLOT.TASK`.
    return (found as { Labels: Record<string, string> }[]).map(
      ({ Labels }) =>
        Number(Labels['com.docker.swarm.task.name']?.slice(service.length + 1).split('.')[0]) - 1,
    );
  },
};
