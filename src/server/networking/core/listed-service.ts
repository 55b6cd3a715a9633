/** Builds the service list entry for an LRP with an address. */

import type { ListedInstance, ListedService } from '../../../api/networking/service-list.ts';
import type { ActualLrp } from '../../../model/actual-lrp.ts';
import type { DesiredLrp } from '../../../model/desired-lrp.ts';
import { type PortAlias, tcpMappingOf } from '../../../model/port-alias.ts';
import { type Service, serviceNames } from '../../../model/service.ts';

/** A listed service without its instances. */
export type ServiceHead = Omit<ListedService, 'instances'>;

/** A removed LRP releases its names and ports immediately, even while its instances are still running. */
export function listedHead(lrp: DesiredLrp, { address }: Service): ServiceHead {
  const { guid, domain: application, service } = lrp;
  const isRemoved = lrp.removedAt !== undefined;
  const publish = isRemoved ? [] : (service?.publish ?? []);
  return {
    guid,
    application,
    address,
    names: isRemoved ? [] : serviceNames(lrp),
    ...(service?.name === undefined ? {} : { named: true }),
    ...(service?.dnsrr === true && { dnsrr: true }),
    ...(lrp.networks && !isRemoved && { networks: lrp.networks, since: lrp.createdAt }),
    ...(lrp.innerNetworks && { innerNetworks: lrp.innerNetworks }),
    ...(publish.length === 0 ? {} : { publish }),
  };
}

/** Returns undefined if the instance is not running. */
export function listedInstance(
  lrp: ActualLrp,
  { instances = [] }: Service,
  aliases: readonly PortAlias[] = [],
): ListedInstance | undefined {
  const { state, index, instanceGuid, cellId, netInfo } = lrp;
  if (state !== 'RUNNING' || instanceGuid === undefined || cellId === undefined || netInfo === undefined) {
    return undefined;
  }
  const address = instances[index];
  const ports = [
    ...netInfo.ports.map((port) => ({ ...port, protocol: 'tcp' as const })),
    ...(netInfo.exposed ?? []),
  ];
  return {
    index,
    instanceGuid,
    cell: cellId,
    ready: lrp.routable && lrp.turnedAwayAt === undefined && lrp.retire === undefined,
    ...(address === undefined ? {} : { address }),
    ports: aliases.filter(({ definition }) => definition === (lrp.definition ?? 1)).reduce(withAlias, ports),
  };
}

function withAlias(ports: ListedInstance['ports'], { port, target }: PortAlias): ListedInstance['ports'] {
  const mapping = tcpMappingOf(ports, target);
  if (mapping === undefined || mapping.containerPort === port) return ports;
  const others = ports.filter((one) => one.containerPort !== port || one.protocol !== 'tcp');
  return [...others, { ...mapping, containerPort: port, targetPort: mapping.containerPort }];
}
