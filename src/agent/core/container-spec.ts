/** Describes the container for an LRP or a task. */

import { isLoopback, withPort } from '../../model/address.ts';
import { keepsFiles } from '../../model/container-files.ts';
import { optionsOf } from '../../model/container-options.ts';
import { type DesiredLrp, definitionOf } from '../../model/desired-lrp.ts';
import type { CellId } from '../../model/ids.ts';
import { imageToRun } from '../../model/image-name.ts';
import { isIpv4 } from '../../model/ip.ts';
import { logLimitOf } from '../../model/log-limit.ts';
import type { Task } from '../../model/task.ts';
import { fillTemplates } from '../../model/templates.ts';
import type { EnvVar } from '../../model/workload.ts';
import type { ContainerIdentity, ContainerSpec, PortMapping } from './container.ts';

// The environment variables that tell a container about itself. Their names are Diego's.

interface InstanceFacts {
  readonly index: number;
  readonly instanceGuid: string;
  /** The address of the host ports. */
  readonly address: string;
  readonly ports: readonly PortMapping[];
}

/** Adds the instance variables, which override the workload's. */
export function lrpEnvironment(env: readonly EnvVar[], facts: InstanceFacts): EnvVar[] {
  const index = String(facts.index);
  return lastWins([
    ...env,
    { name: 'INSTANCE_INDEX', value: index },
    { name: 'INSTANCE_GUID', value: facts.instanceGuid },
    { name: 'CF_INSTANCE_INDEX', value: index },
    { name: 'CF_INSTANCE_GUID', value: facts.instanceGuid },
    ...network(facts.address, facts.ports),
  ]);
}

/** Used only when Skep chooses the address. The engine assigns its own after the environment is fixed. */
export const withInternalIp = (env: readonly EnvVar[], address: string): EnvVar[] =>
  lastWins([{ name: 'CF_INSTANCE_INTERNAL_IP', value: address }, ...env]);

/** A task has no ports and no index. */
function taskEnvironment(env: readonly EnvVar[], address: string): EnvVar[] {
  return lastWins([...env, ...network(address, [])]);
}

function network(address: string, ports: readonly PortMapping[]): EnvVar[] {
  const first = ports[0];
  const list = ports.map(({ containerPort, hostPort }) => ({ external: hostPort, internal: containerPort }));
  return [
    { name: 'CF_INSTANCE_IP', value: address },
    { name: 'CF_INSTANCE_PORT', value: first === undefined ? '' : String(first.hostPort) },
    { name: 'CF_INSTANCE_ADDR', value: first === undefined ? '' : withPort(address, first.hostPort) },
    { name: 'CF_INSTANCE_PORTS', value: JSON.stringify(list) },
  ];
}

function lastWins(env: readonly EnvVar[]): EnvVar[] {
  return [...new Map(env.map((variable) => [variable.name, variable])).values()];
}

export interface SpecOwner {
  /** Only in a mesh. */
  readonly outerAddress?: string | undefined;
  readonly clusterId: string;
  readonly cellId: CellId;
  /** The CPU architecture, such as `x64`. */
  readonly arch?: string | undefined;
  /** The address that host ports bind to. */
  readonly address: string;
}

type InstanceNames = Pick<ContainerIdentity, 'index' | 'instanceGuid' | 'dependencyDepth'>;

export function lrpSpec(
  owner: SpecOwner,
  lrp: DesiredLrp,
  names: InstanceNames,
  ports: readonly PortMapping[],
): ContainerSpec {
  const told = lrpEnvironment(lrp.env, { ...names, address: owner.address, ports });
  // These names have no special meaning in Compose, so the file's values take precedence.
  const env = lrp.dockerDefaults ? lastWins([...told, ...lrp.env]) : told;
  const { guid, stopGraceMs } = lrp;
  const own = { definition: definitionOf(lrp), stopGraceMs, ...(lrp.rehearsal && { isCopy: true }) };
  const identity = {
    kind: 'lrp',
    guid,
    ...names,
    ...own,
    ...(keepsFiles(lrp) && { keepsFiles: true }),
  } as const;
  // Bind to all addresses, because the host's address may belong to a VPN. Not on loopback, where several cells share a
  // machine.
  const openPorts = owner.outerAddress === undefined ? lrp.fixedPorts : ports;
  const isOpen = openPorts.length > 0 && isIpv4(owner.address) && !isLoopback(owner.address);
  const open = isOpen && { openPorts };
  return withTemplates({ ...common(owner, lrp, identity), env, ports, ...open }, owner, lrp);
}

export function taskSpec(owner: SpecOwner, task: Task, attempt: string): ContainerSpec {
  const names = { kind: 'task', guid: task.guid, index: 0, instanceGuid: attempt } as const;
  const env = taskEnvironment(task.env, owner.address);
  const client = task.interactive === true && { isInteractive: true };
  return withTemplates(
    { ...common(owner, task, names), env, ports: [], anonymousVolumes: task.anonymousVolumes, ...client },
    owner,
    task,
  );
}

/** The maximum hostname length on Linux. */
const hostnameMax = 64;

function withTemplates(
  spec: ContainerSpec,
  { arch = '' }: SpecOwner,
  work: DesiredLrp | Task,
): ContainerSpec {
  const { domain, labels, hostname, templates } = work;
  const fill = (text: string): string => fillTemplates(text, { ...spec.identity, domain, labels, arch });
  return {
    ...spec,
    ...(templates && { env: spec.env.map(({ name, value }) => ({ name, value: fill(value) })) }),
    ...(hostname !== undefined && {
      options: { ...spec.options, hostname: fill(hostname).slice(0, hostnameMax) },
    }),
  };
}

function common(
  owner: SpecOwner,
  work: DesiredLrp | Task,
  names: Omit<ContainerIdentity, 'clusterId' | 'cellId'>,
): Omit<ContainerSpec, 'env' | 'ports'> {
  const logLimit = 'instances' in work ? logLimitOf(work) : undefined;
  return {
    identity: {
      clusterId: owner.clusterId,
      cellId: owner.cellId,
      ...names,
      domain: work.domain,
      ...(logLimit && { logLimit }),
    },
    image: imageToRun(work),
    labels: work.labels,
    entrypoint: work.entrypoint,
    args: work.action.args,
    dir: work.action.dir,
    user: work.action.user,
    memoryMb: work.memoryMb,
    diskMb: work.diskMb,
    cpuWeight: work.cpuWeight,
    cpuMilli: work.cpuMilli,
    maxPids: work.maxPids,
    privileged: work.privileged,
    options: optionsOf(work),
    runtime: work.placement.runtime,
    hostAddress: owner.address,
  };
}
