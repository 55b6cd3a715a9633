/**
 * The owner-only `pki/` directory. `host.json` holds the host's certificates and keys, from which etcd's files are
 * derived. `founding.json` holds new CAs until they are in the store, `joining.json` the keys of a pending join, and
 * `secrets-key.json` the keys that decrypt secrets.
 */

import { createHash } from 'node:crypto';
import { existsSync, mkdirSync, readFileSync, rmSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { z } from 'zod';
import { SkepError } from '../base/core/errors.ts';
import { syncDirectorySync, writeDurablySync } from '../base/durable.ts';
import { readJsonFile } from '../base/json-file.ts';
import { certificatesIn } from '../base/node/x509-facts.ts';
import { caSchema, caSetSchema } from '../model/auth.ts';

/** `ca` holds all trusted certificates, as PEM. The one that signed this certificate comes first. */
const pairSchema = z.object({ ca: z.string(), certificate: z.string(), key: z.string() });
const shownSchema = z.object({ certificate: z.string(), key: z.string(), authority: z.string() });

export const hostPkiSchema = z.object({
  v: z.literal(1),
  clusterId: z.string(),
  cluster: pairSchema,
  /** The trust epoch (model/auth.ts) of these certificates. Defaults to 0. */
  trust: z.number().int().optional(),
  /** Certificates that a server presents to clients that trust only the older CA. */
  shown: z.array(shownSchema).optional(),
  /** The etcd certificate and key. Only on servers that run their own etcd. */
  store: pairSchema.optional(),
  /** Revoked certificates for etcd: their serials, and the signed list in base64. */
  refused: z.object({ serials: z.array(z.string()), list: z.string() }).optional(),
  /**
   * The etcd CA, which lets a server start with expired certificates. Storing it here adds no risk, because etcd's data
   * contains it too.
   */
  storeAuthority: caSchema.optional(),
});
export type HostPki = z.infer<typeof hostPkiSchema>;

export const joiningSchema = z.object({ key: z.string(), storeKey: z.string() });

const keySchema = z.string().regex(/^[\w-]{43}$/);
export const secretsKeySchema = z.object({
  v: z.literal(1),
  own: z.array(z.object({ epoch: z.number(), privateKey: keySchema })),
  keys: z.array(keySchema),
});
export type SecretsKeyFile = z.infer<typeof secretsKeySchema>;

export interface StoreFiles {
  readonly caFile: string;
  readonly pairFile: string;
  readonly crlFile?: string;
}

/** Sorts the certificates, so that the same CAs always give the same text. */
const sorted = (pem: string): string =>
  certificatesIn(pem)
    .map((one) => one.toString())
    .sort()
    .join('');

const digest = (text: string): string => createHash('sha256').update(text).digest('hex').slice(0, 12);

export class PkiDirectory {
  readonly path: string;

  constructor(dataDir: string) {
    this.path = join(dataDir, 'pki');
  }

  /**
   * Returns etcd's TLS files. etcd reloads its certificate on each connection, but reads the CAs only once, so the CA
   * file is named after its content and etcd's command line shows which one is in use.
   */
  storeFilesOf({ store, trust, refused }: Pick<HostPki, 'store' | 'trust' | 'refused'>): StoreFiles {
    const name = trust === undefined ? 'store-ca.pem' : `store-ca-${digest(sorted(store?.ca ?? ''))}.pem`;
    const files = { caFile: join(this.path, name), pairFile: join(this.path, 'store.pem') };
    if (refused === undefined) return files;
    return { ...files, crlFile: join(this.path, `store-crl-${digest(refused.list)}.der`) };
  }

  readHost(): HostPki | undefined {
    return this.#read('host.json', hostPkiSchema);
  }

  writeHost(host: HostPki): void {
    this.writeStoreFiles(host);
    this.#write('host.json', `${JSON.stringify(host)}\n`);
  }

  /** Writes only the files that differ, which also repairs damaged or missing ones. */
  writeStoreFiles(host: HostPki): void {
    const { store, refused } = host;
    if (store === undefined) return;
    const { caFile, crlFile, pairFile } = this.storeFilesOf(host);
    for (const [file, content] of [
      [caFile, Buffer.from(sorted(store.ca))],
      [crlFile, Buffer.from(refused?.list ?? '', 'base64')],
      [pairFile, Buffer.from(store.certificate + store.key)],
    ] as const) {
      if (file === undefined || (existsSync(file) && readFileSync(file).equals(content))) continue;
      this.#write(basename(file), content);
    }
  }

  readFounding() {
    return this.#read('founding.json', caSetSchema);
  }

  writeFounding(authorities: z.infer<typeof caSetSchema>): void {
    this.#write('founding.json', `${JSON.stringify(authorities)}\n`);
  }

  /** Returns undefined for a torn file, so the host generates new keys. */
  readJoining() {
    return this.#parse('joining.json', joiningSchema);
  }

  writeJoining(keys: z.infer<typeof joiningSchema>): void {
    this.#write('joining.json', `${JSON.stringify(keys)}\n`);
  }

  readSecretsKey() {
    const hint = 'rename this file. If another server has the key, Skep restores the key automatically';
    return this.#read('secrets-key.json', secretsKeySchema, hint);
  }

  writeSecretsKey(keys: SecretsKeyFile): void {
    this.#write('secrets-key.json', `${JSON.stringify(keys)}\n`);
  }

  forget(name: 'founding.json' | 'joining.json' | 'secrets-key.json' | 'alerts.json'): void {
    rmSync(join(this.path, name), { force: true });
    if (existsSync(this.path)) syncDirectorySync(this.path);
  }

  #read<T>(
    name: string,
    schema: z.ZodType<T>,
    hint = 'restore the file from a copy. If you have none, see "The agent does not start" in docs/guides/troubleshooting.md',
  ): T | undefined {
    const file = join(this.path, name);
    if (!existsSync(file)) return undefined;
    const parsed = this.#parse(name, schema);
    if (parsed !== undefined) return parsed;
    throw new SkepError('InvalidConfig', `${file} cannot be read`, { hint });
  }

  #parse<T>(name: string, schema: z.ZodType<T>): T | undefined {
    return readJsonFile(schema, join(this.path, name));
  }

  #write(name: string, text: string | Buffer): void {
    mkdirSync(this.path, { recursive: true, mode: 0o700 });
    writeDurablySync(join(this.path, name), text);
    // Syncs the parent too, since the directory may have just been created.
    syncDirectorySync(dirname(this.path));
  }
}
