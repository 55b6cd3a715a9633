/**
 * Resolves routes that take their port from the image. An image's exposed ports are only known once an instance is
 * running.
 */

import { SkepError } from '../../base/core/errors.ts';
import type { Revision } from '../../model/application-record.ts';
import type { ProcessGuid } from '../../model/ids.ts';
import { imagePort, type RouteSpec, routeName } from '../../model/route.ts';
import { tcpPortsOf } from '../../model/service.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { containerPortsOf, instancesOf } from '../routes/ports.ts';

/** Falls back to the route's current port while no instance is running. */
function candidates(state: ClusterState, route: RouteSpec, guid: ProcessGuid): number[] {
  const lrp = state.desired.get(guid)?.value;
  if (lrp === undefined) return [];
  // Instances of the old image may still be stopping.
  const current = instancesOf(state, guid).filter(({ definition = 1 }) => definition === lrp.generation);
  const { declared, all } = containerPortsOf(state, lrp, current);
  const had = state.edge.routes.get(routeName(route))?.value.targets.find((one) => one.guid === guid);
  const ofImage = all.filter((port) => !declared.includes(port));
  if (ofImage.length > 0) return ofImage;
  // Another route to the service may specify the same port, which makes it a declared port.
  return had !== undefined && (all.length === 0 || all.includes(had.port)) ? [had.port] : all;
}

const withPorts = (route: RouteSpec, portOf: (guid: ProcessGuid) => number): RouteSpec => ({
  ...route,
  targets: route.targets.map((one) => (one.port === imagePort ? { ...one, port: portOf(one.guid) } : one)),
});

/** Resolves ports for a plan. A port stays unresolved if the deployment changes the service's image or ports. */
export const withKnownPorts = (
  state: ClusterState,
  { services, digests }: Revision,
  route: RouteSpec,
): RouteSpec =>
  withPorts(route, (guid) => {
    const [now, next] = [state.desired.get(guid)?.value, services.find(({ lrp }) => lrp.guid === guid)?.lrp];
    if (now === undefined || next === undefined) return imagePort;
    const isSame =
      now.image === next.image &&
      now.imageDigest === digests[guid] &&
      tcpPortsOf(now).join() === tcpPortsOf(next).join();
    const [only = imagePort, second] = candidates(state, route, guid);
    return isSame && second === undefined ? only : imagePort;
  });

/**
 * Resolves ports for the route's step, which runs after its services. Throws unless the image exposes exactly one port.
 */
export const withImagePorts = (state: ClusterState, route: RouteSpec): RouteSpec =>
  withPorts(route, (guid) => {
    const ports = candidates(state, route, guid);
    const [only, second] = ports;
    if (only !== undefined && second === undefined) return only;
    const why = only === undefined ? 'exposes no TCP ports' : `exposes ports ${ports.join(', ')}`;
    throw new SkepError(
      'InvalidRequest',
      `the image for ${guid} ${why}, so the route must specify a port: {name: ${routeName(route)}, port: ${only ?? 80}}. With Traefik labels, add expose: [${only ?? 80}]`,
    );
  });
