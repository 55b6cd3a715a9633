/** Encrypts what the store must not hold in the clear. The key is on the disks of the servers, and never in the store. */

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
