/** Probes this host's paths to its peers, and chooses relays and endpoints. */
import type { PeerView } from '../../api/mesh/mesh-list.ts';
import type { PeerReport } from '../../api/mesh/mesh-report.ts';
import type { Log } from '../../base/log.ts';
import type { CellId } from '../../model/ids.ts';
import type { MeshHost } from '../../model/mesh.ts';
import { twinAddress } from '../../model/mesh-range.ts';
import { afterProbe, chooseEndpoint, chooseRelay, type Health, type Probed, unprobed } from './core/paths.ts';
import type { DeviceState, Peer } from './core/texts.ts';
import type { MeshDevice } from './device.ts';
import type { MeshMemory } from './files.ts';

interface Path {
  host: MeshHost;
  via: CellId | undefined;
  endpoint: string | undefined;
  used: Probed;
  direct: Probed;
  handshakeAt?: number | undefined;
}

/** WireGuard tries a handshake every 5 s, so each endpoint gets two. */
const endpointTurnMs = 10_000;

export class MeshPeers {
  readonly #paths = new Map<string, Path>();
  readonly #saved: MeshMemory['paths'];
  readonly #log: Log;

  constructor(saved: MeshMemory['paths'], log: Log) {
    this.#saved = saved;
    this.#log = log;
  }

  /** Returns the health of the current path to a peer. */
  healthOf(name: string): Health {
    return this.#paths.get(name)?.used.health ?? 'unknown';
  }

  /** Probes each peer once, and calls `changed` as soon as a path begins or ceases to work. */
  async probe({ probe }: Pick<MeshDevice, 'probe'>, changed: () => void): Promise<void> {
    const probing = [...this.#paths.values()].flatMap((path) => {
      const { host, via, used } = path;
      const main = probe(host.address);
      // While the direct path is in use and healthy, one probe covers both.
      const isSame = via === undefined && used.health === 'works' && used.failures === 0;
      const twin = isSame ? main : probe(twinAddress(host.range, host.address));
      const note = (which: 'used' | 'direct', roundTripMs: number | undefined): void => {
        if (which === 'used' && path.via !== via) return;
        const before = path[which].health;
        path[which] = afterProbe(path[which], roundTripMs);
        if (path[which].health !== before) changed();
      };
      return [main.then((ms) => note('used', ms)), twin.then((ms) => note('direct', ms))];
    });
    await Promise.all(probing);
  }

  /** The peers that the interface should have now. */
  choose(
    hosts: readonly MeshHost[],
    sights: ReadonlyMap<string, PeerView>,
    device: DeviceState | undefined,
    monotonic: number,
  ): Peer[] {
    this.#follow(hosts, device);
    const paths = hosts.flatMap(({ name }) => this.#paths.get(name) ?? []);
    const open = paths.filter(({ host }) => host.endpoint !== undefined);
    const turn = Math.floor(monotonic / endpointTurnMs);
    return paths.map((path) => {
      const { host } = path;
      const facts = { direct: path.direct.health, sight: sights.get(host.name) };
      const relays = new Map(
        open.filter((one) => one !== path).map((one) => [one.host.name, one.direct.health]),
      );
      const via = chooseRelay({ ...facts, via: path.via, used: path.used.health, relays });
      if (via !== path.via) {
        this.#log.info('mesh.path_changed', { peer: host.name, via: via ?? 'direct' });
        Object.assign(path, { via, used: { ...path.used, health: 'unknown', failures: 0 } });
      }
      path.endpoint = chooseEndpoint({ ...facts, current: path.endpoint, given: host.endpoint, turn });
      return { host, via, endpoint: path.endpoint };
    });
  }

  #follow(hosts: readonly MeshHost[], device: DeviceState | undefined): void {
    for (const [name, { host }] of this.#paths) {
      if (hosts.some((one) => one.name === name && one.address === host.address)) continue;
      this.#paths.delete(name);
      delete this.#saved[name];
      this.#log.info('mesh.peer_removed', { peer: name });
    }
    for (const host of hosts) {
      const { via, endpoint } = this.#saved[host.name] ?? {};
      const path: Path = this.#paths.get(host.name) ?? {
        host,
        via,
        endpoint,
        used: unprobed,
        direct: unprobed,
      };
      // Look up by the previous key, so a peer behind NAT keeps its endpoint after a key rotation.
      const found = device?.peers.get(path.host.publicKey);
      const hasMoved = host.endpoint !== path.host.endpoint && path.direct.health !== 'works';
      path.endpoint = (hasMoved ? host.endpoint : undefined) ?? found?.endpoint ?? path.endpoint;
      this.#paths.set(host.name, Object.assign(path, { host, handshakeAt: found?.handshakeAt }));
    }
  }

  /** The state to persist across restarts. */
  get memory(): MeshMemory['paths'] {
    return Object.fromEntries([...this.#paths].map(([name, { via, endpoint }]) => [name, { via, endpoint }]));
  }

  report(now: number): PeerReport[] {
    return [...this.#paths.values()]
      .filter(({ direct }) => direct.health !== 'unknown')
      .map(({ host, via, endpoint, used, direct, handshakeAt }) => ({
        peer: host.name,
        answers: used.roundTripMs !== undefined,
        via,
        direct: direct.health === 'works',
        roundTripMs: used.roundTripMs && Math.round(used.roundTripMs * 10) / 10,
        handshakeAgeMs: handshakeAt && Math.max(0, now - handshakeAt),
        endpoint,
      }));
  }
}
