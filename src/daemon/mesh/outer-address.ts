/** The address at which clients outside the mesh reach this host's ports. */
import { readFileSync } from 'node:fs';
import { networkInterfaces } from 'node:os';
import { splitPort } from '../../model/address.ts';
import { isIpv4 } from '../../model/ip.ts';
import type { AgentConfig } from '../core/agent-config.ts';

/** Returns undefined without a mesh. An IPv6 endpoint is ignored, because published ports are IPv4-only. */
export function outerAddressOf({ mesh, address }: AgentConfig): string | undefined {
  if (mesh === undefined) return undefined;
  const { endpoint = '' } = mesh;
  const host = splitPort(endpoint)?.host ?? endpoint;
  if (isIpv4(host)) return host;
  const name = /^(\S+)\t00000000\t/m.exec(readFileSync('/proc/net/route', 'utf8'))?.[1] ?? '';
  return networkInterfaces()[name]?.find(({ family }) => family === 'IPv4')?.address ?? address;
}
