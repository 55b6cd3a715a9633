/** Skep loads its own rules again after a flush. Docker does so only when it starts, so a person must hear of it. */
import { messageOf } from '../base/core/errors.ts';
import { type Loop, type LoopOptions, startLoop } from '../base/loop.ts';
import type { Kernel } from './kernel-port.ts';

interface Options extends Pick<LoopOptions, 'clock' | 'rng' | 'log' | 'signal'> {
  readonly kernel: Pick<Kernel, 'hasDockerLostRules'>;
  /** `areLost` has changed. */
  onTurn(): void;
}

/** A flush and a start of Docker each cause a look too. */
const everyMs = 120_000;

export class DockerRules {
  areLost = false;
  readonly loop: Loop;

  constructor(options: Options) {
    const pass = () => this.#look(options);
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
}
