/** Decides which fixed ports of a container can answer at all addresses of its host. */
import { isPortInUse } from '../../base/port-in-use.ts';
import type { ContainerSpec, PortMapping } from '../core/container.ts';

/** A program may have the port at another address, as systemd-resolved has 53. Then only the host's address is left. */
export async function withFreeOpenPorts(spec: ContainerSpec): Promise<ContainerSpec> {
  if (spec.openPorts === undefined) return spec;
  const openPorts: PortMapping[] = [];
  for (const one of spec.openPorts)
    if (!(await isPortInUse(one.hostPort, '0.0.0.0', one.protocol))) openPorts.push(one);
  return { ...spec, openPorts };
}
