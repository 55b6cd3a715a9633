/** The failover guard's disk, datagrams and fence on a simulated host. */

import type { FailoverPorts, SavedFailover } from '../../src/agent/failover/ports.ts';
import type { ArrivedTry } from '../../src/api/status/port-tries.ts';
import { alivePort } from '../../src/model/reserved-ports.ts';
import type { FakeRuntime } from '../kit/cells/fake-runtime.ts';
import type { SimProcess } from './process.ts';
import type { World } from './world.ts';

export class SimFailover {
  /** The container addresses that the kernel blocks. */
  fenced: readonly string[] = [];
  hasEverFenced = false;
  isLiftRequested = false;
  /** A firewall resets this host's probes before they reach their target. */
  areProbesRejected = false;
  boots = 0;
  readonly #world: World;
  readonly #name: string;
  #saved: SavedFailover | undefined;

  constructor(world: World, name: string) {
    this.#world = world;
    this.#name = name;
  }

  async arrivedTries(): Promise<ArrivedTry[]> {
    const { network, clock } = this.#world;
    return [...(network.arrivedProbes.get(this.#name) ?? [])].map(([from, at]) => ({
      address: `10.0.0.${from.slice(1)}`,
      protocol: 'tcp',
      port: alivePort,
      ageMs: clock.monotonic() - at,
    }));
  }

  portsFor(process: SimProcess, engine: FakeRuntime): FailoverPorts {
    const { network, clock } = this.#world;
    const name = this.#name;
    const hostAt = (address: string): string => `c${address.split('.').at(-1)}`;

    return {
      boot: `${this.boots}`,
      uptimeMs: () => clock.monotonic(),
      load: () => structuredClone(this.#saved),
      save: async (state) => {
        await process.clock.sleep(20, process.death);
        this.#saved = structuredClone(state);
      },
      createKeys: () => ({ publicKey: process.name, privateKey: process.name }),
      sign: (text, ...keys) => btoa([text, ...keys.sort()].join()),
      listen: (receive) =>
        network.datagramReceivers.set(name, (text) => process.deliver(() => receive(text))),
      send: (address, text) => network.sendDatagram(name, hostAt(address), text),
      probe: async (address) => {
        if (this.areProbesRejected) return true;

        const to = hostAt(address);
        const isUp = !network.dark.has(to) && network.path(name, to).cuts + network.path(to, name).cuts === 0;
        if (isUp)
          network.arrivedProbes.set(to, new Map(network.arrivedProbes.get(to)).set(name, clock.monotonic()));
        await process.clock.sleep(isUp ? 2 : 2_000, process.death);
        return isUp;
      },
      hasProcesses: async (containerIds) => engine.running().some(({ id }) => containerIds.includes(id)),
      canFence: () => true,
      fence: async (addresses) => {
        this.fenced = addresses;
        this.hasEverFenced ||= addresses.length > 0;
      },
      takeLiftRequest: () => {
        const wasRequested = this.isLiftRequested;
        this.isLiftRequested = false;
        return wasRequested;
      },
    };
  }
}
