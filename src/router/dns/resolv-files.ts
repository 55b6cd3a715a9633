/** Manages each container's resolv.conf. Containers can write to it, as under Docker, so files are never shared. */
import { chmod, mkdir, readdir, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';

const sweepMs = 1_800_000;

export class ResolvFiles {
  readonly #folder: string;
  /** Files without a container at the last sweep. */
  #unused = new Set<string>();
  #sweepAt = 0;

  constructor(folder: string) {
    this.#folder = folder;
  }

  /**
   * Writes the file and returns its path. No sync is needed, since the container would not survive a power failure
   * either.
   */
  async write(instanceGuid: string, text: string): Promise<string> {
    // A container could turn its file into a set-uid program, so users of the host must not reach it.
    await mkdir(this.#folder, { recursive: true, mode: 0o700 });
    const path = join(this.#folder, instanceGuid);
    this.#unused.delete(instanceGuid);
    await writeFile(path, text);
    await chmod(path, 0o644);
    return path;
  }

  /**
   * Deletes a file on the second sweep after its container is gone, because the engine mounts it again to read a task's
   * result.
   */
  async sweep(now: number, containers: readonly { readonly instanceGuid: string }[]): Promise<void> {
    if (now < this.#sweepAt) return;
    this.#sweepAt = now + sweepMs;
    const used = new Set(containers.map(({ instanceGuid }) => instanceGuid));
    const unused = (await readdir(this.#folder).catch(() => [])).filter((name) => !used.has(name));
    for (const name of unused)
      if (this.#unused.has(name)) await rm(join(this.#folder, name), { force: true, recursive: true });
    this.#unused = new Set(unused);
  }
}
