/** Encrypts values that must not be stored in plaintext. The unencrypted key is stored only on the servers' disks. */
import type { PassphraseLock } from '../model/keyring.ts';
import type { Put } from '../store/bbs.ts';

interface Asking {
  readonly signal: AbortSignal;
}

export interface Vault {
  /**
   * Returns the ciphertext to store. Throws `Unavailable`, with the reason, if this server has no usable key.
   * @param storeKey the record's key under `sealed/`. The ciphertext is bound to it.
   */
  seal(storeKey: string, value: Uint8Array, options: Asking): Promise<string>;
  /** Throws `Unavailable`, with the reason, if this server lacks the decryption key. */
  open(storeKey: string, sealed: string, options: Asking): Promise<Uint8Array>;
}

export interface BackupLock {
  /** @param salt an existing lock's salt, for comparison; generated if omitted */
  lockFor(passphrase: string, salt?: string): Promise<PassphraseLock>;
  /**
   * Wraps all current and future keys with this passphrase, replacing the previous one. Undefined removes it.
   * @param line an event to write in the same transaction
   */
  setPassphrase(lock: PassphraseLock | undefined, line: Put, options: Asking): Promise<void>;
}
