/** Finds the private signing key that the hosts trust. */
import { createPrivateKey, type KeyObject } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { messageOf, SkepError } from '../../base/core/errors.ts';
import { pinnedKeyOn, type Visited } from '../hosts/members.ts';
import { pinOf } from '../hosts/release-bytes.ts';

/**
 * The key that a server stores, or else the one in `keyFile`. Undefined if there is neither.
 * @throws InvalidRequest if `keyFile` is needed, but is not a key that the servers trust
 */
export async function findSigningKey(
  servers: readonly Visited[],
  keyFile = '',
): Promise<KeyObject | undefined> {
  for (const server of servers) {
    const stored = await pinnedKeyOn(server);
    if (stored !== undefined) return stored;
  }
  if (keyFile === '') return undefined;

  const refusal = (message: string): SkepError =>
    new SkepError('InvalidRequest', message, {
      hint: 'set SKEP_RELEASE_KEY to the private key file that signed the installed release, or unset it',
    });
  const key = await readFile(keyFile)
    .then(createPrivateKey)
    .catch((error: unknown) => {
      throw refusal(`cannot read the signing key ${keyFile}: ${messageOf(error)}`);
    });

  const other = servers.find(({ facts }) => facts.pinned !== pinOf(key));
  if (other !== undefined) throw refusal(`${other.facts.name} does not trust the signing key ${keyFile}`);
  return key;
}
