/** Decides when the key of the secrets is replaced, and who receives which key. */
import type { Trust } from '../../model/auth.ts';
import type { Keyring, Recipient } from '../../model/keyring.ts';

/** All servers by name. Undefined: the server has not published a public key. */
export type Recipients = ReadonlyMap<string, Recipient | undefined>;

/**
 * The epoch that the private key of a server should have. It changes only when the old CAs are gone. Until
 * then, a thief of the old CAs could get the new key too.
 */
export function wantedEpoch(trust: Trust | undefined, has: number | undefined): number {
  const isChanging = trust?.phase === 'spread' || trust?.phase === 'reissue';
  const epoch = trust?.epoch ?? 0;
  // After a restore, the epoch of the cluster can be lower than that of the server.
  return isChanging ? Math.min(has ?? epoch, epoch) : epoch;
}

/**
 * The newest epoch whose key a majority of the servers can receive. Such a key survives whatever the store survives.
 * Undefined: there is none.
 */
export function majorityEpoch(servers: Recipients): number | undefined {
  const epochs = [...servers.values()].flatMap((one) => one?.epoch ?? []).sort((a, b) => b - a);
  return epochs[Math.floor(servers.size / 2)];
}

/**
 * Wraps each key that this server holds for those who should have it, and for nobody else. A private key of an older
 * epoch may be stolen, so it gets no newer key.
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
