/** Nomad on the hosts: the first three are servers, all are clients. It has its default timers, and neither TLS nor ACLs. */
import { existsSync, realpathSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { testImage } from '../../test/kit/e2e-cluster.ts';
import { engineAt } from '../engine.ts';
import { type Contender, desireMs, insist } from './contender.ts';
import { addressOf, rig, rigHere, rootOf } from './rig.ts';

interface NomadNode {
  readonly Name: string;
  readonly Status: string;
  readonly Drivers: { readonly docker?: { readonly Healthy: boolean } };
}

interface Allocation {
  readonly Name: string;
  readonly NodeName: string;
  readonly DesiredStatus: string;
  readonly ClientStatus: string;
  readonly AllocatedResources: { readonly Shared: { readonly Ports: readonly { Value: number }[] | null } };
}

/** A script that runs each time the host boots. */
const hook = '/etc/rig-boot.d/nomad';

/** The path of the `nomad` binary, or undefined if it is not on the PATH. */
export const nomadProgram = (process.env['PATH'] ?? '')
  .split(delimiter)
  .map((folder) => join(folder, 'nomad'))
  .find((path) => existsSync(path));

const settings = (host: string, servers: readonly string[]): string => `
name = "${host}"
data_dir = "/var/lib/nomad"
bind_addr = "${addressOf(host)}"
disable_update_check = true
consul {
  # No setting stops Nomad from asking for Consul's version. This file does not exist.
  address = "unix:///var/lib/nomad/no-consul"
  auto_advertise = false
  server_auto_join = false
  client_auto_join = false
}
server {
  enabled = ${servers.includes(host)}
  bootstrap_expect = ${servers.length}
  server_join {
    retry_join = ${JSON.stringify(servers.map(addressOf))}
    retry_interval = "1s"
  }
  # As Skep and Swarm do. By default Nomad fills one host first.
  default_scheduler_config { scheduler_algorithm = "spread" }
}
client {
  enabled = true
  servers = ${JSON.stringify(servers.map(addressOf))}
  network_interface = "eth0"
  # Otherwise a turn would pay for clearing away the one before.
  gc_max_allocs = 1000
  options {
    # This leaves out all that ask the network: consul, vault, env_aws, env_azure, env_digitalocean and env_gce.
    "fingerprint.allowlist" = "arch,cgroup,cpu,host,memory,network,nomad,signal,storage"
    "driver.allowlist" = "docker"
  }
}
plugin "docker" {
  config {
    # Docker keeps the logs. Nomad's own copy costs two processes for each container.
    disable_log_collection = true
    # No registry has the image, so it must stay.
    gc { image = false }
  }
}`;

async function ask(host: string, method: string, path: string, body?: unknown, ms = 1_000): Promise<unknown> {
  const response = await fetch(`http://${addressOf(host)}:4646/v1${path}`, {
    method,
    body: body === undefined ? null : JSON.stringify(body),
    signal: AbortSignal.timeout(ms),
  });
  if (!response.ok) throw new Error(`${method} ${path}: ${response.status} ${await response.text()}`);
  return response.json();
}

const nodes = async (at: string): Promise<NomadNode[]> => (await ask(at, 'GET', '/nodes')) as NomadNode[];

async function voters(at: string): Promise<{ Node: string; Leader: boolean }[]> {
  const { Servers } = (await ask(at, 'GET', '/operator/raft/configuration')) as {
    Servers: { Node: string; Leader: boolean; Voter: boolean }[];
  };
  return Servers.filter(({ Voter }) => Voter);
}

async function allocations(job: string, at: string): Promise<Allocation[]> {
  const filter = encodeURIComponent(`JobID == "${job}"`);
  return (await ask(
    at,
    'GET',
    `/allocations?resources=true&task_states=false&filter=${filter}`,
  )) as Allocation[];
}

/** Allocation names have the form `JOB.GROUP[INDEX]`. */
const indexOf = ({ Name }: Allocation): number => Number(/\[(\d+)\]$/.exec(Name)?.[1]);

interface Job {
  readonly name: string;
  readonly instances: number;
  readonly args: readonly string[];
  readonly port?: number;
  readonly notOn?: string | undefined;
  /** A Docker network to use instead of the default bridge. */
  readonly network?: string;
}

export async function runJob(
  { name, instances, args, port, notOn, network }: Job,
  at: string,
): Promise<void> {
  const task = {
    Name: name,
    Driver: 'docker',
    Config: {
      image: testImage,
      args,
      pids_limit: 1_024,
      ...(network && { network_mode: network }),
      ports: port ? ['web'] : [],
      labels: [{ index: `\${NOMAD_ALLOC_INDEX}` }],
    },
    Resources: { CPU: 20, MemoryMB: 16 },
    LogConfig: { Disabled: true, MaxFiles: 1, MaxFileSizeMB: 1 },
    // The other contenders have no stop grace period either.
    KillSignal: 'SIGKILL',
  };
  const group = {
    Name: name,
    Count: instances,
    Tasks: [task],
    EphemeralDisk: { SizeMB: 10 },
    Networks: port ? [{ DynamicPorts: [{ Label: 'web', To: port }] }] : [],
    Constraints: notOn ? [{ LTarget: `\${node.unique.name}`, Operand: '!=', RTarget: notOn }] : [],
    // Without a deployment, no replacement waits for the health of other instances.
    Update: { MaxParallel: 0 },
  };
  await ask(at, 'POST', '/jobs', { Job: { ID: name, TaskGroups: [group] } }, desireMs);
}

/** Starts the agents without waiting. Use `checkWhole` to test for readiness. */
export async function nomadOnHosts(hosts: readonly string[]): Promise<Contender> {
  if (nomadProgram === undefined) throw new Error('nomad is not on the PATH');
  const servers = hosts.slice(0, 3);
  const { must } = rigHere();
  for (const host of hosts) {
    await rig(['put', host, realpathSync(nomadProgram), '/opt/nomad']);
    await must(
      host,
      `cat >/etc/nomad.hcl <<'END'${settings(host, servers)}\nEND
printf '#!/bin/sh\\necho $$ >/run/nomad.pid\\nexec /opt/nomad agent -config /etc/nomad.hcl\\n' >${hook}
chmod 700 ${hook}; sync /opt/nomad`,
    );
  }
  await Promise.all(hosts.map((host) => rig(['spawn', host, 'nomad', hook])));
  return {
    name: 'nomad',
    servers,
    ...jobs,
    stopProcesses: async (host, how) => void (await must(host, `kill -s ${how} $(cat /run/nomad.pid)`)),
    async startProcesses(host) {
      await insist(
        'the earlier agent has ended',
        async () => void (await must(host, '! kill -0 $(cat /run/nomad.pid)')),
      );
      await rig(['spawn', host, 'nomad', hook]);
    },
    async checkWhole() {
      for (const host of servers) {
        const ready = (await nodes(host)).filter(
          (node) => node.Status === 'ready' && node.Drivers.docker?.Healthy,
        );
        const votes = await voters(host);
        if (votes.length < servers.length || ready.length < hosts.length)
          throw new Error(`${votes.length} servers, ${ready.length} clients`);
        // This request fails while any server is lagging.
        await ask(host, 'GET', '/operator/autopilot/health');
      }
    },
  };
}

const jobs: Omit<Contender, 'name' | 'servers' | 'stopProcesses' | 'startProcesses' | 'checkWhole'> = {
  desire: (name, instances, at, lost) =>
    runJob({ name, instances, args: ['httpd', '-f', '-p', '80', '-h', '/www'], port: 80, notOn: lost }, at),
  remove: async (job, at) => void (await ask(at, 'DELETE', `/job/${job}`, undefined, 10_000)),
  async slots(job, at) {
    return (await allocations(job, at))
      .filter(({ DesiredStatus }) => DesiredStatus === 'run')
      .map((one) => ({
        index: indexOf(one),
        host: one.NodeName,
        running: one.ClientStatus === 'running',
        port: one.AllocatedResources.Shared.Ports?.[0]?.Value,
      }));
  },
  isLost: async (host, at) =>
    (await nodes(at)).some(({ Name, Status }) => Name === host && Status === 'down'),
  async leader(at) {
    const led = (await voters(at)).find(({ Leader }) => Leader);
    if (led === undefined) throw new Error('nobody leads');
    return led.Node.replace(/\.global$/, '');
  },
  async containers(job, host) {
    const filters = encodeURIComponent(JSON.stringify({ name: [job] }));
    const found = await engineAt(
      `${rootOf(host)}/run/docker.sock`,
      'GET',
      `/containers/json?filters=${filters}`,
      undefined,
      2_000,
    );
    return (found as { Labels: Record<string, string> }[]).map(({ Labels }) => Number(Labels['index']));
  },
};
