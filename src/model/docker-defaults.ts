/** Compose service fields that older releases do not support. */
import type { ApplicationSpec } from './application.ts';
import type { Defined } from './definition.ts';

type Asking = { readonly [Name in 'dockerDefaults' | 'noRestart']?: Defined[Name] | null | undefined };

export const asksDockerDefaults = ({ dockerDefaults, noRestart }: Asking = {}): boolean =>
  (dockerDefaults ?? noRestart ?? undefined) !== undefined;

/**
 * Strips the fields that older releases do not support, so that `skep up` works during an upgrade.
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
    const { dockerDefaults: _defaults, noRestart: _no, ...lrp } = service.lrp;
    return isHeldBack(service) ? { ...service, lrp } : service;
  });
  return { ...spec, services };
}

/** @param host such as `cell host-b` */
export const heldBackText = (host: string): string =>
  `${host} is running an older Skep version, so services run with restricted capabilities, an open stdin and no swap. They are also restarted even with restart: "no". To fix this, run 'skep upgrade', then 'skep up'`;
