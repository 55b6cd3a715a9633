/** The ports that an image declares with `EXPOSE`. */
import type { ExposedPort } from '../../model/service.ts';

/** Some images expose thousands of ports, far more than they use. */
const maxPorts = 64;

/** @param listed ports in the engine's format: `80/tcp`, `53/udp`, `8000-8010/tcp` or `80` */
export function imagePorts(listed: readonly string[]): ExposedPort[] {
  const ports = listed.flatMap((text) => {
    const [, first, last = first, protocol = 'tcp'] = /^(\d+)(?:-(\d+))?(?:\/(tcp|udp))?$/.exec(text) ?? [];
    if (first === undefined) return [];
    const count = Math.min(Number(last) - Number(first) + 1, maxPorts);
    return Array.from({ length: Math.max(0, count) }, (_, at) => ({
      port: Number(first) + at,
      protocol: protocol === 'udp' ? ('udp' as const) : ('tcp' as const),
    }));
  });
  return ports
    .filter(({ port }) => port >= 1 && port <= 65_535)
    .sort((a, b) => a.port - b.port)
    .slice(0, maxPorts);
}
