/** Encrypts what the store must not hold in the clear. Only the disks of the servers hold the key in the clear. */
import type { PassphraseLock } from '../model/keyring.ts';
import type { Put } from '../store/bbs.ts';

interface Asking {
  readonly signal: AbortSignal;
}

export interface Vault {
  /**
   * Resolves with the text to store. Throws `Unavailable`, with the reason, while this server has no key that it may use.
   * @param storeKey where the text is stored: a key below `sealed/`. The text opens under no other key.
   */
  seal(storeKey: string, value: Uint8Array, options: Asking): Promise<string>;
  /** Throws `Unavailable`, with the reason, if this server does not have the key of this text. */
  open(storeKey: string, sealed: string, options: Asking): Promise<Uint8Array>;
}

export interface BackupLock {
  /** @param salt that of a lock with which to compare. Absent: a new one */
  lockFor(passphrase: string, salt?: string): Promise<PassphraseLock>;
  /**
   * Wraps all keys, and later ones too, for this passphrase instead of the one before. Undefined: for none.
   * @param line of the event log, written in the same transaction
   */
  setPassphrase(lock: PassphraseLock | undefined, line: Put, options: Asking): Promise<void>;
}
