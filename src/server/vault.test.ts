import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import { testVault } from '../../test/kit/vault.ts';
import { virtualClock } from '../../test/kit/virtual-clock.ts';
import { sealedKey } from '../store/core/keys.ts';
import { memoryBbs } from '../store/memory/memory-bbs.ts';
import { ServerVault } from './vault.ts';

const call = { signal: new AbortController().signal };
const place = sealedKey('secret', 'db/1');
const value = Buffer.from('\ufeffhunter2\r\n\0');

function world() {
  const folder = mkdtempSync(join(tmpdir(), 'skep-vault-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const bbs = memoryBbs({ clock: virtualClock(0) });
  return { start: (server: string) => new ServerVault({ bbs, server, dataDir: join(folder, server) }) };
}

describe.each([
  ['the vault of a server', () => world().start('a')],
  ['the vault for tests', testVault],
])('%s', (_, make) => {
  test.each([value, Buffer.alloc(0)])(
    'opens what it sealed, and never makes the same text twice',
    async (bytes) => {
      const vault = make();
      const sealed = await vault.seal(place, bytes, call);
      expect(await vault.open(place, sealed, call)).toEqual(bytes);
      expect(await vault.seal(place, bytes, call)).not.toBe(sealed);
    },
  );

  test('refuses a text that was moved, cut or made up', async () => {
    const vault = make();
    const sealed = await vault.seal(place, value, call);
    await expect(vault.open(sealedKey('secret', 'db/2'), sealed, call)).rejects.toThrow('is damaged');
    for (const text of [sealed.slice(0, -4), sealed.slice(0, 25), 'hunter2', ''])
      await expect(vault.open(place, text, call)).rejects.toThrow('is damaged');
  });
});
