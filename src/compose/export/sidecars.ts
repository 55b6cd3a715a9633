/** Sidecars as services with `network_mode: service:NAME`. Those that start first have no such form, and go under `x-skep`. */
import type { ApplicationService, ApplicationSpec } from '../../model/application.ts';
import { desiredLrpSpecSchema } from '../../model/desired-lrp.ts';
import type { Sidecar } from '../../model/sidecar.ts';
import { composeService } from './service.ts';

/** The sidecars of a service that a file can write as services. */
export function sidecarServices({ services }: ApplicationSpec, { lrp }: ApplicationService): Sidecar[] {
  const names = services.flatMap((one) => [one.name, ...(one.lrp.sidecars ?? []).map(({ name }) => name)]);
  return (lrp.sidecars ?? []).filter(
    ({ name, after }) => after !== undefined && names.indexOf(name) === names.lastIndexOf(name),
  );
}

export function composeSidecar(main: ApplicationService, sidecar: Sidecar): Record<string, unknown> {
  const { name, after = 'started', waitsFor = [], ...own } = sidecar;
  const { guid, domain, image, sidecars = [] } = main.lrp;
  const lrp = { ...desiredLrpSpecSchema.parse({ guid, domain, image }), ...own };
  const conditionOf = (other: string) =>
    sidecars.find((one) => one.name === other)?.completes === 'must'
      ? ('completed' as const)
      : ('healthy' as const);
  const dependsOn = [
    ...(after === 'healthy' ? [{ service: main.name, condition: after }] : []),
    ...waitsFor.map((service) => ({ service, condition: conditionOf(service) })),
  ];
  return {
    ...composeService({ name, lrp, dependsOn, update: {}, dialled: [] }),
    network_mode: `service:${main.name}`,
  };
}
