/** A fake router that assigns addresses sequentially and records the cell's calls. */
import type { HostProblem } from '../../../src/model/host-problem.ts';
import type { Finishing, LocalContainer, Newcomer, Place, Router } from '../../../src/router/ports.ts';

export interface FakeRouter extends Router {
  isOn: boolean;
  bindsAddresses: boolean;
  troubles: readonly HostProblem[];
  /** Every list of containers, in order. */
  readonly told: (readonly LocalContainer[])[];
  readonly newcomers: Newcomer[];
  /** `finish` waits for this. */
  finishing: (instanceGuid: string, how: Finishing) => Promise<void>;
  /** Notifies the listeners, as after a change to `isOn` or `troubles`. */
  changed(): void;
}

export function fakeRouter(): FakeRouter {
  const listeners: (() => void)[] = [];
  const told: (readonly LocalContainer[])[] = [];
  const newcomers: Newcomer[] = [];
  return {
    isOn: true,
    bindsAddresses: false,
    troubles: [],
    told,
    newcomers,
    routing: { revision: 0, silent: [] },
    done: Promise.resolve(),
    async place(newcomer): Promise<Place | undefined> {
      newcomers.push(newcomer);
      if (!this.isOn) return undefined;
      const { application } = newcomer;
      const address = `198.19.128.${newcomers.length + 1}`;
      return { network: `skep-${application}`, address, resolvConf: `/resolv/${application}` };
    },
    ensureNetwork: () => Promise.resolve(),
    holds: (containers) => void told.push(containers),
    engineFound: () => undefined,
    take: () => undefined,
    lost: () => undefined,
    finishing: () => Promise.resolve(),
    finish(instanceGuid, how) {
      return this.finishing(instanceGuid, how);
    },
    listeners: async () => ({ taken: [] }),
    connections: async () => ({ instances: {} }),
    onTroubles: (listener) => void listeners.push(listener),
    onRouting: () => undefined,
    changed() {
      for (const listener of listeners) listener();
    },
  };
}
