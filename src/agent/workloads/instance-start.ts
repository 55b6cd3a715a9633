/** Builds the spec and start options for an instance's next container. */

import { SkepError } from '../../base/core/errors.ts';
import type { DesiredLrp } from '../../model/desired-lrp.ts';
import { imageToRun } from '../../model/image-name.ts';
import type { CellContext } from '../cell-context.ts';
import type { Container, ContainerSpec, PortMapping } from '../core/container.ts';
import { lrpSpec } from '../core/container-spec.ts';
import { stableHostname } from '../core/hostname.ts';
import { asSidecar, joining, lrpOfPart } from '../core/sidecars.ts';
import type { Starting } from '../volumes/image-mounts.ts';
import { type Instance, partsOf } from './instance.ts';

export function startingOf(
  { clock }: CellContext,
  instance: Instance,
  sidecar: string | undefined,
  signal: AbortSignal,
): Starting {
  const lrp = definitionFor(instance);
  const work = lrpOfPart(lrp, sidecar);
  const since = clock.monotonic();
  const { index, instanceGuid } = instance;
  const sidecars = lrp.sidecars?.map((one) => ({ name: one.name, image: imageToRun(one) }));
  return {
    user: { kind: 'lrp', guid: work.guid, index, instanceGuid },
    instanceGuid,
    sidecar,
    work,
    image: imageToRun(work),
    writer: {
      lrp: lrp.guid,
      lrpEpoch: lrp.epoch,
      definition: lrp.generation,
      image: imageToRun(lrp),
      ...(sidecars && { sidecars }),
    },
    isRestart: (instance.crash ?? instance.localRestart) !== undefined,
    signal,
    onWait(reason) {
      instance.deed = { kind: 'mounts', since, reason, sidecar };
    },
  };
}

export function definitionFor({ desired, guid }: Instance): DesiredLrp {
  if (desired === undefined)
    throw new SkepError('Internal', `cannot start ${guid}: the service configuration is missing`);
  return desired;
}

function hostPortsOf(cell: CellContext, { instanceGuid }: Instance, desired: DesiredLrp): PortMapping[] {
  // Ports cannot be published for a container without its own network.
  const { ports: asked = [], fixedPorts: fixed = [] } = desired.networkMode === undefined ? desired : {};
  const free = asked.filter(
    (port) => !fixed.some((one) => one.containerPort === port && one.protocol === undefined),
  );
  const insisted = fixed.map(({ hostPort }) => hostPort);
  const hosts = cell.hostPorts.reserve(instanceGuid, free.length, insisted);
  return [...free.map((containerPort, at) => ({ containerPort, hostPort: hosts[at] ?? 0 })), ...fixed];
}

/** @param owner the container whose network to join, or undefined for the instance's first container */
export function specOf(
  cell: CellContext,
  instance: Instance,
  sidecar: string | undefined,
  owner: Container | undefined,
): ContainerSpec {
  const { instanceGuid, index, assigned } = instance;
  const desired = definitionFor(instance);
  // Restore the definition's port order, which the engine does not keep, because CF_INSTANCE_PORT is the first port.
  const placeOf = ({ containerPort }: PortMapping) =>
    desired.ports.includes(containerPort) ? desired.ports.indexOf(containerPort) : desired.ports.length;
  const ports =
    owner?.ports.toSorted((a, b) => placeOf(a) - placeOf(b)) ?? hostPortsOf(cell, instance, desired);

  const hostname = assigned && stableHostname(assigned, cell.runs.hostnameOf(assigned));
  const work = { ...lrpOfPart(desired, sidecar), ...(hostname && { hostname }) };
  const names = { instanceGuid, index, dependencyDepth: assigned?.dependencyDepth };
  const own = lrpSpec(cell.owner(), work, names, ports);
  const spec = asSidecar(owner ? joining(own, owner) : own, desired, sidecar);
  return cell.secrets.addTo(cell.devices.addTo(cell.mounts.addTo(spec)), desired);
}

/** Resets the instance for a local restart. The preceding crash is reported along with the new container. */
export function restartedAfter(instance: Instance): void {
  const { crash } = instance;
  instance.crash = undefined;
  instance.healthySince = undefined;
  for (const part of partsOf(instance)) part.health = undefined;
  if (crash !== undefined) instance.localRestart = crash;
}

export function freshContainer(id: string, spec: ContainerSpec): Container {
  return {
    id,
    identity: spec.identity,
    state: 'created',
    exitCode: undefined,
    oomKilled: false,
    startedAt: undefined,
    finishedAt: undefined,
    pid: 0,
    ipAddress: spec.place?.address ?? '',
    ports: spec.ports,
    ...(spec.devices && { deviceIds: spec.devices.map(({ id }) => id) }),
    ...(spec.place && { network: spec.place.network, exposed: spec.exposed }),
  };
}
