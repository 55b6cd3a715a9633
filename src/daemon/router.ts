/** Wires a cell's router to nft, dnsmasq and the container engine. */

import { existsSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { problemChecks } from '../agent/core/host-doctor.ts';
import { findEngine } from '../agent/docker/engine.ts';
import type { FailoverPorts } from '../agent/failover/ports.ts';
import type { MirrorPorts } from '../agent/mirror/ports.ts';
import { type Check, check } from '../api/status/doctor-shapes.ts';
import { mayWrite } from '../base/may-write.ts';
import { systemClock } from '../base/node/system-clock.ts';
import { isUnderSystemd } from '../base/systemd.ts';
import { isLoopback } from '../model/address.ts';
import { isIpv4 } from '../model/ip.ts';
import { defaultServiceRange, serviceZone } from '../model/service.ts';
import type { Addresses } from '../router/addresses.ts';
import { bindingChecks, networkChecks } from '../router/core/network-doctor.ts';
import { ask } from '../router/dns/ask.ts';
import { HostNames } from '../router/dns/host-names.ts';
import { putText } from '../router/dns/text-file.ts';
import type { Edge } from '../router/edge.ts';
import { AddressKeeper } from '../router/kernel/address-keeper.ts';
import { linuxKernel } from '../router/kernel/linux-kernel.ts';
import { releaseNamePort } from '../router/kernel/name-ports.ts';
import { probeNetwork } from '../router/kernel/network-probe.ts';
import { ownListeners, socketUnits } from '../router/kernel/port-holders.ts';
import type { Kernel } from '../router/kernel-port.ts';
import { keepServiceList } from '../router/list.ts';
import { listFile } from '../router/list-file.ts';
import type { RunningPlaces } from '../router/places.ts';
import type { Router } from '../router/ports.ts';
import { startRouter } from '../router/router.ts';
import { HostProxy, type HostProxyOptions } from '../router/routes/proxy/host-proxy.ts';
import { askHost, watchNeighbours } from '../router/watch.ts';
import { loopbackText } from '../wording/status/status-text.ts';
import type { BaseContext } from './context.ts';
import type { AgentConfig } from './core/agent-config.ts';
import { failoverPorts } from './failover.ts';
import { fencedServices } from './fence.ts';
import { mirrorPorts } from './mirror.ts';
import { isOrdinaryUser } from './ordinary-user.ts';
import { checkDnsmasq, checkHaproxy, checkKeepalived } from './program-doctor.ts';
import { scriptPath } from './script-path.ts';

const unit = '/etc/systemd/system/skep-rules.service';

/** Detects a rootless engine by its socket's owner. The host's rules cannot reach its containers. */
function hasOwnEngine(config: AgentConfig): boolean {
  if (!isOrdinaryUser(config)) return false;
  const engine = findEngine(config.dockerHost);
  return (
    engine.kind === 'socket' && mayWrite(engine.path) && statSync(engine.path).uid === process.getuid?.()
  );
}

interface HostNetwork {
  readonly router: Router;
  readonly portTries: Pick<Kernel, 'arrivedTries'>;
  readonly edge: Edge;
  readonly addresses: Addresses;
  readonly failoverPorts: FailoverPorts;
  readonly mirrorPorts: MirrorPorts;
}

/** Returns undefined if this agent must not manage the host's networking. */
export function hostRouter(
  { config, clock, rng, log, gate }: BaseContext & Pick<HostProxyOptions, 'gate'>,
  places: RunningPlaces,
  certificate: HostProxyOptions['certificate'],
  signal: AbortSignal,
): HostNetwork | undefined {
  const { address, cell, dataDir, name } = config;
  // On loopback addresses several cells may share one kernel.
  if (!cell.services || isLoopback(address) || hasOwnEngine(config)) return undefined;
  const common = { clock, rng, log, signal };
  const folder = join(dataDir, 'network');
  const kernel = linuxKernel({
    folder,
    script: scriptPath('network.sh'),
    unit: isUnderSystemd() ? unit : undefined,
    clock,
    log,
  });
  const obstacle: Kernel['obstacle'] = async (how) => {
    if (!isIpv4(address)) return `service networking requires an IPv4 address, but this host uses ${address}`;
    return (await kernel.obstacle(how)) ?? (await places.obstacle(how));
  };
  const list = keepServiceList({ ...common, memory: listFile(dataDir, log) });
  const proxy = new HostProxy({
    ...common,
    folder: join(dataDir, 'proxy'),
    unit: isUnderSystemd() ? 'skep-proxy.service' : undefined,
    services: list,
    kernel,
    gate,
    certificate,
    holdMs: 30_000,
  });
  const router = startRouter({
    ...common,
    proxy,
    cellId: name,
    address,
    hasMesh: config.mesh !== undefined,
    kernel: { ...kernel, obstacle },
    places,
    holder: isUnderSystemd() ? socketUnits : ownListeners(signal),
    names: new HostNames({
      ...common,
      folder,
      releasePort: (port) => releaseNamePort(port, { signal }),
      steer: scriptPath('dns-steer.sh'),
      etcHosts: isUnderSystemd() ? scriptPath('etc-hosts.sh') : undefined,
    }),
    list,
    neighbours: watchNeighbours({ cellId: name, list, ask: askHost, clock, signal }),
  });
  const here = { folder: join(folder, 'address'), own: address, hasSystemd: isUnderSystemd(), putText };
  return {
    router,
    portTries: kernel,
    edge: proxy,
    addresses: new AddressKeeper({ ...common, ...here }),
    failoverPorts: failoverPorts({ ...common, config, router, stranded: kernel.stranded }),
    mirrorPorts: mirrorPorts({ ...common, config, stranded: kernel.stranded }),
  };
}

/**
 * Runs the service networking checks for `skep doctor`.
 * @param router the running agent's router. Undefined in another process, which checks the last agent's rules
 */
export async function networkDoctor(
  { address, cell, dataDir }: AgentConfig,
  router: Pick<Router, 'isOn' | 'troubles' | 'unbound'> | undefined,
  signal: AbortSignal,
): Promise<readonly Check[]> {
  const path = join(dataDir, 'network', 'range');
  const isUsed = existsSync(path);
  if (cell.services && isLoopback(address)) {
    const { what, remedy } = loopbackText('this host', address);
    return [check('network.address', 'warn', what, remedy)];
  }
  if (!cell.services || (router === undefined && !isUsed)) return [];
  const [range = defaultServiceRange] = isUsed ? readFileSync(path, 'utf8').split(' ') : [];
  const answers = async (server: string): Promise<boolean> => (await ask(server, serviceZone)) !== undefined;
  const limits = { clock: systemClock, signal };
  const [probe, ...programs] = await Promise.all([
    probeNetwork({ range, answers, ...limits }),
    checkHaproxy(join(dataDir, 'proxy'), limits),
    checkDnsmasq(join(dataDir, 'network', 'dns'), limits),
    checkKeepalived(join(dataDir, 'network', 'address'), limits),
  ]);
  return [
    ...fenceChecks(fencedServices(dataDir)),
    ...problemChecks(router?.troubles ?? []),
    ...networkChecks(probe, router?.isOn ?? true),
    ...bindingChecks(router?.unbound),
    ...programs.flat(),
  ];
}

function fenceChecks(services: string): Check[] {
  if (services === '') return [];

  const what = `traffic is blocked for ${services}, because this host lost contact with both the quorum and the standby host`;
  return [
    check(
      'network.fence',
      'bad',
      what,
      'reconnect this host. If the standby host is really down, run: skep unfence',
    ),
  ];
}
