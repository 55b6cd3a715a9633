/** Records the owner of manually set secrets, so ownership no longer depends on what happens to be running. */
import type { SecretId } from '../../model/secret-use.ts';
import { secretKey } from '../../store/core/keys.ts';
import type { ApiContext, Call } from '../context.ts';
import { decodeRecord, put, write } from '../write.ts';
import { freeSecrets } from './core/owners.ts';

export async function claimSecrets(
  context: ApiContext,
  call: Call,
  owner: string,
  used: readonly SecretId[],
): Promise<void> {
  if (used.length === 0) return;
  for (const key of used.filter(freeSecrets(context.replica.state, owner)).map(secretKey))
    await write(context, call, [key], ([record]) => {
      const secret = decodeRecord('secret', record);
      return { puts: secret === undefined ? [] : [put(key, { owner, ...secret })], result: undefined };
    });
}
