/** Decides which services get Compose's rules instead of Swarm's or Diego's. */
import { parseConstraint } from './constraint.ts';
import { type DataLocation, writtenPlaces } from './data-places.ts';
import type { Defined } from './definition.ts';
import type { DesiredLrp, DesiredLrpSpec } from './desired-lrp.ts';
import { containersOf } from './sidecar-use.ts';

type Classified = Pick<Defined, 'dockerDefaults' | 'templates' | 'placement'>;

/**
 * True for a service from a Compose file, and false for a Swarm stack or a service from `skep run` or the API. Accepts
 * a definition, a desired LRP or a spec. Only the translator sets `dockerDefaults`.
 */
export const isComposeService = (service: Classified): boolean =>
  service.dockerDefaults !== undefined && !needsSwarm(service);

/**
 * Both tools read the same format, so only settings that make no sense without Swarm identify a stack. Replica counts,
 * update settings and constraints on host names or labels do not, because Compose users add those for Skep.
 */
const needsSwarm = ({ templates, placement }: Classified): boolean =>
  templates === true ||
  placement.maxPerCell !== undefined ||
  placement.spreadBy !== undefined ||
  (placement.constraints ?? []).some((text) => parseConstraint(text)?.attribute === 'node.role');

/** Whether the service may be migrating or recovering its data while it starts, so that a kill could damage it. */
export const mayStartSlowly = (service: DesiredLrp, location?: DataLocation): boolean =>
  isComposeService(service) && writtenPlaces(service, location).length > 0;

/** Whether a Compose service declares no port or health check. Its routes and its image decide the rest. */
export function mayBeWorker(lrp: DesiredLrpSpec): boolean {
  const { ports, fixedPorts, expose = [], service } = lrp;
  if (!isComposeService(lrp) || [ports, fixedPorts, expose, service?.publish ?? []].flat().length > 0)
    return false;
  return containersOf<Pick<Defined, 'checks' | 'readinessChecks' | 'healthcheck'>>(lrp).every(
    ({ checks, readinessChecks, healthcheck }) =>
      checks.length + readinessChecks.length === 0 && !healthcheck?.test,
  );
}
