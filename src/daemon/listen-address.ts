/** Chooses the local address for traffic from other hosts. */
import { isUp } from '../router/kernel/address-probe.ts';
import type { AgentConfig } from './core/agent-config.ts';

/** Behind 1:1 NAT, the host's address is on none of its interfaces. */
export const listenAddressOf = ({ address, mesh }: Pick<AgentConfig, 'address' | 'mesh'>): string =>
  mesh || isUp(address) ? address : '0.0.0.0';
