/** Which ports of a container get a port of the host that only hosts of the cluster reach. */
import { SkepError } from '../../base/core/errors.ts';
import type { DesiredLrp } from '../../model/desired-lrp.ts';
import type { ExposedPort } from '../../model/service.ts';
import { exposedPorts } from '../../router/core/rules.ts';

/** Those that the engine publishes for the cell, 20,000 to 29,999, are open to everybody. */
export const exposedRange = exposedPorts;

/** What an LRP asks for itself. The engine publishes TCP ports of `ports` and `fixedPorts` already. */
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
