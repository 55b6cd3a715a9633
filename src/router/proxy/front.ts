/** The rules that lead visitors of an old proxy to HAProxy. Their file tells the next agent and the next boot of them. */
import { existsSync } from 'node:fs';
import { rename, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { frontRules, noFrontRules } from '../core/haproxy-front.ts';
import type { Kernel } from '../kernel-port.ts';

export class Front {
  readonly #path: string;
  readonly #nft: (rules: string) => Promise<void>;
  #loaded: string | undefined;

  constructor(folder: string, kernel: Pick<Kernel, 'load'>, signal: AbortSignal) {
    this.#path = join(folder, 'front.nft');
    this.#nft = (rules) => kernel.load(rules, { signal });
  }

  get isOn(): boolean {
    return existsSync(this.#path);
  }

  /** Also brings back rules that somebody has flushed. */
  async lead(source: string): Promise<void> {
    const rules = frontRules(source);
    const isThere = (): Promise<boolean> =>
      this.#nft('flush chain inet skep-front loaded\n').then(
        () => true,
        () => false,
      );
    if (rules === this.#loaded && (await isThere())) return;
    await writeFile(`${this.#path}.new`, rules, { mode: 0o600, flush: true });
    await rename(`${this.#path}.new`, this.#path);
    await this.#nft(rules);
    this.#loaded = rules;
  }

  async leave(): Promise<void> {
    await this.#nft(noFrontRules);
    await rm(this.#path, { force: true });
    this.#loaded = undefined;
  }
}
