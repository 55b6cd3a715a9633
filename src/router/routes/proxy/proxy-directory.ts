/**
 * HAProxy's files. They are validated and written atomically, so HAProxy can start from them at any time, even after a
 * power failure.
 */

import { createHash } from 'node:crypto';
import { existsSync } from 'node:fs';
import { chmod, mkdir, readdir, readFile, rm } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import type { EdgeList } from '../../../api/routes/edge-shapes.ts';
import { writeDurably, writeManyDurably } from '../../../base/durable.ts';
import { type ProxyConfig, pauseRules } from '../core/haproxy.ts';
import type { HeldCertificate } from '../core/haproxy-certificates.ts';

export const digest = (text: string): string => createHash('sha256').update(text).digest('hex').slice(0, 32);

type Listed = EdgeList['certificates'][number];
export type Fetched = Listed & { readonly pem: string };
/** Validates a config file and returns HAProxy's error, if any. */
type Check = (path: string) => Promise<string | undefined>;

const fileOf = ({ name }: Listed): string => `certificates/${digest(name)}.pem`;
const firstLine = ({ serial }: Listed): string => `# ${digest(serial)}`;

export class ProxyDirectory {
  readonly #folder: string;
  readonly #check: Check;
  /** The first line of each certificate file, which is a hash of its serial number. */
  readonly #serials = new Map<string, string>();

  constructor(folder: string, check: Check) {
    this.#folder = folder;
    this.#check = check;
  }

  get hasConfig(): boolean {
    return existsSync(join(this.#folder, 'haproxy.cfg'));
  }

  /** The configuration on the disk. */
  lastConfig(): Promise<string> {
    return this.read('haproxy.cfg');
  }

  read(file: string): Promise<string> {
    return readFile(join(this.#folder, file), 'utf8');
  }

  /** Saves a modified `lastConfig` that references no new files. */
  async amendConfig(text: string): Promise<void> {
    await this.#put('haproxy.cfg', text);
  }

  /** Writes the config. If HAProxy rejects it, keeps the old one and returns the error. */
  async putConfig(
    { text, files }: ProxyConfig,
    ports: readonly number[],
    isNew: boolean,
  ): Promise<string | undefined> {
    for (const [name, content] of files) await this.#put(name, content);
    await this.#put('pause.nft', pauseRules(ports));
    return await this.#put('haproxy.cfg', text, isNew ? this.#check : undefined);
  }

  /** Lists the certificates on disk. An old one stays in use until its replacement arrives. */
  async held(listed: readonly Listed[]): Promise<HeldCertificate[]> {
    const all: HeldCertificate[] = [];
    for (const one of listed) {
      const serial = await this.#serial(fileOf(one));
      if (serial !== undefined) all.push({ file: fileOf(one), serial: digest(serial), hosts: one.hosts });
    }
    return all;
  }

  async has(one: Listed): Promise<boolean> {
    return (await this.#serial(fileOf(one))) === firstLine(one);
  }

  /** Stores the valid certificates, and returns HAProxy's error for each rejected one, by name. */
  async putCertificates(all: readonly Fetched[]): Promise<Map<string, string>> {
    const folder = join(this.#folder, 'certificates');
    const nameOf = (one: Listed): string => basename(fileOf(one));
    const texts = new Map(all.map((one) => [nameOf(one), `${firstLine(one)}\n${one.pem}\n`]));
    let refused = new Map<string, string>();
    const good = (): Listed[] => all.filter(({ name }) => !refused.has(name));
    await this.#prepare(folder);
    await writeManyDurably(folder, texts, async () => {
      refused = await this.#refusals(all);
      return good().map(nameOf);
    });
    for (const one of good()) this.#serials.set(fileOf(one), firstLine(one));
    return refused;
  }

  /** Checks all certificates at once, and bisects on failure. */
  async #refusals(all: readonly Listed[]): Promise<Map<string, string>> {
    const [first] = all;
    if (first === undefined) return new Map();
    const binds = all.map((one) => `  bind :443 ssl crt ${fileOf(one)}.new\n`).join('');
    await this.#put('trial.cfg', `global\n  default-path config\nfrontend trial\n${binds}`);
    const complaint = await this.#check(join(this.#folder, 'trial.cfg'));
    if (complaint === undefined) return new Map();
    if (all.length === 1)
      return new Map([[first.name, `HAProxy rejected it: ${complaint.split(' : ').at(-1)}`]]);
    const half = all.length >> 1;
    return new Map([
      ...(await this.#refusals(all.slice(0, half))),
      ...(await this.#refusals(all.slice(half))),
    ]);
  }

  /** Removes the files that neither the active config nor these certificates need. */
  async sweep({ files }: ProxyConfig, listed: readonly Listed[]): Promise<void> {
    const needed = new Set([...files.keys(), ...listed.map(fileOf)]);
    for (const part of ['lists', 'certificates']) {
      for (const name of await readdir(join(this.#folder, part)).catch(() => [])) {
        if (needed.has(`${part}/${name.replace(/\.new$/, '')}`)) continue;
        await rm(join(this.#folder, part, name), { force: true });
        this.#serials.delete(`${part}/${name}`);
      }
    }
  }

  async remove(): Promise<void> {
    await rm(this.#folder, { recursive: true, force: true });
  }

  async #serial(file: string): Promise<string | undefined> {
    const path = join(this.#folder, file);
    if (!existsSync(path)) return undefined;
    if (!this.#serials.has(file)) {
      const [line = ''] = (await readFile(path, 'utf8')).split('\n', 1);
      this.#serials.set(file, this.#serials.get(file) ?? line);
    }
    return this.#serials.get(file);
  }

  async #prepare(folder: string): Promise<void> {
    await mkdir(folder, { recursive: true, mode: 0o700 });
    // The non-root workers connect to a socket here. The data directory is already traversable for the name servers.
    await chmod(this.#folder, 0o711);
  }

  async #put(name: string, text: string, check?: Check): Promise<string | undefined> {
    const path = join(this.#folder, name);
    if ((await readFile(path, 'utf8').catch(() => undefined)) === text) return await check?.(path);
    await this.#prepare(dirname(path));
    let complaint: string | undefined;
    await writeDurably(path, text, {
      async check(draft) {
        complaint = await check?.(draft);
        if (complaint !== undefined) throw new Error(complaint);
      },
    }).catch((error: unknown) => {
      if (complaint === undefined) throw error;
    });
    return complaint;
  }
}
