/** Handles server requests about this host's ports, addresses and connections. */
import type { StreamRequest } from '../../api/cells/cell-protocol.ts';
import type { PortTry } from '../../api/status/port-tries.ts';
import { SkepError } from '../../base/core/errors.ts';
import type { Addresses } from '../../router/addresses.ts';
import type { Edge } from '../../router/edge.ts';
import type { Kernel } from '../../router/kernel-port.ts';
import type { Router } from '../../router/ports.ts';
import { takenBesideSwarm } from '../core/swarm.ts';
import type { Runtime } from '../runtime.ts';

export interface NetworkParts {
  readonly cellId: string;
  readonly runtime: Runtime;
  /** Undefined if this host has no service addresses. */
  readonly router?: Pick<Router, 'listeners' | 'connections'> | undefined;
  readonly portTries?: Pick<Kernel, 'arrivedTries'> | undefined;
  readonly edge?: Pick<Edge, 'requests'> | undefined;
  readonly addresses?: Pick<Addresses, 'obstacle'> | undefined;
  readonly tryPort?: ((to: PortTry) => Promise<string>) | undefined;
}

type NetworkQuestion = Extract<
  StreamRequest,
  { kind: 'listeners' | 'address' | 'connections' | 'requests' | 'tryPorts' | 'arrivedTries' }
>;

export async function answerAboutNetwork(
  parts: NetworkParts,
  request: NetworkQuestion,
  signal: AbortSignal,
): Promise<unknown> {
  const needed = <Part>(part: Part | undefined): Part => {
    if (part !== undefined) return part;
    throw new SkepError('Unavailable', `host ${parts.cellId} cannot check its ports`);
  };
  switch (request.kind) {
    case 'listeners': {
      const swarm = (await parts.runtime.swarmPorts?.({ signal })) ?? [];
      const own = await needed(parts.router).listeners(request.ports, { signal });
      return takenBesideSwarm(request.ports, swarm, own);
    }
    case 'address':
      return { obstacle: await parts.addresses?.obstacle(request.wanted, { signal }) };
    case 'connections':
      return await needed(parts.router).connections({ signal });
    case 'requests':
      return (await parts.edge?.requests()) ?? { open: [] };
    case 'tryPorts':
      return await Promise.all(request.tries.map(needed(parts.tryPort)));
    case 'arrivedTries':
      return await needed(parts.portTries).arrivedTries({ signal });
  }
}
