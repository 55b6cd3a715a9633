/** Maintains the DNS servers' hosts files, one per application. Only changed files are written. */
import { readdir, rm } from 'node:fs/promises';
import { join } from 'node:path';
import type { ListedService } from '../../api/networking/service-list.ts';
import { hasOtherNames, hostsFiles } from '../core/names.ts';
import { openDirectory, putText } from './text-file.ts';

export interface KnownName {
  readonly host: string;
  readonly address: string;
}

export class NamesDirectory {
  readonly #path: string;
  #services: ReadonlyMap<string, ListedService> = new Map();
  /** The file contents on disk, or undefined if unknown. */
  #texts: ReadonlyMap<string, string> | undefined;

  constructor(path: string) {
    this.#path = path;
  }

  /** Returns whether a file may have changed. Rejects if a write fails, in which case the caller should retry. */
  async write(services: readonly ListedService[]): Promise<boolean> {
    if (this.#texts !== undefined && !this.#differs(services)) return false;
    const texts = this.#texts ?? (await this.#look());
    // If a write fails, the state on disk is unknown.
    this.#texts = undefined;
    const wanted = hostsFiles(services);
    for (const [name, text] of wanted) {
      if (texts.get(name) !== text) await putText(join(this.#path, name), text);
    }
    for (const name of texts.keys()) {
      if (!wanted.has(name)) await rm(join(this.#path, name), { force: true });
    }
    this.#texts = wanted;
    this.#services = new Map(services.map((service) => [service.guid, service]));
    return true;
  }

  async #look(): Promise<ReadonlyMap<string, string>> {
    await openDirectory(this.#path);
    return new Map((await readdir(this.#path)).map((name) => [name, '']));
  }

  #differs(services: readonly ListedService[]): boolean {
    if (services.length !== this.#services.size) return true;
    return services.some((service) => hasOtherNames(this.#services.get(service.guid), service));
  }

  /** A known name for probing the servers. */
  get sample(): KnownName | undefined {
    const [text = ''] = this.#texts?.values() ?? [];
    const [address, host] = text.slice(0, text.indexOf('\n')).split(' ');
    return address && host ? { address, host } : undefined;
  }
}
