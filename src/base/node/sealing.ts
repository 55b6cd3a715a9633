/** Encrypts values with AES-256-GCM, and wraps their keys for a public key with X25519. All keys are base64url. */
import {
  createCipheriv,
  createDecipheriv,
  createHash,
  createPrivateKey,
  createPublicKey,
  diffieHellman,
  hkdfSync,
  type KeyObject,
  randomBytes,
  scrypt,
  scryptSync,
} from 'node:crypto';
import type { PassphraseLock } from '../../model/keyring.ts';

const nonceBytes = 12;
const tagBytes = 16;
const bytesOf = (text: string): Buffer => Buffer.from(text, 'base64url');

/** A random key for use as a symmetric or private key. */
export const randomKey = (): string => randomBytes(32).toString('base64url');

export const idOfKey = (key: string): string =>
  createHash('sha256').update(`skep key id ${key}`).digest('hex').slice(0, 16);

function encrypt(key: Buffer, boundTo: string, value: Uint8Array): string {
  const nonce = randomBytes(nonceBytes);
  const cipher = createCipheriv('aes-256-gcm', key, nonce).setAAD(Buffer.from(boundTo));
  const body = [cipher.update(value), cipher.final()];
  return Buffer.concat([nonce, ...body, cipher.getAuthTag()]).toString('base64url');
}

function decrypt(key: Buffer, boundTo: string, text: string): Buffer {
  const bytes = bytesOf(text);
  const cipher = createDecipheriv('aes-256-gcm', key, bytes.subarray(0, nonceBytes), {
    authTagLength: tagBytes,
  });
  cipher.setAAD(Buffer.from(boundTo)).setAuthTag(bytes.subarray(-tagBytes));
  return Buffer.concat([cipher.update(bytes.subarray(nonceBytes, -tagBytes)), cipher.final()]);
}

/** Returns `1.ID.BYTES`: the format version, the key ID and the ciphertext. */
export const sealValue = (key: string, boundTo: string, value: Uint8Array): string =>
  `1.${idOfKey(key)}.${encrypt(bytesOf(key), boundTo, value)}`;

/** Returns undefined if the text is not a sealed value. */
export const keyIdIn = (sealed: string): string | undefined => /^1\.([0-9a-f]{16})\./.exec(sealed)?.[1];

/** Returns undefined if the text was tampered with, or sealed with a different key or `boundTo`. */
export function openValue(key: string, boundTo: string, sealed: string): Buffer | undefined {
  try {
    return decrypt(bytesOf(key), boundTo, sealed.split('.')[2] ?? '');
  } catch {
    return undefined;
  }
}

/** PKCS #8 puts this before the 32 bytes of an X25519 key (RFC 8410). */
const pkcs8Head = Buffer.from('302e020100300506032b656e04220420', 'hex');

const privateObject = (key: string): KeyObject =>
  createPrivateKey({ key: Buffer.concat([pkcs8Head, bytesOf(key)]), format: 'der', type: 'pkcs8' });

export const publicKeyOf = (privateKey: string): string =>
  String(privateObject(privateKey).export({ format: 'jwk' }).x);

function agreedKey(own: string, other: string, salt: string): Buffer {
  const publicKey = createPublicKey({ key: { kty: 'OKP', crv: 'X25519', x: other }, format: 'jwk' });
  const shared = diffieHellman({ privateKey: privateObject(own), publicKey });
  return Buffer.from(hkdfSync('sha256', shared, salt, 'skep wrapped key', 32));
}

/** Uses an ephemeral sender key pair, like `age`. */
export function wrapKey(key: string, publicKey: string): string {
  const once = randomKey();
  const sender = publicKeyOf(once);
  return `${sender}.${encrypt(agreedKey(once, publicKey, sender + publicKey), '', bytesOf(key))}`;
}

/** Returns undefined if the text was tampered with or wrapped for a different key. */
export function unwrapKey(wrapped: string, privateKey: string): string | undefined {
  const [sender = '', text = ''] = wrapped.split('.');
  try {
    const agreed = agreedKey(privateKey, sender, sender + publicKeyOf(privateKey));
    return decrypt(agreed, '', text).toString('base64url');
  } catch {
    return undefined;
  }
}

/** The scrypt cost: 128 MiB and a few tenths of a second, to slow down guessing. */
const cost = { N: 2 ** 17, maxmem: 2 ** 28 };
const newSalt = (): string => randomBytes(16).toString('base64url');

/** Derives a private key from a passphrase. */
export const keyOfPassphrase = (passphrase: string, salt: string): string =>
  scryptSync(passphrase.normalize('NFC'), bytesOf(salt), 32, cost).toString('base64url');

export function lockOf(passphrase: string): PassphraseLock {
  const salt = newSalt();
  return { salt, publicKey: publicKeyOf(keyOfPassphrase(passphrase, salt)) };
}

/** An asynchronous `lockOf` for servers, which must not block the event loop. */
export const lockInBackground = (passphrase: string, salt = newSalt()): Promise<PassphraseLock> =>
  new Promise((resolve, reject) =>
    scrypt(passphrase.normalize('NFC'), bytesOf(salt), 32, cost, (error, key) =>
      error ? reject(error) : resolve({ salt, publicKey: publicKeyOf(key.toString('base64url')) }),
    ),
  );
