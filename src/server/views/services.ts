/** The service list: LRPs that have an address. Each has the same health as its LRP. */

import type { ListedService } from '../../api/networking/service-list.ts';
import { withPort } from '../../model/address.ts';
import type { DesiredLrp } from '../../model/desired-lrp.ts';
import type { ProcessGuid } from '../../model/ids.ts';
import type { PublishedPort } from '../../model/service.ts';
import { recordsOf } from '../../store/core/lookups.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { portsText } from '../../wording/networking/service-text.ts';
import { listedHead, listedInstance } from '../networking/core/listed-service.ts';
import type { SourceContext } from './health.ts';
import { desiredOf, lrpsSource } from './lrps.ts';
import { clipText, type ViewSource } from './source.ts';

export function servicesSource(context: SourceContext): ViewSource {
  const lrps = lrpsSource(context);
  return {
    ...lrps,
    keyColumn: 'lrp',
    scopes: ['guid', 'domain'],
    stateOf: (state, guid, scope) =>
      state.services.has(guid as ProcessGuid) ? lrps.stateOf(state, guid, scope) : undefined,
    values(state, guid) {
      const desired = desiredOf(state, guid);
      const values = lrps.values(state, guid);
      if (desired === undefined || values === undefined) return undefined;
      const service = serviceOf(state, desired);
      if (service === undefined) return undefined;
      const { state: now, ready = 0, desired: wanted = 0, health = null, why = '', retryAt = null } = values;
      return {
        service: clipText(service.names.join(', ')),
        application: service.application,
        address: service.address,
        ready,
        desired: wanted,
        ports: clipText(portsText({ ...service, publish: service.publish?.map(withoutRanges) })),
        connect: connectText(service, desired),
        lrp: guid,
        state: now ?? '',
        health,
        why,
        retryAt,
      };
    },
  };
}

/** Omits `allowFrom`, which does not fit in the column. */
const withoutRanges = ({ allowFrom: _, ...port }: PublishedPort): PublishedPort => port;

/** Includes just one running instance, since all have the same ports. */
function serviceOf(state: ClusterState, lrp: DesiredLrp): ListedService | undefined {
  const service = state.services.get(lrp.guid)?.value;
  if (service === undefined) return undefined;
  const head = listedHead(lrp, service);
  for (const slots of state.actual.get(lrp.guid)?.values() ?? []) {
    for (const actual of recordsOf(slots)) {
      const instance = listedInstance(actual, service);
      if (instance !== undefined) return { ...head, instances: [instance] };
    }
  }
  return { ...head, instances: [] };
}

/** The name and first port that clients in the same application use, or '' if no port is known. */
function connectText(
  { names, address, publish = [], instances }: ListedService,
  { ports, fixedPorts, expose = [] }: DesiredLrp,
): string {
  const [first] = [
    ...[...publish, ...instances.flatMap((one) => one.ports)].map(({ containerPort: port, protocol }) => ({
      port,
      protocol,
    })),
    ...[...ports, ...fixedPorts.map(({ containerPort }) => containerPort)].map((port) => ({
      port,
      protocol: 'tcp',
    })),
    ...expose,
  ];
  if (first === undefined) return '';
  return `${withPort(names[0] ?? address, first.port)}${first.protocol === 'udp' ? '/udp' : ''}`;
}
