/** Decides which services get Compose's rules instead of Swarm's or Diego's. */
import { parseConstraint } from './constraint.ts';
import type { Defined } from './definition.ts';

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
