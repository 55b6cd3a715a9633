/**
 * A server's vault. All keys are in one record, updated by compare-and-swap, so two servers cannot create competing
 * keys. A key is wrapped for the other servers before it encrypts anything.
 */
import { isDeepStrictEqual } from 'node:util';
import { type Check, check } from '../api/status/doctor-shapes.ts';
import { messageOf, SkepError } from '../base/core/errors.ts';
import {
  idOfKey,
  keyIdIn,
  lockInBackground,
  openValue,
  randomKey,
  sealValue,
  wrapKey,
} from '../base/node/sealing.ts';
import { trustSchema } from '../model/auth.ts';
import { keyringSchema, noKeys, type PassphraseLock, type Recipient } from '../model/keyring.ts';
import { putJson, read } from '../server/auth/records.ts';
import { readKeyring } from '../server/secrets/keyring.ts';
import type { BackupLock, Vault } from '../server/vault.ts';
import type { Bbs, CallOptions, Put } from '../store/bbs.ts';
import { decode, encode } from '../store/core/codec.ts';
import { keyringKey, sealedPrefix, serverKey, trustKey } from '../store/core/keys.ts';
import { majorityEpoch, type Recipients, shared } from './core/keyring.ts';
import { closedNames, keyChecks, sealedName } from './core/sealed-values.ts';
import { HeldKeys } from './held-keys.ts';

interface VaultOptions {
  readonly bbs: Bbs;
  readonly server: string;
  readonly dataDir: string;
}

interface KeyRequest {
  /** Creates a new key if this server lacks the newest one. Old keys are kept, so no value is lost. */
  readonly needsKey?: boolean;
  readonly lock?: { readonly passphrase: PassphraseLock | undefined; readonly line: Put };
}

interface Settled {
  readonly servers: Recipients;
  /** The current encryption key, if one is usable. */
  readonly key: string | undefined;
  /** All keys of this server, by id. */
  readonly keys: ReadonlyMap<string, string>;
}

const attempts = 10;

export class ServerVault implements Vault, BackupLock {
  readonly #options: VaultOptions;
  #keys: HeldKeys | undefined;

  constructor(options: VaultOptions) {
    this.#options = options;
  }

  async seal(storeKey: string, value: Uint8Array, call: CallOptions): Promise<string> {
    const { key, servers } = await this.settle(call, { needsKey: true });
    if (key !== undefined) return sealValue(key, storeKey, value);
    const without = [...servers].flatMap(([name, recipient]) => (recipient === undefined ? [name] : []));
    const message = `could not store the secrets encryption key on enough servers: failed on ${without.join(', ')}`;
    throw new SkepError('Unavailable', message, {
      hint: 'try again. If the problem persists, run: skep doctor',
    });
  }

  async open(storeKey: string, sealed: string, call: CallOptions): Promise<Uint8Array> {
    const { name } = sealedName(storeKey);
    const id = keyIdIn(sealed);
    const value = id && openValue(await this.#keyWith(id, name, call), storeKey, sealed);
    if (value) return value;
    throw new SkepError('Unavailable', `the stored value of ${name} is corrupt`, { hint: 'set it again' });
  }

  async #keyWith(id: string, name: string, call: CallOptions): Promise<string> {
    const held = this.#held;
    if (!held.keys.has(id)) held.take(await readKeyring(this.#options, call));
    const key = held.keys.get(id);
    if (key !== undefined) return key;
    throw new SkepError('Unavailable', `server ${this.#options.server} has no key to decrypt ${name}`, {
      hint: "set the value again, or run 'skep doctor' to see which servers have the encryption key",
    });
  }

  readonly lockFor = lockInBackground;

  async setPassphrase(passphrase: PassphraseLock | undefined, line: Put, call: CallOptions): Promise<void> {
    try {
      // An invalid public key in the record would make every later key update fail.
      if (passphrase !== undefined) wrapKey(randomKey(), passphrase.publicKey);
    } catch (cause) {
      throw new SkepError('InvalidRequest', 'publicKey is not a valid X25519 key', {
        field: 'publicKey',
        cause,
      });
    }
    await this.settle(call, { lock: { passphrase, line } });
  }

  /** Publishes this server's public key, unwraps the keys shared with it, and shares its own. */
  async settle(call: CallOptions, { needsKey = false, lock }: KeyRequest = {}): Promise<Settled> {
    const { bbs } = this.#options;
    const held = this.#held;
    for (let attempt = 0; attempt < attempts; attempt++) {
      const [stored, trustRecord] = (await bbs.read([keyringKey, trustKey], call)).records;
      const before = read(keyringSchema, stored) ?? noKeys;
      const trust = read(trustSchema, trustRecord);
      held.take(before);
      this.#onDisk(() => held.renew(trust));
      const { servers, compare, puts } = await this.#servers(held.newest, call);
      const epoch = majorityEpoch(servers);
      const newest = before.keys.at(-1);
      const keys = new Map(held.keys);
      const next = { ...before, keys: [...before.keys], ...(lock && { passphrase: lock.passphrase }) };
      const isMissing = needsKey && !keys.has(newest?.id ?? '');
      if (epoch !== undefined && (isMissing || (newest !== undefined && newest.epoch < epoch))) {
        const key = randomKey();
        keys.set(idOfKey(key), key);
        next.keys.push({ id: idOfKey(key), epoch, wraps: {} });
      }
      const ring = shared(next, servers, keys, wrapKey);
      if (!isDeepStrictEqual(ring, before))
        puts.push(putJson(keyringKey, ring), ...(lock ? [lock.line] : []));
      compare.push({ key: keyringKey, revision: stored?.revision ?? 0 });
      if (puts.length > 0 && !(await bbs.commit([{ compare, puts }], call))[0]?.committed) continue;
      held.take(ring);
      this.#onDisk(() => held.save());
      return { servers, keys, key: epoch === undefined ? undefined : keys.get(ring.keys.at(-1)?.id ?? '') };
    }
    throw new SkepError('Unavailable', 'the encryption keys are being modified by other servers', {
      hint: 'try again',
    });
  }

  /** For `skep doctor`. It writes nothing, and reads the values only if this server lacks a key. */
  async checks(call: CallOptions): Promise<Check[]> {
    const { bbs, server, dataDir } = this.#options;
    let held: HeldKeys;
    try {
      // Check the file rather than memory, because the next start depends on it.
      held = new HeldKeys(dataDir);
    } catch (error) {
      const { message, hint } = this.#diskError(error);
      return [check('secrets.key', 'bad', message, hint)];
    }
    const ring = await readKeyring({ bbs }, call);
    held.take(ring);
    const hasAll = ring.keys.every(({ id }) => held.keys.has(id));
    const records = hasAll ? [] : (await bbs.list(sealedPrefix, call)).records;
    const values = records.map(({ key, value }) => ({ key, keyId: keyIdIn(value) }));
    const { servers } = await this.#servers(held.newest, call);
    return keyChecks({ server, ring, servers, closed: closedNames(values, held.keys) });
  }

  /** Returns all servers' public keys, and the write that publishes this server's. */
  async #servers(own: Recipient | undefined, call: CallOptions) {
    const { bbs, server } = this.#options;
    const { records } = await bbs.list(serverKey(''), call);
    const servers = new Map([[server, own]]);
    const puts: Put[] = [];
    for (const { key, value: text } of records) {
      const decoded = decode('server', text);
      if (!decoded.ok) continue;
      const { value } = decoded;
      if (value.server !== server) servers.set(value.server, value.recipient);
      else if (!isDeepStrictEqual(value.recipient, own))
        puts.push({ key, value: encode('server', { ...value, recipient: own }) });
    }
    return { servers, puts, compare: records.map(({ key, revision }) => ({ key, revision })) };
  }

  /** Reads the file on first use, so that a damaged file stops only the secrets, and not the server. */
  get #held(): HeldKeys {
    this.#keys ??= this.#onDisk(() => new HeldKeys(this.#options.dataDir));
    return this.#keys;
  }

  #onDisk<T>(work: () => T): T {
    try {
      return work();
    } catch (error) {
      throw this.#diskError(error);
    }
  }

  #diskError(cause: unknown): SkepError {
    const { server, dataDir } = this.#options;
    const message = `server ${server} cannot store the secrets encryption key: ${messageOf(cause)}`;
    const hint =
      (cause instanceof SkepError ? cause.hint : undefined) ??
      `check the free disk space on that host: df -h ${dataDir}`;
    return new SkepError('Unavailable', message, { hint, cause });
  }
}
