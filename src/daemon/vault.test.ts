import { cpSync, mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import { refusal } from '../../test/kit/refusal.ts';
import { testVault } from '../../test/kit/secrets/vault.ts';
import { memoryBbs } from '../../test/kit/store/memory/memory-bbs.ts';
import { virtualClock } from '../../test/kit/virtual-clock.ts';
import { seededRng } from '../base/core/rng.ts';
import { silentLog } from '../base/log.ts';
import { keyIdIn, lockOf } from '../base/node/sealing.ts';
import type { TrustPhase } from '../model/auth.ts';
import { readKeyring, refuseLastHolder } from '../server/secrets/keyring.ts';
import { encode } from '../store/core/codec.ts';
import { markKey, root, sealedKey, serverKey, trustKey } from '../store/core/keys.ts';
import { createReplica } from '../store/follow-replica.ts';
import { keysFor, secretsNeedingServerKey } from './backup-secrets.ts';
import type { SecretsKeyFile } from './pki-files.ts';
import { ServerVault } from './vault.ts';
import { keepVault } from './vault-keeper.ts';

const call = { signal: new AbortController().signal };
const place = sealedKey('secret', 'db/1');
const value = Buffer.from('\ufeffhunter2\r\n\0');
const line = { key: markKey, value: '' };

function world() {
  const folder = mkdtempSync(join(tmpdir(), 'skep-vault-'));
  const over = new AbortController();
  onTestFinished(() => {
    over.abort();
    rmSync(folder, { recursive: true });
  });
  const clock = virtualClock(0);
  const bbs = memoryBbs({ clock });
  const replica = createReplica({ bbs, clock, log: silentLog });
  void replica.run(over.signal);
  const dataDir = (server: string) => join(folder, server);
  const put = (key: string, text: string) =>
    bbs.commit([{ compare: [], puts: [{ key, value: text }] }], call);
  const stored = async (key = place) => (await bbs.read([key], call)).records[0]?.value ?? '';
  /** Creates a vault with only its on-disk state, as after a restart. */
  const start = (server: string) => new ServerVault({ bbs, server, dataDir: dataDir(server) });
  const announce = (server: string) =>
    put(
      serverKey(server),
      encode('server', { v: 1, server, apiAddress: '', memberId: '', version: '', startedAt: 0 }),
    );
  return {
    bbs,
    clock,
    replica,
    dataDir,
    put,
    stored,
    start,
    announce,
    file: (server: string) => join(dataDir(server), 'pki/secrets-key.json'),
    async enter(...servers: string[]) {
      for (const server of servers) {
        await announce(server);
        await start(server).settle(call);
      }
    },
    remove: (server: string) => bbs.commit([{ compare: [], puts: [], deletes: [serverKey(server)] }], call),
    keep: (server: string) =>
      void keepVault(
        { vault: start(server), bbs, replica, clock, rng: seededRng(1), log: silentLog },
        over.signal,
      ),
    set: async (server: string, key = place) => put(key, await start(server).seal(key, value, call)),
    open: async (server: string, key = place) => start(server).open(key, await stored(key), call),
    doctor: async (server: string) => (await start(server).checks(call))[0],
    async trust(epoch: number, phase: TrustPhase) {
      await put(
        trustKey,
        encode('trust', { v: 1, epoch, phase, isBack: false, startedAt: 0, startedBy: '', at: 0 }),
      );
      await clock.advance(1_000);
    },
    backup: async () => ({
      ring: await readKeyring({ bbs }, call),
      values: [{ key: place, keyId: keyIdIn(await stored()) }],
    }),
  };
}

async function withSecret(...servers: string[]) {
  const made = world();
  await made.enter(...servers);
  await made.set('a');
  return made;
}

describe.each([
  ["the server's vault", () => world().start('a')],
  ['the fake vault', testVault],
])('%s', (_, make) => {
  test.each([value, Buffer.alloc(0)])(
    'decrypts what it encrypted, and never repeats a ciphertext',
    async (bytes) => {
      const vault = make();
      const sealed = await vault.seal(place, bytes, call);
      expect(await vault.open(place, sealed, call)).toEqual(bytes);
      expect(await vault.seal(place, bytes, call)).not.toBe(sealed);
    },
  );

  test('rejects moved, truncated or forged ciphertext', async () => {
    const vault = make();
    const sealed = await vault.seal(place, value, call);
    await expect(vault.open(sealedKey('secret', 'db/2'), sealed, call)).rejects.toThrow('is corrupt');
    for (const text of [sealed.slice(0, -4), sealed.slice(0, 25), 'hunter2', ''])
      await expect(vault.open(place, text, call)).rejects.toThrow('is corrupt');
  });
});

test('stores keys in an owner-only file, and never in plain text in the store', async () => {
  const { bbs, file, open } = await withSecret('a');
  expect(statSync(file('a')).mode & 0o777).toBe(0o600);
  const { own, keys } = JSON.parse(readFileSync(file('a'), 'utf8')) as SecretsKeyFile;
  const all = JSON.stringify(await bbs.list(root, call));
  expect([...keys, ...own.map(({ privateKey }) => privateKey)].map((key) => all.includes(key))).toEqual([
    false,
    false,
  ]);
  await expect(open('stranger')).rejects.toThrow('server stranger has no key to decrypt secret db');
});

test('servers that were offline can decrypt a secret without the server that encrypted it', async () => {
  const { dataDir, open } = await withSecret('a', 'b', 'c');
  rmSync(dataDir('a'), { recursive: true });
  expect([await open('b'), await open('c')]).toEqual([value, value]);
});

test('servers that encrypt their first values concurrently agree on one key', async () => {
  const { enter, start } = world();
  await enter('a', 'b', 'c');
  const texts = await Promise.all(['a', 'b', 'c'].map((name) => start(name).seal(place, value, call)));
  expect(new Set(texts.map(keyIdIn)).size).toBe(1);
});

test('encrypts nothing until a quorum can store the key, and refuses to remove its only holder', async () => {
  const made = await withSecret('a');
  await made.announce('b');
  await made.announce('c');
  await made.clock.advance(1_000);
  await expect(made.set('a')).rejects.toThrow('failed on b, c');
  await expect(refuseLastHolder(made, 'a', call)).rejects.toThrow('only a has the encryption key');
  await made.start('b').settle(call);
  await made.set('a');
  await made.clock.advance(1_000);
  await refuseLastHolder(made, 'a', call);
  expect(await made.doctor('a')).toMatchObject({
    verdict: 'warn',
    value: expect.stringMatching(/server c$/),
  });
});

test('a new server gets the key once a holder is running, and the doctor names both until then', async () => {
  const { enter, keep, clock, open, doctor } = await withSecret('a');
  await enter('b');
  expect(await doctor('b')).toMatchObject({
    value: 'server b has no key to decrypt secret db',
    remedy: expect.stringContaining('agent on a'),
  });
  keep('a');
  await clock.advance(1_000);
  await enter('c');
  await clock.advance(1_000);
  expect([await open('b'), await open('c')]).toEqual([value, value]);
  expect(await doctor('b')).toMatchObject({ verdict: 'ok' });
});

test('reports a damaged key file without overwriting it, and recovers the key once it is removed', async () => {
  const { file, keep, clock, open, doctor } = await withSecret('a', 'b');
  writeFileSync(file('b'), '{');
  for (const name of ['a', 'b']) keep(name);
  await clock.advance(1_000);
  expect(await doctor('b')).toMatchObject({ verdict: 'bad', value: expect.stringContaining(file('b')) });
  rmSync(file('b'));
  await clock.advance(20_000);
  expect(await open('b')).toEqual(value);
});

test('after a CA rotation, an old disk copy decrypts nothing, and an offline server catches up', async () => {
  const { dataDir, keep, trust, stored, open, clock } = await withSecret('a', 'b', 'c');
  const before = await stored();
  for (const name of ['a', 'c']) cpSync(dataDir(name), dataDir(`old-${name}`), { recursive: true });
  for (const name of ['a', 'b']) keep(name);
  await trust(1, 'spread');
  await trust(2, 'reissue');
  expect(await stored()).toBe(before);
  expect(await open('old-c')).toEqual(value);
  await trust(3, 'retire');
  for (const name of ['old-a', 'old-c']) await expect(open(name)).rejects.toThrow('has no key');
  keep('c');
  await clock.advance(1_000);
  for (const name of ['a', 'b', 'c']) expect(await open(name)).toEqual(value);
});

test('re-encrypts a value written late with the old key', async () => {
  const { keep, trust, stored, put, clock } = await withSecret('a');
  const late = await stored();
  keep('a');
  await trust(3, 'steady');
  const newest = keyIdIn(await stored());
  expect(newest).not.toBe(keyIdIn(late));
  await put(place, late);
  await clock.advance(61_000);
  expect(keyIdIn(await stored())).toBe(newest);
});

test('after key loss, a secret can be set again, and a returning server recovers the old version', async () => {
  const { remove, enter, set, open, doctor } = await withSecret('a');
  await remove('a');
  await enter('b');
  expect(await doctor('b')).toMatchObject({
    verdict: 'bad',
    remedy: expect.stringContaining('skep secret set'),
  });
  const next = sealedKey('secret', 'db/2');
  await set('b', next);
  expect(await open('b', next)).toEqual(value);
  expect(await doctor('b')).toMatchObject({ verdict: 'ok' });
  await enter('a');
  expect(await open('b')).toEqual(value);
});

const wishing = (passphrase?: string, withoutSecrets = false) => ({
  withoutSecrets,
  passphrase: async () => passphrase,
});

test('a backup without a passphrase decrypts on a server that joined later, but not on other hosts', async () => {
  const { backup, keep, trust, announce, clock, dataDir } = await withSecret('a');
  const old = await backup();
  expect(secretsNeedingServerKey(old)).toEqual(['secret db']);
  keep('a');
  await trust(3, 'steady');
  await announce('b');
  keep('b');
  await clock.advance(61_000);
  expect((await keysFor(old, dataDir('b'), wishing())).closed).toEqual([]);
  await expect(keysFor(old, dataDir('new'), wishing())).rejects.toThrow('no key to decrypt secret db');
  expect((await keysFor(old, dataDir('new'), wishing(undefined, true))).closed).toEqual(['secret db']);
});

test('the passphrase also unlocks later keys, until it is removed', async () => {
  const { start, backup, keep, trust, dataDir } = await withSecret('a');
  await start('a').setPassphrase(lockOf('caf\u00e9'), line, call);
  keep('a');
  await trust(3, 'steady');
  const saved = await backup();
  const restore = (passphrase?: string) => keysFor(saved, dataDir('new'), wishing(passphrase));
  expect(secretsNeedingServerKey(saved)).toEqual([]);
  expect((await restore('cafe\u0301')).closed).toEqual([]);
  await expect(restore('cafe')).rejects.toThrow('incorrect backup passphrase');
  expect(await refusal(restore())).toMatchObject({ hint: expect.stringContaining('--passphrase-file') });
  await start('a').setPassphrase(undefined, line, call);
  expect(JSON.stringify(await backup())).not.toContain(saved.ring.passphrase?.publicKey);
}, 60_000);

test('rejects an invalid passphrase public key without breaking secrets', async () => {
  const { start, set } = world();
  const lock = { publicKey: 'A'.repeat(43), salt: 'A'.repeat(22) };
  expect(await refusal(start('a').setPassphrase(lock, line, call))).toMatchObject({ code: 'InvalidRequest' });
  await set('a');
});

test('keeps the keys from a key file restored while the server is running', async () => {
  const [real, stray] = [await withSecret('a'), world()];
  const running = stray.start('a');
  await running.settle(call);
  const { own } = JSON.parse(readFileSync(real.file('a'), 'utf8')) as SecretsKeyFile;

  cpSync(real.file('a'), stray.file('a'));
  const sealed = await running.seal(place, value, call);
  cpSync(stray.file('a'), real.file('a'));

  expect(await real.open('a')).toEqual(value);
  expect(await stray.start('a').open(place, sealed, call)).toEqual(value);
  expect(readFileSync(real.file('a'), 'utf8')).toContain(own[0]?.privateKey);
});
