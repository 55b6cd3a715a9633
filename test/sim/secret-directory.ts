/** A simulated host's secret storage. It survives an agent restart but not a power failure. */
import type { SecretDirectory } from '../../src/agent/secrets/directory.ts';

export class SimSecretDirectory implements SecretDirectory {
  readonly #files = new Map<string, Map<string, Uint8Array>>();

  owners(): string[] {
    return [...this.#files.keys()];
  }

  read(owner: string, name: string): Uint8Array | undefined {
    return this.#files.get(owner)?.get(name);
  }

  write(owner: string, name: string, content: Uint8Array): void {
    this.#files.set(owner, new Map(this.#files.get(owner)).set(name, content));
  }

  writeFolder(): void {
    throw new Error('the simulation has no directories as secrets');
  }

  readFolder(): undefined {
    return undefined;
  }

  pathOf(owner: string, name: string): string {
    return `/run/secrets/${owner}/${name}`;
  }

  remove(owner: string): void {
    this.#files.delete(owner);
  }
}
