/** Decides when the secrets encryption key is rotated, and which servers receive which keys. */
import type { Trust } from '../../model/auth.ts';
import type { Keyring, Recipient } from '../../model/keyring.ts';

/** All servers by name. The value is undefined if the server has not published a public key. */
export type Recipients = ReadonlyMap<string, Recipient | undefined>;

/**
 * The epoch that a server's private key should have. It advances only once the old CAs are retired, since an attacker
 * holding them could otherwise get the new key too.
 */
export function wantedEpoch(trust: Trust | undefined, has: number | undefined): number {
  const isChanging = trust?.phase === 'spread' || trust?.phase === 'reissue';
  const epoch = trust?.epoch ?? 0;
  // After a restore, the epoch of the cluster can be lower than that of the server.
  return isChanging ? Math.min(has ?? epoch, epoch) : epoch;
}

/**
 * Returns the newest epoch whose key a quorum of servers can receive, if any. Such a key is as durable as the store.
 */
export function majorityEpoch(servers: Recipients): number | undefined {
  const epochs = [...servers.values()].flatMap((one) => one?.epoch ?? []).sort((a, b) => b - a);
  return epochs[Math.floor(servers.size / 2)];
}

/**
 * Wraps each key that this server holds for its authorized recipients only. A private key from an older epoch may be
 * compromised, so it gets no newer keys.
 */
export function shared(
  ring: Keyring,
  servers: Recipients,
  held: ReadonlyMap<string, string>,
  wrap: (key: string, publicKey: string) => string,
): Keyring {
  const keys = ring.keys.map((entry) => {
    const key = held.get(entry.id);
    if (key === undefined) return entry;
    const fresh = [...servers.values()].filter((one) => one !== undefined && one.epoch >= entry.epoch);
    const publicKeys = [...fresh, ring.passphrase].flatMap((one) => one?.publicKey ?? []).sort();
    return {
      ...entry,
      wraps: Object.fromEntries(publicKeys.map((to) => [to, entry.wraps[to] ?? wrap(key, to)])),
    };
  });
  return { ...ring, keys };
}
