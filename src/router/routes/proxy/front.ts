/**
 * Manages the rules that redirect an old proxy's clients to HAProxy. A file preserves them across agent restarts and
 * reboots.
 */

import { existsSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import type { Clock } from '../../../base/clock.ts';
import { syncDirectory, writeDurably } from '../../../base/durable.ts';
import type { Kernel } from '../../kernel-port.ts';
import { frontRules, noFrontRules } from '../core/haproxy-front.ts';

export interface FrontOptions {
  readonly folder: string;
  readonly kernel: Pick<Kernel, 'load'>;
  readonly clock: Clock;
  readonly signal: AbortSignal;
}

/** Gives HAProxy time to accept the last redirected connections. */
const lingerMs = 1_000;

export class Front {
  readonly #path: string;
  readonly #nft: (rules: string) => Promise<void>;
  readonly #linger: () => Promise<void>;
  #loaded: string | undefined;

  constructor({ folder, kernel, clock, signal }: FrontOptions) {
    this.#linger = () => clock.sleep(lingerMs, signal);
    this.#path = join(folder, 'front.nft');
    this.#nft = (rules) => kernel.load(rules, { signal });
  }

  get isOn(): boolean {
    return existsSync(this.#path);
  }

  /** Loads the redirect rules, or restores them after a flush. */
  async lead(source: string): Promise<void> {
    const rules = frontRules(source);
    const isThere = (): Promise<boolean> =>
      this.#nft('flush chain inet skep-front loaded\n').then(
        () => true,
        () => false,
      );
    if (rules === this.#loaded && (await isThere())) return;
    await writeDurably(this.#path, rules);
    await this.#nft(rules);
    this.#loaded = rules;
  }

  async leave(): Promise<void> {
    this.#loaded = undefined;
    await this.#nft(noFrontRules);
    await this.#linger();
    await rm(this.#path, { force: true });
    if (existsSync(dirname(this.#path))) await syncDirectory(dirname(this.#path));
  }
}
