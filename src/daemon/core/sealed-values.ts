/** Determines which encrypted values can be decrypted, and runs the doctor's checks of the encryption key. */
import { type Check, check } from '../../api/status/doctor-shapes.ts';
import { someOf } from '../../base/core/text.ts';
import { hasNewestKey, type Keyring } from '../../model/keyring.ts';
import { sealedPrefix } from '../../store/core/keys.ts';
import type { Recipients } from './keyring.ts';

export interface SealedValue {
  readonly key: string;
  /** The ID of the key that encrypted the value. */
  readonly keyId: string | undefined;
}

/** Parses a store key into a version and a name such as `secret db` or `login example.com`. */
export function sealedName(key: string): { readonly name: string; readonly version: number } {
  const [kind, name, version = 0] = key.slice(sealedPrefix.length).split('/');
  return { name: `${kind} ${name?.replaceAll('%2F', '/')}`, version: Number(version) };
}

/** Returns the names whose latest version none of these keys can decrypt. Older versions are ignored. */
export function closedNames(values: readonly SealedValue[], keys: { has(id: string): boolean }): string[] {
  const named = values.map(({ key, keyId = '' }) => ({ ...sealedName(key), keyId }));
  const newest = new Map(named.sort((a, b) => a.version - b.version).map(({ name, keyId }) => [name, keyId]));
  return [...newest].flatMap(([name, keyId]) => (keys.has(keyId) ? [] : [name])).sort();
}

const namedMax = 10;
export const namesText = (names: readonly string[]): string => someOf(names, namedMax);

export const howToSetAgain =
  'skep secret set NAME < FILE, skep registry login HOST, skep https add FILE, skep https dns PROVIDER, skep alert add URL, skep sink add URL, skep app follow NAME URL';

interface KeyFacts {
  readonly server: string;
  readonly ring: Keyring;
  readonly servers: Recipients;
  /** The values that this server cannot decrypt. */
  readonly closed: readonly string[];
}

export function keyChecks(facts: KeyFacts): Check[] {
  const { keys, passphrase } = facts.ring;
  if (keys.length === 0) return [];
  return [
    keyCheck(facts),
    passphrase === undefined
      ? check(
          'secrets.backups',
          'warn',
          'no backup passphrase is set, so secrets cannot be recovered if all servers are lost',
          'skep backup passphrase',
        )
      : check('secrets.backups', 'ok', 'secrets in new backups can be recovered with the passphrase'),
  ];
}

function keyCheck({ server, ring, servers, closed }: KeyFacts): Check {
  const id = 'secrets.key';
  const names = [...servers.keys()].sort();
  const holders = names.filter((name) => hasNewestKey(ring, servers.get(name)));
  if (closed.length > 0) {
    const remedy =
      holders.length > 0 && !holders.includes(server)
        ? `start the agent on ${holders.join(' or ')} so that it can distribute the secrets encryption key`
        : `restore a backup with its passphrase, or recreate the secrets: ${howToSetAgain}`;
    return check(id, 'bad', `server ${server} has no key to decrypt ${namesText(closed)}`, remedy);
  }
  const without = names.filter((name) => !holders.includes(name));
  if (without.length === 0) return check(id, 'ok', 'every server has the secrets encryption key');
  if (holders.length === 0) return check(id, 'ok', 'no secrets are encrypted with the lost key');
  const remedy = "check that the server's agent is running this Skep version and that its disk is writable";
  return check(id, 'warn', `the secrets encryption key is missing on server ${without.join(', ')}`, remedy);
}
