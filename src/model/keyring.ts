/**
 * The stored encryption keys for secrets. Each is wrapped for every server and for the backup passphrase, so unwrapping
 * it takes the private key on a server's disk, or the passphrase.
 */
import { z } from 'zod';

/** An X25519 public key, in base64url. */
const publicKeySchema = z.string().regex(/^[\w-]{43}$/);

/** A server's public key for key wrapping. `epoch` is the trust epoch (auth.ts) in which the key pair was generated. */
export const recipientSchema = z.object({ publicKey: publicKeySchema, epoch: z.number().int().min(0) });
export type Recipient = Readonly<z.infer<typeof recipientSchema>>;

/** The matching private key is derived from the passphrase and salt, and is never stored. */
export const passphraseLockSchema = z.object({
  publicKey: publicKeySchema,
  salt: z.string().regex(/^[\w-]{22}$/),
});
export type PassphraseLock = Readonly<z.infer<typeof passphraseLockSchema>>;

export const keyringSchema = z.object({
  v: z.literal(1),
  /** The last key is used for encryption. Earlier ones are retained so that a new server can decrypt old backups. */
  keys: z.array(
    z.object({
      id: z.string(),
      epoch: z.number().int().min(0),
      /** Keyed by the recipient's public key. */
      wraps: z.record(z.string(), z.string()),
    }),
  ),
  passphrase: passphraseLockSchema.optional(),
});
export type Keyring = Readonly<z.infer<typeof keyringSchema>>;

export const noKeys: Keyring = { v: 1, keys: [] };

/** Whether the newest key is wrapped for this server. */
export const hasNewestKey = ({ keys }: Keyring, server: Recipient | undefined): boolean =>
  server !== undefined && keys.at(-1)?.wraps[server.publicKey] !== undefined;
