/** Keeps the kernel's fence in line with the permits. */
import { messageOf } from '../../base/core/errors.ts';
import type { Log } from '../../base/log.ts';
import type { FailoverPorts, GuardedInstance } from './ports.ts';

export class Fence {
  readonly #ports: Pick<FailoverPorts, 'fence'>;
  readonly #log: Log;
  readonly #kind: 'fence' | 'gate';
  readonly #kill: (instanceGuids: readonly string[]) => void;
  #instances: readonly GuardedInstance[] = [];
  /** False at first, since an earlier agent may have left a fence. */
  #isOpen = false;

  /**
   * @param kill the last resort if the kernel rejects the fence
   * @param kind a mirror's gate closes briefly at every start, which is no cause for a warning
   */
  constructor(
    ports: Pick<FailoverPorts, 'fence'>,
    log: Log,
    kill: (instanceGuids: readonly string[]) => void,
    kind: 'fence' | 'gate' = 'fence',
  ) {
    this.#kind = kind;
    this.#ports = ports;
    this.#log = log;
    this.#kill = kill;
  }

  get isOpen(): boolean {
    return this.#isOpen;
  }

  covers(instanceGuid: string): boolean {
    return this.#instances.some((one) => one.instanceGuid === instanceGuid);
  }

  /** Reloads a closed fence every time, because a firewall reload may have flushed it. Returns false on failure. */
  async apply(instances: readonly GuardedInstance[]): Promise<boolean> {
    if (instances.length === 0 && this.#isOpen) return true;

    const [before, after] = [namesOf(this.#instances), namesOf(instances)];
    if (after !== before) this.#logChange(before, after);
    this.#instances = instances;
    this.#isOpen = false;

    try {
      await this.#ports.fence([...new Set(instances.flatMap(({ address }) => address || []))]);
      this.#isOpen = instances.length === 0;
      return true;
    } catch (error) {
      this.#log.error('failover.fence_failed', { reason: messageOf(error) });
      this.#kill(instances.map(({ instanceGuid }) => instanceGuid));
      return false;
    }
  }

  #logChange(before: string, after: string): void {
    const fields = { services: after || before };
    if (this.#kind === 'gate')
      this.#log.info(after === '' ? 'mirror.gate_opened' : 'mirror.gate_closed', fields);
    else if (after === '') this.#log.info('failover.unfenced', fields);
    else this.#log.warn('failover.fenced', fields);
  }
}

export const namesOf = (instances: readonly GuardedInstance[]): string =>
  [...new Set(instances.map(({ name }) => name))].sort().join(', ');
