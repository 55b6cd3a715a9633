/** The Compose service fields that services deployed by early releases lack. */
import type { ApplicationSpec } from './application.ts';
import type { Defined } from './definition.ts';

export const dockerDefaultFields = ['dockerDefaults', 'noRestart'] as const;

export const asksDockerDefaults = (lrp: Pick<Defined, (typeof dockerDefaultFields)[number]> = {}): boolean =>
  dockerDefaultFields.some((name) => lrp[name] !== undefined);

/**
 * Strips those fields, so that a service that lacks them stays unchanged.
 * @param keeps whether the LRP already has these fields
 */
export function withoutDockerDefaults<Spec extends Pick<ApplicationSpec, 'services'>>(
  spec: Spec,
  keeps: (guid: string) => boolean = () => false,
): Spec {
  const isHeldBack = ({ lrp }: ApplicationSpec['services'][number]): boolean =>
    asksDockerDefaults(lrp) && !keeps(lrp.guid);
  if (!spec.services.some(isHeldBack)) return spec;
  const services = spec.services.map((service) => {
    if (!isHeldBack(service)) return service;
    const lrp = { ...service.lrp };
    for (const name of dockerDefaultFields) delete lrp[name];
    return { ...service, lrp };
  });
  return { ...spec, services };
}
