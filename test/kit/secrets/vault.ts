/** A vault that encrypts as a server does, but with one fixed key. It needs no disk and no other servers. */

import { SkepError } from '../../../src/base/core/errors.ts';
import { openValue, sealValue } from '../../../src/base/node/sealing.ts';
import type { Vault } from '../../../src/server/vault.ts';

const key = Buffer.alloc(32, 7).toString('base64url');

export const testVault = (): Vault => ({
  seal: async (storeKey, value) => sealValue(key, storeKey, value),
  async open(storeKey, sealed) {
    const value = openValue(key, storeKey, sealed);
    if (value === undefined) throw new SkepError('Unavailable', `the stored value of ${storeKey} is corrupt`);
    return value;
  },
});
