/** The address at which people outside the mesh reach the ports of this host. */
import { readFileSync } from 'node:fs';
import { networkInterfaces } from 'node:os';
import { splitPort } from '../../model/address.ts';
import { isIpv4 } from '../../model/ip.ts';
import type { AgentConfig } from '../core/agent-config.ts';

/** Undefined without a mesh. Published ports answer only at IPv4 addresses, so an IPv6 endpoint does not count. */
export function outerAddressOf({ mesh, address }: AgentConfig): string | undefined {
  if (mesh === undefined) return undefined;
  const { endpoint = '' } = mesh;
  const host = splitPort(endpoint)?.host ?? endpoint;
  if (isIpv4(host)) return host;
  const name = /^(\S+)\t00000000\t/m.exec(readFileSync('/proc/net/route', 'utf8'))?.[1] ?? '';
  return networkInterfaces()[name]?.find(({ family }) => family === 'IPv4')?.address ?? address;
}
