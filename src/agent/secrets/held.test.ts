/** Tests secret masking in container logs, using real files in a tmpfs. */
import { mkdtempSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import type { SecretUse } from '../../model/secret.ts';
import { secretDirectory } from '../host/secret-directory.ts';
import { type Fetched, HeldSecrets } from './held.ts';

/** Masks `text` using only the saved files, as a restarted agent would. */
function shown(text: string, use: Partial<SecretUse>, value: string, more: Partial<Fetched> = {}): string {
  const dataDir = mkdtempSync('/dev/shm/skep-test-');
  onTestFinished(() => rmSync(dataDir, { recursive: true }));
  const folder = secretDirectory({ socket: join(dataDir, 'skep.sock'), dataDir });
  const fetched = { at: 0, value: Buffer.from(value), names: ['shop', 'worker'], ...more };
  new HeldSecrets(folder, 'c').fill(
    [{ ...fetched, use: { kind: 'secret', name: 's', ...use } }],
    {},
    undefined,
  );
  return new HeldSecrets(folder, 'c').hider()(text);
}

const variables = 'SMTP_PASSWORD=hunter2\nDB=shop\n';

test('masks each value in an env file separately', () => {
  expect(shown('shop: hunter2', {}, variables)).toBe('shop: [secret s]');
});

test('masks the files in a secret directory without following symlinks', () => {
  const entry = (path: string, text: string, kind: 'file' | 'symlink' = 'file') =>
    ({ path, kind, mode: 0o444, content: Buffer.from(text) }) as const;
  const entries = [
    entry('token', 'hunter1\n'),
    entry('mail/smtp.env', variables),
    entry('link', import.meta.filename, 'symlink'),
  ];
  const ofLink = "import { join } from 'node:path';";
  expect(shown(`shop: hunter1, hunter2 ${ofLink}`, { folder: true }, 'packed', { entries })).toBe(
    `shop: [secret s], [secret s] ${ofLink}`,
  );
});

test.each([
  ['POSTGRES_DB', 'shop', 'shop worker eu-7'],
  ['HOST', 'worker', 'shop worker eu-7'],
  ['REGION', 'eu-7', 'shop worker [secret s]'],
  ['POSTGRES_PASSWORD', 'shop', '[secret s] worker eu-7'],
])('with %s=%s in .env, the log shows: %s', (ref, value, left) => {
  expect(shown('shop worker eu-7', { ref }, value)).toBe(left);
});

test('still masks an application name in a secret file, or in a secret outside any application', () => {
  expect(shown('shop', {}, 'shop')).toBe('[secret s]');
  expect(shown('shop', { ref: 'DB' }, 'shop', { names: undefined })).toBe('[secret s]');
});

test.each([
  ['DB_PORT', '5432', true],
  ['TZ', 'Europe/Berlin', true],
  ['APP_URL', 'https://shop.test', true],
  ['DOMAIN', 'other.test', false],
  ['PORT', 'hunter22', false],
  ['PIN', '3000', false],
  ['SECRET_PORT', '3000', false],
])('%s=%s is shown in logs: %s', (ref, value, isShown) => {
  expect(shown(value, { ref }, value, { domains: ['shop.test'] })).toBe(isShown ? value : '[secret s]');
});

test.each([
  ['PORT=3000', true],
  ['"db.port": 5432,', true],
  ['server_name shop.test;', true],
  ['server_name other.test;', false],
  ['secret-port: 3000', false],
  ['port=3000 # hunter22', false],
])('the config line %s is shown in logs: %s', (line, isShown) => {
  const config = `${line}\nlicence=hunter22\n`;
  expect(shown(config, {}, config, { domains: ['shop.test'] })).toBe(
    `${isShown ? line : '[secret s]'}\n[secret s]\n`,
  );
});

test('a config line stays masked in a manually set secret, in a variable, or if it repeats a secret', () => {
  expect(shown('PORT=3000', {}, 'PORT=3000', { names: undefined })).toBe('[secret s]');
  expect(shown('PORT=3000', { ref: 'OPTIONS' }, 'PORT=3000')).toBe('[secret s]');
  expect(shown('PORT=3000', {}, 'PORT=3000\nPIN=3000')).toBe('PORT=[secret s]');
});

test('a setting stays masked if a secret has the same value', () => {
  const dataDir = mkdtempSync('/dev/shm/skep-test-');
  onTestFinished(() => rmSync(dataDir, { recursive: true }));
  const held = new HeldSecrets(secretDirectory({ socket: join(dataDir, 'skep.sock'), dataDir }), 'c');
  const values = ['PORT', 'PIN'].map((ref, at) => ({
    at,
    value: Buffer.from('3000'),
    names: [],
    use: { kind: 'secret' as const, name: ref, ref },
  }));
  held.fill(values, {}, undefined);
  expect(held.hider()('port 3000')).toBe('port [secret PIN]');
});
