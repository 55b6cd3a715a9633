import type { SecretVersion } from '../../model/secret.ts';
import type { SecretId } from '../../model/secret-use.ts';
import { secretKey } from '../../store/core/keys.ts';
import type { ApiContext, Call } from '../context.ts';
import { decodeRecord, put, write } from '../write.ts';

/** Records that a user or a commit supplied the latest value again. A `person` origin is never overwritten. */
export async function noteOrigin(
  context: ApiContext,
  call: Call,
  id: SecretId,
  { number, origin }: Pick<SecretVersion, 'number' | 'origin'>,
): Promise<void> {
  const key = secretKey(id);
  await write(context, call, [key], ([record]) => {
    const secret = decodeRecord('secret', record);
    if (secret?.versions[0].number !== number) return { result: undefined };
    const [newest, ...older] = secret.versions;
    if (newest.origin === 'person') return { result: undefined };
    return {
      puts: [put(key, { ...secret, versions: [{ ...newest, origin }, ...older] })],
      result: undefined,
    };
  });
}
