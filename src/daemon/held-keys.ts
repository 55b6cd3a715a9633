/** The keys for secrets that this server holds, in memory and in `pki/secrets-key.json`. */
import { isDeepStrictEqual } from 'node:util';
import { idOfKey, publicKeyOf, randomKey, unwrapKey } from '../base/node/sealing.ts';
import type { Trust } from '../model/auth.ts';
import type { Keyring, Recipient } from '../model/keyring.ts';
import { wantedEpoch } from './core/keyring.ts';
import { PkiDirectory, type SecretsKeyFile } from './pki-files.ts';

export class HeldKeys {
  /** The keys that encrypt values, by id. */
  readonly keys = new Map<string, string>();
  readonly #directory: PkiDirectory;
  /** This server's private keys, newest last. Older ones are kept to unwrap keys in old backups. */
  #own: SecretsKeyFile['own'];

  constructor(dataDir: string) {
    this.#directory = new PkiDirectory(dataDir);
    const file = this.#directory.readSecretsKey();
    this.#own = file?.own ?? [];
    for (const key of file?.keys ?? []) this.keys.set(idOfKey(key), key);
  }

  /** Unwraps and adds the keys that are wrapped for these private keys. */
  take(ring: Keyring, privateKeys = this.#own.map((own) => own.privateKey)): void {
    for (const { wraps } of ring.keys.filter(({ id }) => !this.keys.has(id))) {
      for (const privateKey of privateKeys) {
        const key = unwrapKey(wraps[publicKeyOf(privateKey)] ?? '', privateKey);
        if (key !== undefined) this.keys.set(idOfKey(key), key);
      }
    }
  }

  get newest(): Recipient | undefined {
    const own = this.#own.at(-1);
    return own && { publicKey: publicKeyOf(own.privateKey), epoch: own.epoch };
  }

  /** Generates a new private key when due. It is saved to disk before its public key is published. */
  renew(trust: Trust | undefined): void {
    const has = this.#own.at(-1)?.epoch;
    const epoch = wantedEpoch(trust, has);
    if (has !== epoch) this.save([...this.#own, { epoch, privateKey: randomKey() }]);
  }

  /** Merges the keys into the file, which may have been restored or mounted since it was read. */
  save(own = this.#own): void {
    const stored = this.#directory.readSecretsKey();
    const held = new Set(own.map(({ privateKey }) => privateKey));
    const unknown = stored?.own.filter(({ privateKey }) => !held.has(privateKey)) ?? [];
    for (const key of stored?.keys ?? []) this.keys.set(idOfKey(key), key);

    const file: SecretsKeyFile = { v: 1, own: [...unknown, ...own], keys: [...this.keys.values()] };
    if (!isDeepStrictEqual(stored, file)) this.#directory.writeSecretsKey(file);
    this.#own = file.own;
  }
}
