/** Finds the secrets in a backup file, and the keys that a restore needs to decrypt them. */

import { SkepError } from '../base/core/errors.ts';
import { idOfKey, keyIdIn, keyOfPassphrase, publicKeyOf } from '../base/node/sealing.ts';
import { type Keyring, keyringSchema, noKeys } from '../model/keyring.ts';
import { read } from '../server/auth/records.ts';
import { type BackupFile, readBackup } from '../store/backup-file.ts';
import { keyringKey, sealedPrefix } from '../store/core/keys.ts';
import { closedNames, namesText, type SealedValue } from './core/sealed-values.ts';
import { HeldKeys } from './held-keys.ts';

export interface BackupSecrets {
  readonly ring: Keyring;
  readonly values: readonly SealedValue[];
}

/** Returns undefined if the backup has no encrypted values. */
export async function secretsIn(file: BackupFile): Promise<BackupSecrets | undefined> {
  if (file.trailer.counts['sealed'] === undefined) return undefined;
  let ring = noKeys;
  const values: SealedValue[] = [];
  for await (const portion of readBackup(file)) {
    for (const { key, value } of portion) {
      if (key === keyringKey) ring = read(keyringSchema, { key, value, revision: 0 }) ?? ring;
      else if (key.startsWith(sealedPrefix)) values.push({ key, keyId: keyIdIn(value) });
    }
  }
  return { ring, values };
}

/** Returns the secrets that the backup's passphrase cannot decrypt, or all of them if it has no passphrase. */
export function secretsNeedingServerKey({ ring, values }: BackupSecrets): string[] {
  const wrapped = ring.keys.filter(({ wraps }) => ring.passphrase && ring.passphrase.publicKey in wraps);
  return closedNames(values, new Set(wrapped.map(({ id }) => id)));
}

/** Derives the private key from the passphrase. Throws if the passphrase is wrong. */
export function unlock({ ring: { passphrase: lock } }: BackupSecrets, passphrase: string): string {
  if (lock === undefined)
    throw new SkepError('InvalidRequest', 'this backup was created without a passphrase');
  const privateKey = keyOfPassphrase(passphrase, lock.salt);
  if (publicKeyOf(privateKey) === lock.publicKey) return privateKey;
  throw new SkepError('InvalidRequest', 'incorrect backup passphrase', {
    hint: 'use the passphrase that was set when the backup was created. If you have lost it, restore with --without-secrets',
  });
}

export interface SecretOptions {
  /** Restore even if secrets cannot be decrypted. */
  readonly withoutSecrets: boolean;
  /** Called only if this host lacks a key. Returns undefined if no passphrase is provided. */
  passphrase(): Promise<string | undefined>;
  /** Encryption keys that another machine has already unlocked with the passphrase. */
  readonly keys?: readonly string[];
}

/**
 * Finds the keys for a restore without writing anything. `closed` lists what cannot be decrypted.
 * @throws SkepError if something cannot be decrypted and the operator has not accepted that
 */
export async function keysFor(
  secrets: BackupSecrets,
  dataDir: string,
  options: SecretOptions,
): Promise<{ held: HeldKeys; closed: string[] }> {
  const { ring, values } = secrets;
  const held = new HeldKeys(dataDir);
  for (const key of options.keys ?? []) held.keys.set(idOfKey(key), key);
  held.take(ring);
  const wouldHelp = ring.passphrase !== undefined && values.some(({ keyId = '' }) => !held.keys.has(keyId));
  const passphrase = wouldHelp ? await options.passphrase() : undefined;
  if (passphrase !== undefined) held.take(ring, [unlock(secrets, passphrase)]);
  const closed = closedNames(values, held.keys);
  if (closed.length === 0 || options.withoutSecrets) return { held, closed };
  const way =
    wouldHelp && passphrase === undefined
      ? 'provide the backup passphrase with --passphrase-file FILE'
      : `these secrets cannot be decrypted with a passphrase. Restore on one of the cluster's servers, or copy pki/secrets-key.json from a server to ${dataDir}/pki`;
  throw new SkepError(
    'InvalidRequest',
    `this host has no key to decrypt ${namesText(closed)}, so nothing was restored`,
    {
      hint: `${way}. To restore everything else and recreate the secrets afterwards, add --without-secrets`,
    },
  );
}
