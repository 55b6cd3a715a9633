/** Decides which container ports get a host port that only cluster hosts can reach. */
import { SkepError } from '../../base/core/errors.ts';
import type { DesiredLrp } from '../../model/desired-lrp.ts';
import type { ExposedPort } from '../../model/service.ts';
import { exposedPorts } from '../../router/core/rules.ts';
import type { ExposedMapping, PortMapping } from './container.ts';

/** Separate from the ports that the engine publishes (20,000 to 29,999), which are open to everyone. */
export const exposedRange = exposedPorts;

/** The ports to expose for an LRP, excluding the TCP `ports` and `fixedPorts` that the engine already publishes. */
export function portsToExpose(
  lrp: Pick<DesiredLrp, 'ports' | 'fixedPorts' | 'expose' | 'service' | 'networkMode'>,
  ofImage: readonly ExposedPort[] = [],
): ExposedPort[] {
  const open: ExposedPort[] = [
    ...lrp.ports.map((port) => ({ port, protocol: 'tcp' as const })),
    ...lrp.fixedPorts.map(({ containerPort: port, protocol }) => ({
      port,
      protocol: protocol ?? ('tcp' as const),
    })),
  ];
  const published = lrp.networkMode === 'host' ? [] : open.filter(({ protocol }) => protocol === 'tcp');
  const seen = new Set(published.map(({ port }) => `${port}/tcp`));
  const behind = (lrp.service?.publish ?? []).map(({ containerPort: port, protocol }) => ({
    port,
    protocol,
  }));
  return [...(lrp.expose ?? []), ...behind, ...open, ...ofImage].filter(({ port, protocol }) => {
    const name = `${port}/${protocol}`;
    return !seen.has(name) && seen.add(name);
  });
}

/** Selects the host ports to which other hosts forward the service's published ports. */
export const portsBehindPublished = (
  { service }: Pick<DesiredLrp, 'service'>,
  ports: readonly PortMapping[],
): ExposedMapping[] =>
  ports
    .map(({ protocol = 'tcp', ...port }) => ({ ...port, protocol }))
    .filter(({ containerPort, protocol }) =>
      service?.publish?.some(
        (one) => one.hostOnly !== true && one.containerPort === containerPort && one.protocol === protocol,
      ),
    );

/** The next free ports of the range, beginning at `from`. There may be fewer than `count`. */
export function portsInTurn(from: number, count: number, taken: ReadonlySet<number>): number[] {
  const size = exposedRange.to - exposedRange.from + 1;
  const picked: number[] = [];
  for (let offset = 0; offset < size && picked.length < count; offset++) {
    const port = exposedRange.from + ((from - exposedRange.from + offset) % size);
    if (!taken.has(port)) picked.push(port);
  }
  return picked;
}

export const noPorts = (count: number): SkepError =>
  new SkepError(
    'InsufficientResources',
    `cannot find ${count} free ports between ${exposedRange.from} and ${exposedRange.to}`,
    {
      hint: 'run fewer instances with exposed ports on this host',
    },
  );
