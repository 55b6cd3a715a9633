/** Keyring checks for the API, which never sees the encryption keys themselves. */
import { SkepError } from '../../base/core/errors.ts';
import { hasNewestKey, type Keyring, keyringSchema, noKeys } from '../../model/keyring.ts';
import type { CallOptions } from '../../store/bbs.ts';
import { keyringKey } from '../../store/core/keys.ts';
import { read } from '../auth/records.ts';
import type { ApiContext } from '../context.ts';

export async function readKeyring({ bbs }: Pick<ApiContext, 'bbs'>, call: CallOptions): Promise<Keyring> {
  return read(keyringSchema, (await bbs.read([keyringKey], call)).records[0]) ?? noKeys;
}

/** A removed server deletes its keys, so another one must have them first. */
export async function refuseLastHolder(
  context: Pick<ApiContext, 'bbs' | 'replica'>,
  server: string,
  call: CallOptions,
): Promise<void> {
  const ring = await readKeyring(context, call);
  const holders = [...context.replica.state.servers.values()].filter(({ value }) =>
    hasNewestKey(ring, value.recipient),
  );
  if (holders.length !== 1 || holders[0]?.value.server !== server) return;
  throw new SkepError('InsufficientResources', `only ${server} has the encryption key for secrets`, {
    hint: "run 'skep doctor' to see why the other servers do not have the key. If you continue with --anyway, the secrets will be lost",
  });
}
