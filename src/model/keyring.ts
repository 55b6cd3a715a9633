/**
 * The keys that encrypt secrets, as the store holds them: each one wrapped for every server, and for the passphrase of
 * the backups. Only the private key on the disk of a server, or the passphrase, unwraps them.
 */
import { z } from 'zod';

/** X25519, in base64url. */
const publicKeySchema = z.string().regex(/^[\w-]{43}$/);

/** Where a server receives keys. `epoch` is the trust epoch (auth.ts) in which it made its private key. */
export const recipientSchema = z.object({ publicKey: publicKeySchema, epoch: z.number().int().min(0) });
export type Recipient = Readonly<z.infer<typeof recipientSchema>>;

/** The private key to this public key is computed from the passphrase and the salt. Nobody stores it. */
export const passphraseLockSchema = z.object({
  publicKey: publicKeySchema,
  salt: z.string().regex(/^[\w-]{22}$/),
});
export type PassphraseLock = Readonly<z.infer<typeof passphraseLockSchema>>;

export const keyringSchema = z.object({
  v: z.literal(1),
  /** The last one encrypts. The others stay, so that a new server can open an old backup. */
  keys: z.array(
    z.object({
      id: z.string(),
      epoch: z.number().int().min(0),
      /** By the public key of the recipient. */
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
