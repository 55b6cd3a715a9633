/** Reads a route's basic auth users. Only password hashes leave this machine. */
import { createHash, randomBytes } from 'node:crypto';
import { refuseHash } from '../../api/routes/route-change.ts';
import { invalidRequest } from '../../base/core/errors.ts';
import { wrongValue } from '../core/quantity.ts';
import type { Cli } from '../session/cli.ts';
import { readPassword } from '../session/prompt.ts';
import { readFile } from '../session/read-flag-file.ts';

export interface PasswordFlags {
  readonly user?: readonly string[];
  readonly passwordStdin?: boolean;
  readonly htpasswd?: string;
  readonly password?: boolean;
}

const userName = /^[\w.@-]{1,64}$/;

/** Returns null to disable password protection, or undefined to leave it unchanged. */
export async function usersOf(cli: Cli, { user = [], passwordStdin, htpasswd, password }: PasswordFlags) {
  if (password === false) return null;
  if (passwordStdin === true && user.length !== 1)
    throw invalidRequest(
      '--password-stdin requires exactly one --user',
      'for multiple users, use --htpasswd FILE',
    );
  const users =
    htpasswd === undefined ? [] : parseHtpasswd(htpasswd, readFile(cli.io, htpasswd, '--htpasswd'));
  for (const name of user) {
    if (name.includes(':'))
      throw invalidRequest(
        '--user accepts only a username',
        'enter the password at the prompt, or use --password-stdin',
      );
    if (!userName.test(name))
      throw wrongValue('--user', name, 'a valid username (letters, digits and . _ @ -)');
    if (passwordStdin !== true && cli.io.stdin.isTTY !== true)
      throw invalidRequest('cannot prompt for a password without a terminal', 'add --password-stdin < FILE');
    const typed = await readPassword(cli, `Password for ${name}`);
    if (!/^\P{Cc}{1,100}$/u.test(typed))
      throw invalidRequest(
        `the password for ${name} must be a single line of 1 to 100 characters`,
        'nothing was changed',
      );
    users.push({ name, hash: shaCrypt(typed, randomBytes(8).toString('hex')) });
  }
  return users.length === 0 ? undefined : users;
}

function parseHtpasswd(file: string, text: string): { name: string; hash: string }[] {
  const hint = `add a user with: htpasswd -5 ${file} NAME`;
  const users = text.split('\n').flatMap((line, at) => {
    if (/^\s*(#|$)/.test(line)) return [];
    const [name = '', hash] = line.trim().split(':');
    if (hash === undefined || !userName.test(name))
      throw invalidRequest(`invalid line ${at + 1} in ${file}: expected NAME:HASH`, hint);
    refuseHash({ name, hash });
    return { name, hash };
  });
  if (users.length === 0) throw invalidRequest(`no users found in ${file}`, hint);
  return users;
}

/** The minimum that crypt(3) allows, because HAProxy computes the hash on every request. */
const rounds = 1_000;
const alphabet = './0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz';

/** Implements SHA-512 crypt, the `$6$` scheme of crypt(3). */
export function shaCrypt(password: string, saltText: string): string {
  const sha = (...parts: Buffer[]): Buffer => createHash('sha512').update(Buffer.concat(parts)).digest();
  const [key, salt, none] = [Buffer.from(password), Buffer.from(saltText), Buffer.alloc(0)];
  const other = sha(key, salt, key);
  const byBits = key.length
    .toString(2)
    .split('')
    .reverse()
    .map((bit) => (bit === '1' ? other : key));
  let sum = sha(key, salt, Buffer.alloc(key.length, other), ...byBits);
  const p = Buffer.alloc(key.length, sha(Buffer.alloc(key.length ** 2, key)));
  const s = Buffer.alloc(salt.length, sha(Buffer.alloc(salt.length * (16 + sum.readUInt8(0)), salt)));
  for (let n = 0; n < rounds; n++)
    sum = sha(n % 2 ? p : sum, n % 3 ? s : none, n % 7 ? p : none, n % 2 ? sum : p);
  const letters = (bits: number, length: number): string =>
    Array.from({ length }, (_, at) => alphabet[(bits >> (6 * at)) & 63]).join('');
  const groups = Array.from({ length: 21 }, (_, at) =>
    letters(
      [0, 21, 42].reduce((bits, step) => (bits << 8) | sum.readUInt8((22 * at + step) % 63), 0),
      4,
    ),
  );
  return `$6$rounds=${rounds}$${saltText}$${groups.join('')}${letters(sum.readUInt8(63), 2)}`;
}
