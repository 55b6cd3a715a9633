/** Docker loads its firewall rules only at startup. After a flush, this reports the problem and restarts Docker if that is safe. */
import { messageOf } from '../base/core/errors.ts';
import { type Loop, type LoopOptions, startLoop } from '../base/loop.ts';
import type { Kernel } from './kernel-port.ts';

interface Options extends Pick<LoopOptions, 'clock' | 'rng' | 'log' | 'signal'> {
  readonly kernel: Pick<Kernel, 'hasDockerLostRules' | 'restartDockerIfSafe'>;
  /** Called when `areLost` changes. */
  onTurn(): void;
}

/** A rule flush or Docker start also triggers a check. */
const everyMs = 120_000;
/** A tool that keeps flushing the rules must not keep Docker restarting. */
const restartIntervalMs = 10 * 60_000;

export class DockerRules {
  areLost = false;
  readonly loop: Loop;
  #restartedAt = -Infinity;

  constructor(options: Options) {
    const pass = async () => {
      await this.#look(options);
      if (this.areLost) await this.#restartDocker(options);
    };
    this.loop = startLoop({
      ...options,
      name: 'docker rules',
      everyMs,
      debounceMs: 20,
      maxDelayMs: 200,
      pass,
    });
  }

  async #look({ kernel, log, signal, onTurn }: Options): Promise<void> {
    const areLost = await kernel.hasDockerLostRules({ signal }).catch((error: unknown) => {
      log.debug('network.docker_unknown', { reason: messageOf(error) });
      return false;
    });
    if (areLost === this.areLost) return;
    this.areLost = areLost;
    if (areLost) log.error('network.docker_flushed');
    onTurn();
  }

  async #restartDocker({ kernel, clock, log, signal }: Options): Promise<void> {
    if (clock.monotonic() - this.#restartedAt < restartIntervalMs) return;
    try {
      if (!(await kernel.restartDockerIfSafe({ signal }))) return;
      this.#restartedAt = clock.monotonic();
      log.warn('network.docker_restarted');
    } catch (error) {
      log.warn('network.docker_not_restarted', { reason: messageOf(error) });
    }
  }
}
