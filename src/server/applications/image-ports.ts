/** A route may leave its port to the image. Only a running instance shows which ports the image names. */

import { SkepError } from '../../base/core/errors.ts';
import type { Revision } from '../../model/application-record.ts';
import type { ProcessGuid } from '../../model/ids.ts';
import { imagePort, type RouteSpec, routeName } from '../../model/route.ts';
import { tcpPortsOf } from '../../model/service.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { containerPortsOf, instancesOf } from '../routes/ports.ts';

/** While no instance runs, the port that the route has so far counts. */
function candidates(state: ClusterState, route: RouteSpec, guid: ProcessGuid): number[] {
  const lrp = state.desired.get(guid)?.value;
  if (lrp === undefined) return [];
  // Instances of the old image may still be stopping.
  const current = instancesOf(state, guid).filter(({ definition = 1 }) => definition === lrp.generation);
  const { declared, all } = containerPortsOf(state, lrp, current);
  const had = state.edge.routes.get(routeName(route))?.value.targets.find((one) => one.guid === guid);
  const ofImage = all.filter((port) => !declared.includes(port));
  if (ofImage.length > 0) return ofImage;
  // Another route of the service may name the same port, which then counts as declared.
  return had !== undefined && (all.length === 0 || all.includes(had.port)) ? [had.port] : all;
}

const withPorts = (route: RouteSpec, portOf: (guid: ProcessGuid) => number): RouteSpec => ({
  ...route,
  targets: route.targets.map((one) => (one.port === imagePort ? { ...one, port: portOf(one.guid) } : one)),
});

/** For a plan. The port stays open where the apply changes the image or the ports of the service. */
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

/** For the step of the route, which comes after its services. Throws when an image does not name exactly one port. */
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
