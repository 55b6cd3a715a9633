/**
 * The vault of a server. All keys are in one record, and each write compares it. So two servers cannot make rival keys,
 * and a key is wrapped for the other servers before it encrypts anything.
 */
import { isDeepStrictEqual } from 'node:util';
import { putJson, read } from '../api/handlers/auth/records.ts';
import type { Vault } from '../api/vault.ts';
import { messageOf, SkepError } from '../base/core/errors.ts';
import { idOfKey, keyIdIn, openValue, randomKey, sealValue, wrapKey } from '../base/node/sealing.ts';
import { trustSchema } from '../model/auth.ts';
import { type Keyring, keyringSchema, type Recipient } from '../model/keyring.ts';
import type { Bbs, CallOptions, Put, StoredRecord } from '../store/bbs.ts';
import { decode, encode } from '../store/core/codec.ts';
import { keyringKey, sealedPrefix, serverKey, trustKey } from '../store/core/keys.ts';
import { majorityEpoch, type Recipients, shared } from './core/keyring.ts';
import { HeldKeys } from './held-keys.ts';

interface VaultOptions {
  readonly bbs: Bbs;
  readonly server: string;
  readonly dataDir: string;
}

const attempts = 10;
const ringIn = (record: StoredRecord | undefined): Keyring =>
  read(keyringSchema, record) ?? { v: 1, keys: [] };

export class ServerVault implements Vault {
  readonly #options: VaultOptions;
  #held: HeldKeys | undefined;

  constructor(options: VaultOptions) {
    this.#options = options;
  }

  async seal(storeKey: string, value: Uint8Array, call: CallOptions): Promise<string> {
    const { key, servers } = await this.settle(call, true);
    if (key !== undefined) return sealValue(key, storeKey, value);
    const without = [...servers].flatMap(([name, recipient]) => (recipient === undefined ? [name] : []));
    throw new SkepError(
      'Unavailable',
      `too few servers can keep the key of the secrets: ${without.join(', ')} cannot`,
      {
        hint: 'try again in a few seconds; if it stays so: skep doctor',
      },
    );
  }

  async open(storeKey: string, sealed: string, call: CallOptions): Promise<Uint8Array> {
    const { bbs, server } = this.#options;
    const name = storeKey.slice(sealedPrefix.length);
    const id = keyIdIn(sealed);
    const held = this.#onDisk((keys) => keys);
    if (id !== undefined && !held.keys.has(id))
      held.take(ringIn((await bbs.read([keyringKey], call)).records[0]));
    const key = held.keys.get(id ?? '');
    if (id !== undefined && key === undefined) {
      throw new SkepError('Unavailable', `server ${server} does not have the key that encrypted ${name}`, {
        hint: '`skep doctor` says which server has it; if none has, set the value again',
      });
    }
    const value = key === undefined ? undefined : openValue(key, storeKey, sealed);
    if (value !== undefined) return value;
    throw new SkepError('Unavailable', `the stored value of ${name} is damaged`, {
      hint: 'set the value again',
    });
  }

  /**
   * Publishes the public key of this server, takes the keys that wait for it, and passes its own keys on. `key` is the
   * key that may encrypt now.
   * @param needsKey make a new key if this server lacks the newest one. No value is lost by that: the old keys stay.
   */
  async settle(
    call: CallOptions,
    needsKey = false,
  ): Promise<{ ring: Keyring; servers: Recipients; key: string | undefined }> {
    const { bbs } = this.#options;
    for (let attempt = 0; attempt < attempts; attempt++) {
      const [stored, trust] = (await bbs.read([keyringKey, trustKey], call)).records;
      const before = ringIn(stored);
      const held = this.#onDisk((keys) => keys);
      held.take(before);
      const own = this.#onDisk((keys) => keys.recipient(read(trustSchema, trust)));
      const { servers, compare, puts } = await this.#servers(own, call);
      const epoch = majorityEpoch(servers);
      const newest = before.keys.at(-1);
      const keys = new Map(held.keys);
      const entries = [...before.keys];
      const isOutdated = newest !== undefined && newest.epoch !== epoch;
      if (epoch !== undefined && (isOutdated || (needsKey && !keys.has(newest?.id ?? '')))) {
        const key = randomKey();
        keys.set(idOfKey(key), key);
        entries.push({ id: idOfKey(key), epoch, wraps: {} });
      }
      const ring = shared({ ...before, keys: entries }, servers, keys, wrapKey);
      if (!isDeepStrictEqual(ring, before)) puts.push(putJson(keyringKey, ring));
      compare.push({ key: keyringKey, revision: stored?.revision ?? 0 });
      if (puts.length > 0 && !(await bbs.commit([{ compare, puts }], call))[0]?.committed) continue;
      held.take(ring);
      this.#onDisk(() => held.save());
      return { ring, servers, key: epoch === undefined ? undefined : keys.get(entries.at(-1)?.id ?? '') };
    }
    throw new SkepError('Unavailable', 'other servers keep changing the keys of the secrets', {
      hint: 'try again',
    });
  }

  /** The public keys of all servers, and the write that publishes the own one. */
  async #servers(own: Recipient, call: CallOptions) {
    const { bbs, server } = this.#options;
    const { records } = await bbs.list(serverKey(''), call);
    const servers = new Map<string, Recipient | undefined>([[server, own]]);
    const puts: Put[] = [];
    for (const { key, value: text } of records) {
      const decoded = decode('server', text);
      if (!decoded.ok) continue;
      const { value } = decoded;
      if (value.server !== server) servers.set(value.server, value.recipient);
      else if (!isDeepStrictEqual(value.recipient, own))
        puts.push({ key, value: encode({ ...value, recipient: own }) });
    }
    return { servers, puts, compare: records.map(({ key, revision }) => ({ key, revision })) };
  }

  /** Reads the file on first use, so that a damaged file stops only the secrets, and not the server. */
  #onDisk<T>(work: (held: HeldKeys) => T): T {
    const { server, dataDir } = this.#options;
    try {
      this.#held ??= new HeldKeys(dataDir);
      return work(this.#held);
    } catch (error) {
      throw new SkepError(
        'Unavailable',
        `server ${server} cannot keep the key of the secrets: ${messageOf(error)}`,
        {
          hint: (error instanceof SkepError ? error.hint : undefined) ?? `on that host: df -h ${dataDir}`,
          cause: error,
        },
      );
    }
  }
}
