/** Decides which of a container's fixed ports can listen on all host addresses. */
import { isPortInUse } from '../../base/port-in-use.ts';
import type { ContainerSpec, PortMapping } from '../core/container.ts';

/**
 * If another program uses the port on a different address, as systemd-resolved does with 53, bind only to the host's
 * address.
 */
export async function withFreeOpenPorts(spec: ContainerSpec): Promise<ContainerSpec> {
  if (spec.openPorts === undefined) return spec;
  const openPorts: PortMapping[] = [];
  for (const one of spec.openPorts)
    if (!(await isPortInUse(one.hostPort, '0.0.0.0', one.protocol))) openPorts.push(one);
  return { ...spec, openPorts };
}
