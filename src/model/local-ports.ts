/** Docker Compose publishes a port on one host, so a migrated application must not open it on all of them. */

import type { ApplicationSpec } from './application.ts';
import type { PublishedPort } from './service.ts';

function mapPorts(
  spec: ApplicationSpec,
  change: (port: PublishedPort) => PublishedPort,
  except?: ReadonlyMap<string, unknown>,
): ApplicationSpec {
  const services = spec.services.map((one) => {
    const { guid, service } = one.lrp;
    if (service?.publish === undefined || except?.has(guid)) return one;
    return { ...one, lrp: { ...one.lrp, service: { ...service, publish: service.publish.map(change) } } };
  });
  return { ...spec, services };
}

/** `ingress` is the default without `localPorts`, and 0.5.0 does not know the field. */
export const withoutIngressMode = (spec: ApplicationSpec): ApplicationSpec =>
  mapPorts(spec, ({ mode, ...port }) => (mode === 'local' ? { ...port, mode } : port));

/** @param kept the services that the deployment leaves unchanged, by GUID */
export const withLocalPorts = (spec: ApplicationSpec, kept: ReadonlyMap<string, unknown>): ApplicationSpec =>
  mapPorts(
    { ...spec, localPorts: true },
    (port) => (port.hostOnly ? port : { ...port, mode: port.mode ?? 'local' }),
    kept,
  );
