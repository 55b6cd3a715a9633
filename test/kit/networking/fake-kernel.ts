/** A fake kernel that records its calls. */
import { SkepError } from '../../../src/base/core/errors.ts';
import type { PortHolder } from '../../../src/router/held-ports.ts';
import type { Flows, Kernel, Listener } from '../../../src/router/kernel-port.ts';

export class FakeKernel implements Kernel {
  /** The accepted transactions. */
  readonly loaded: string[] = [];
  readonly forgotten: Flows[] = [];
  saved = '';
  prepared = 0;
  missing: string | undefined;
  /** Why the kernel cannot bind containers to their addresses. */
  unbound: string | undefined;
  routes: readonly string[] = [];
  heard: readonly Listener[] = [];
  /** Open connections, by the address that answers. */
  open: ReadonlyMap<string, number> = new Map();
  /** The result of `connectionsTo` for every container. */
  openToEach = 0;
  /** The number of upcoming transactions to reject. */
  refusals = 0;
  #isFlushed = false;
  #removed = (): void => undefined;

  /** Simulates a restart of the host's firewall. */
  flush(): void {
    this.#isFlushed = true;
    this.#removed();
  }

  obstacle = async (): Promise<string | undefined> => this.missing;
  foreignRoutes = async (): Promise<readonly string[]> => this.routes;
  hasDockerLostRules = async (): Promise<boolean> => false;
  restartDockerIfSafe = async (): Promise<boolean> => false;
  hasRules = async (): Promise<boolean> => !this.#isFlushed;
  connectionsTo = async (): Promise<number> => this.openToEach;
  connections = async (): Promise<ReadonlyMap<string, number>> => this.open;
  arrivedTries = async (): Promise<[]> => [];
  listeners = async (): Promise<readonly Listener[]> => this.heard;
  restoreFences = async (): Promise<void> => undefined;
  setUpBridges = async (): Promise<void> => undefined;
  refusal = async (): Promise<string | undefined> => this.unbound;
  claims: Kernel['claims'] = async () => ({ present: [], gone: [] });
  readonly greeted: string[] = [];
  greet: Kernel['greet'] = async (addresses) => void this.greeted.push(...addresses);

  async prepare(): Promise<void> {
    this.prepared += 1;
  }

  async load(rules: string): Promise<void> {
    if (this.refusals > 0) {
      this.refusals -= 1;
      throw new SkepError('Unavailable', 'nft says: no');
    }
    this.loaded.push(rules);
    this.#isFlushed = false;
  }

  async watch(changed: { rules(): void }, { signal }: { readonly signal: AbortSignal }): Promise<void> {
    this.#removed = changed.rules;
    await new Promise((resolve) => signal.addEventListener('abort', resolve, { once: true }));
  }

  async save(rules: string): Promise<void> {
    this.saved = rules;
  }

  async forget(flows: readonly Flows[]): Promise<void> {
    this.forgotten.push(...flows);
  }
}

/** Every published port is free. */
export const freeHolder: PortHolder = {
  held: async () => [],
  hold: async () => undefined,
  release: async () => undefined,
};
