/** Manages Docker networks: one per application with containers on this host. */
import type Docker from 'dockerode';
import type { Clock } from '../../base/clock.ts';
import type { Log } from '../../base/log.ts';
import type { EngineNetwork, EngineNetworks, OtherNetwork } from '../../router/ports.ts';
import { ownerLabels } from './container-view.ts';
import { engineStatus } from './docker-errors.ts';
import { connectEngine, findEngine } from './engine.ts';
import { networkObstacle, usesNftables } from './engine-info.ts';

export interface DockerNetworksOptions {
  /** The engine's address, as in `dockerRuntime`. */
  readonly dockerHost?: string | undefined;
  readonly clock: Clock;
  readonly log: Log;
  /** Returns the owner of the networks. Throws `Unavailable` until a server has sent the cluster ID. */
  owner(): { readonly clusterId: string; readonly cellId: string };
}

const applicationLabel = 'skep.application';
const bridgeOption = 'com.docker.network.bridge.name';
/**
 * With nftables, Docker drops traffic to unpublished ports regardless of other rules. This option leaves filtering to
 * our rules. Docker 27.0 to 27.3 rejects the value.
 */
const openToRules = { 'com.docker.network.bridge.gateway_mode_ipv4': 'nat-unprotected' };
/** Docker waits for the host's firewall lock, which other programs also take. */
const changeDeadlineMs = 60_000;

export function dockerNetworks({ dockerHost, clock, log, owner }: DockerNetworksOptions): EngineNetworks {
  const engine = connectEngine({ address: findEngine(dockerHost), clock, log });
  return {
    obstacle: ({ signal }) => networkObstacle(engine, signal),
    async networks({ signal }) {
      const mine = Object.entries(ownerLabels(owner()));
      const all = await engine.call({ what: 'list networks', signal }, (docker, abortSignal) =>
        docker.listNetworks({ abortSignal }),
      );
      const isMine = ({ Labels }: Docker.NetworkInspectInfo): boolean =>
        mine.every(([name, value]) => Labels?.[name] === value);
      const ours = all.flatMap((one) => (isMine(one) ? (ourNetwork(one) ?? []) : []));
      const names = new Set(ours.map(({ name }) => name));
      return { ours, others: all.filter(({ Name }) => !names.has(Name)).map(otherNetwork) };
    },
    async createNetwork({ name, application, subnet, bridge }, { signal }) {
      const more = (await usesNftables(engine, signal)) ? openToRules : {};
      const settings = {
        Name: name,
        CheckDuplicate: true,
        Driver: 'bridge',
        IPAM: { Config: [{ Subnet: subnet }] },
        Options: { [bridgeOption]: bridge, ...more },
        Labels: { ...ownerLabels(owner()), [applicationLabel]: application },
      };
      const call = { what: `create the network ${name}`, signal, deadlineMs: changeDeadlineMs };
      await engine.call(call, (docker, abortSignal) => {
        const apart = { _query: {}, _body: settings, abortSignal };
        return docker.createNetwork(apart as unknown as Docker.NetworkCreateOptions);
      });
    },
    removeNetwork(name, { signal }) {
      const call = { what: `remove the network ${name}`, signal, deadlineMs: changeDeadlineMs };
      return engine.call(call, async (docker, abortSignal) => {
        try {
          await docker.getNetwork(name).remove({ abortSignal });
          return true;
        } catch (error) {
          if (engineStatus(error) === 404) return true;
          if (engineStatus(error) === 403) return false;
          throw error;
        }
      });
    },
  };
}

function ourNetwork(network: Docker.NetworkInspectInfo): EngineNetwork | undefined {
  const application = network.Labels?.[applicationLabel];
  const { name, subnets, bridge } = otherNetwork(network);
  const [subnet] = subnets;
  if (!application || subnet === undefined || bridge === undefined) return undefined;
  return { name, application, subnet, bridge };
}

function otherNetwork({ Name, IPAM, Options }: Docker.NetworkInspectInfo): OtherNetwork {
  const subnets = (IPAM?.Config ?? []).flatMap(({ Subnet }) => Subnet ?? []);
  return {
    name: Name,
    subnets: subnets.filter((subnet) => !subnet.includes(':')),
    bridge: Options?.[bridgeOption],
  };
}
