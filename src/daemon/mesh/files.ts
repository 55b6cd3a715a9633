/**
 * A host's mesh files. `pki/` holds its private key and address. `mesh/` holds the last peer list, and the files that
 * packaging/mesh.sh uses to set up the interface without the agent.
 */
import { createPrivateKey, createPublicKey, generateKeyPairSync } from 'node:crypto';
import { existsSync, mkdirSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { z } from 'zod';
import { meshListSchema } from '../../api/mesh/mesh-list.ts';
import { SkepError } from '../../base/core/errors.ts';
import { renameDurablySync, syncDirectorySync, writeDurably, writeDurablySync } from '../../base/durable.ts';
import { readJsonFile } from '../../base/json-file.ts';
import { cellIdSchema } from '../../model/ids.ts';
import { meshEndpointSchema, meshRangeSchema } from '../../model/mesh.ts';
import type { MeshPlace } from './core/texts.ts';

export const meshPlaceSchema = z.object({ address: z.ipv4(), range: meshRangeSchema });

export const meshMemorySchema = z.object({
  list: meshListSchema,
  /** The saved path to each peer, by peer name. */
  paths: z.record(
    z.string(),
    z.object({ via: cellIdSchema.optional(), endpoint: meshEndpointSchema.optional() }),
  ),
});
export type MeshMemory = z.infer<typeof meshMemorySchema>;

/** The PKCS #8 prefix of a 32-byte X25519 key. */
const keyPrefix = Buffer.from('302e020100300506032b656e04220420', 'hex');

export class MeshFiles {
  readonly folder: string;
  readonly #place: string;
  readonly #key: string;
  readonly #nextKey: string;
  #remembered = '';

  constructor(dataDir: string) {
    this.folder = join(dataDir, 'mesh');
    this.#place = join(dataDir, 'pki/mesh.json');
    this.#key = join(dataDir, 'pki/mesh.key');
    this.#nextKey = join(dataDir, 'pki/mesh-next.key');
  }

  /** Returns undefined if this host is not in a mesh. */
  place(): MeshPlace | undefined {
    if (!existsSync(this.#place)) return undefined;
    const place = readJsonFile(meshPlaceSchema, this.#place);
    if (place !== undefined) return place;
    throw new SkepError('InvalidConfig', `${this.#place} cannot be read`, {
      hint: 'recreate the file with this host\'s mesh address and the mesh range, for example: {"address":"198.18.0.2","range":"198.18.0.0/16"}',
    });
  }

  /** Saves this host's mesh address and peer list, discarding any paths from a previous mesh. */
  enter({ address, range }: MeshPlace, list: MeshMemory['list']): void {
    writeSync(join(this.folder, 'memory.json'), JSON.stringify({ list, paths: {} }));
    writeSync(this.#place, `${JSON.stringify({ address, range })}\n`);
  }

  /** A corrupt file is treated as missing, since the servers can resend the list. */
  memory(): MeshMemory {
    const empty = { list: { epoch: 0, revision: 0, hosts: [], servers: [] }, paths: {} };
    return readJsonFile(meshMemorySchema, join(this.folder, 'memory.json')) ?? empty;
  }

  /** Skips the write if only the revision changed, which happens on every cluster write. */
  async remember({ list, paths }: MeshMemory): Promise<void> {
    const gist = JSON.stringify([{ ...list, revision: 0 }, paths]);
    if (gist === this.#remembered) return;
    await this.put('memory.json', JSON.stringify({ list, paths }));
    this.#remembered = gist;
  }

  /** Writes a file of `mesh/` if it differs. Returns whether it did. */
  async put(name: 'memory.json' | 'interface' | 'peers.conf' | 'rules.nft', text: string): Promise<boolean> {
    const path = join(this.folder, name);
    if (textOf(path) === text) return false;
    makeFolder(this.folder);
    await writeDurably(path, text);
    return true;
  }

  /** Generates a key if none can be read. It is then registered like any other new key. */
  publicKey(): string {
    return publicKeyIn(this.#key) ?? makeKey(this.#key);
  }

  /** The pending key, which is activated once the servers have it. */
  nextKey(): string | undefined {
    return publicKeyIn(this.#nextKey);
  }

  makeNextKey(): string {
    return makeKey(this.#nextKey);
  }

  useNextKey(): void {
    renameDurablySync(this.#nextKey, this.#key);
  }
}

function makeKey(path: string): string {
  const { privateKey, publicKey } = generateKeyPairSync('x25519');
  writeSync(path, `${raw(privateKey.export({ type: 'pkcs8', format: 'der' }))}\n`);
  return raw(publicKey.export({ type: 'spki', format: 'der' }));
}

function publicKeyIn(path: string): string | undefined {
  const bytes = Buffer.from(textOf(path) ?? '', 'base64');
  if (bytes.length !== 32) return undefined;
  const key = createPrivateKey({ key: Buffer.concat([keyPrefix, bytes]), format: 'der', type: 'pkcs8' });
  return raw(createPublicKey(key).export({ type: 'spki', format: 'der' }));
}

const raw = (der: Buffer): string => der.subarray(-32).toString('base64');

const textOf = (path: string): string | undefined =>
  existsSync(path) ? readFileSync(path, 'utf8') : undefined;

function makeFolder(path: string): void {
  if (mkdirSync(path, { recursive: true, mode: 0o700 }) !== undefined) syncDirectorySync(dirname(path));
}

function writeSync(path: string, text: string): void {
  makeFolder(dirname(path));
  writeDurablySync(path, text);
}
