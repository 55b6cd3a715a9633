import { generateKeyPairSync } from 'node:crypto';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { parseFacts } from '../hosts/core/facts.ts';
import type { Visited } from '../hosts/members.ts';
import { pinOf } from '../hosts/release-bytes.ts';
import { findSigningKey } from './signing-key.ts';

const key = generateKeyPairSync('ed25519').privateKey;
const pem = key.export({ type: 'pkcs8', format: 'pem' }).toString();
const directory = mkdtempSync(join(tmpdir(), 'skep-key-'));
const [file, missing] = [join(directory, 'key.pem'), join(directory, 'missing.pem')];
writeFileSync(file, pem);
afterAll(() => rmSync(directory, { recursive: true }));

const server = (facts: string) =>
  ({ facts: parseFacts(`name=h1\n${facts}`), remote: { must: async (_script: string) => pem } }) as Visited;
const trusting = server(`pinned=${pinOf(key)}`);

test("a server's key is preferred to the key file", async () => {
  const storing = server(`pinned=${pinOf(key)}\nkey=yes`);
  expect((await findSigningKey([trusting, storing], missing))?.equals(key)).toBe(true);
  expect((await findSigningKey([trusting], file))?.equals(key)).toBe(true);
  expect(await findSigningKey([trusting])).toBeUndefined();
});

test('an unusable key file is an error, not a reason to install an unsigned release', async () => {
  await expect(findSigningKey([trusting], missing)).rejects.toThrow('cannot read the signing key');
  await expect(findSigningKey([trusting, server('pinned=other')], file)).rejects.toThrow('h1 does not trust');
});
