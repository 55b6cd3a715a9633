import { chmodSync, chownSync, mkdirSync, statSync, utimesSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { lineOf, specOf } from '../../../test/kit/applications/compose-apps.ts';
import { TestInput } from '../../../test/kit/cli/cli-run.ts';
import { inDirectory } from '../../../test/kit/cli/in-directory.ts';
import { unpackDirectory } from '../../base/directory-archive.ts';
import { shownText } from '../core/escape.ts';
import { type FileOptions, loadApplication } from './load.ts';

function load(options: FileOptions = {}, typed = '') {
  const stdin = new TestInput(false);
  stdin.type(typed);
  stdin.type(undefined);
  return loadApplication({ io: { env: {}, stdin }, signal: new AbortController().signal }, options);
}

test('finds the file in a parent directory, with its override, .env and mounted paths', async () => {
  const folder = inDirectory(
    {
      'docker-compose.yml':
        'services: {web: {image: "web:${TAG}", volumes: ["./conf:/c:ro", "./data:/d"]}, db: {image: db}}',
      'docker-compose.override.yml': 'services: {web: {scale: 2}}',
      '.env': 'TAG=7',
      'conf/site.conf': 'upstream db:99',
      'data/row': '1',
    },
    'conf',
  );
  const loaded = await load();
  const { name, services, secrets } = specOf(loaded);
  expect([name, services[0]?.lrp.image, services[0]?.lrp.instances]).toEqual(['shop', 'web:7', 2]);
  expect(services[1]?.dialled).toEqual([{ port: 99, by: 'web' }]);
  expect(await unpackDirectory(Buffer.from(secrets[0]?.base64 ?? '', 'base64'))).toContainEqual(
    expect.objectContaining({ path: 'site.conf' }),
  );
  expect(loaded.fills).toEqual([{ volume: 'data.folder', path: join(folder, 'data') }]);
});

test.each<[string, Record<string, string>, string, string?]>([
  ['COMPOSE_FILE set in .env', { '.env': 'COMPOSE_FILE=compose.yml:prod.yml' }, 'shop prod:1'],
  ['no override file when COMPOSE_FILE is set', { '.env': 'COMPOSE_FILE=compose.yml' }, 'shop base:1'],
  [
    'a custom separator',
    { '.env': 'COMPOSE_PATH_SEPARATOR=,\nCOMPOSE_FILE=compose.yml,prod.yml' },
    'shop prod:1',
  ],
  ['an override with a different base name', {}, 'shop dev:1'],
  ['the first override', { 'compose.override.yaml': 'services: {a: {image: first}}' }, 'shop first'],
  [
    "the working directory's .env takes precedence over the project's",
    {
      '.env': 'COMPOSE_FILE=deploy/c.yml\nA=top',
      'deploy/.env': 'A=no\nB=deploy',
      'deploy/c.yml': 'services: {a: {image: "${A}:${B}"}}',
    },
    'deploy top:deploy',
  ],
  ['both .env files, from a subdirectory', { '.env': 'TAG=2', 'sub/.env': 'TAG=3' }, 'shop dev:3', 'sub'],
])('selects files as Compose does: %s', async (_, more, expected, below) => {
  const file = (image: string) => `services: {a: {image: "${image}:\${TAG:-1}"}}`;
  const files = { 'compose.yml': file('base'), 'prod.yml': file('prod') };
  inDirectory({ ...files, 'docker-compose.override.yml': file('dev'), ...more }, below);
  const { name, services } = specOf(await load());
  expect(`${name} ${services[0]?.lrp.image}`).toBe(expected);
});

test('reports which files it uses, and rejects a malformed .env', async () => {
  const file = 'services: {a: {image: a}}';
  inDirectory({ 'compose.yml': file, 'docker-compose.yml': file, other: 'COMPOSE_FILE=docker-compose.yml' });
  const notes: string[] = [];
  const { signal } = new AbortController();
  for (const env of [{}, { COMPOSE_ENV_FILES: 'other' }])
    await loadApplication(
      { io: { env, stdin: new TestInput(false) }, signal, note: (text) => notes.push(shownText(text)) },
      {},
    );
  expect(notes).toEqual([
    'Using compose.yml. Ignoring docker-compose.yml, as Compose does.',
    'Using docker-compose.yml, as set by COMPOSE_FILE in the env file.',
  ]);
  writeFileSync('.env', 'COMPOSE_FILE="prod.yml');
  expect(await load()).toMatchObject({ findings: [{ file: '.env', line: 1, severity: 'refused' }] });
});

test("a directory's digest depends on its contents, not its timestamps", async () => {
  inDirectory({ 'compose.yaml': 'services: {a: {image: a, volumes: ["./data:/d"]}}', 'data/row': '1' });
  const digest = async () => specOf(await load()).volumes[0]?.fill?.digest;
  const first = await digest();
  utimesSync('data/row', 1, 1);
  expect(await digest()).toBe(first);
  writeFileSync('data/row', '2');
  expect(await digest()).not.toBe(first);
});

test('a mounted file keeps its mode and owner', async () => {
  inDirectory({ 'compose.yaml': 'services: {a: {image: a, volumes: ["./id:/id:ro"]}}', id: 'x' });
  if (process.getuid?.() === 0) chownSync('id', 999, 70);
  chmodSync('id', 0o600);
  const { uid, gid } = statSync('id');
  expect(specOf(await load()).services[0]?.lrp.files).toEqual([
    { name: 'shop_id', path: '/id', mode: '0600', uid, gid },
  ]);
});

test('returns the backup settings that the client must apply', async () => {
  inDirectory({
    'compose.yaml':
      'services: {a: {image: a}}\nvolumes: {v: {x-skep: {backup: {target: /b}, standby: {}}}, w: {x-skep: {backup: off}}}',
  });
  const loaded = await load();
  expect(loaded.backups).toEqual([{ volume: 'v', settings: { target: '/b' } }]);
  expect(specOf(loaded).volumes).toMatchObject([
    { name: 'v', standby: { everyMs: 300_000 } },
    { name: 'w', backup: 'off' },
  ]);
});

test('accepts standard input, an env file, a profile and a name', async () => {
  inDirectory({ other: 'TAG=8' });
  const text = 'services: {a: {image: "a:${TAG}", profiles: [x]}}';
  const { services } = specOf(
    await load({ file: ['-'], envFile: ['other'], profile: ['x'], name: 'mail' }, text),
  );
  expect(services[0]?.lrp).toMatchObject({ guid: 'mail_a', image: 'a:8' });
});

test('rejects missing files, oversized files and directories', async () => {
  inDirectory({
    'a.yml': 'services: {a: {image: a, volumes: ["./big:/b"]}}',
    big: 'x'.repeat(2 ** 20 + 1),
    'dir/x': '',
  });
  const said = async (file: string) => (await load({ file: [file] })).findings.map(lineOf).join('\n');
  await expect(load()).rejects.toThrow('no compose.yaml');
  await expect(load({ file: ['-'] }, 'x'.repeat(2 ** 20 + 1))).rejects.toThrow('larger than 1 MiB');
  expect(await said('a.yml')).toContain('1 refused services.a.volumes[0]: big is larger than 500 KiB');
  expect(await said('big')).toContain('larger than 1 MiB');
  expect(await said('dir')).toContain('it is a directory');
});

test("labels for Traefik become routes, with a middleware from Traefik's own file", async () => {
  const labels = ['rule=Host(`shop.test`)', 'middlewares=office@file'].map(
    (one) => `traefik.http.routers.a.${one}`,
  );
  inDirectory({
    'stack.yml': JSON.stringify({
      services: { proxy: { image: 'traefik:v3' }, web: { image: 'web', expose: [80], labels } },
    }),
    'conf/dynamic.toml': '[http.middlewares.office.ipAllowList]\nsourceRange = ["10.0.0.0/8"]',
  });
  expect((await load({ file: ['stack.yml'] })).spec).toBeUndefined();
  expect(specOf(await load({ file: ['conf/dynamic.toml', 'stack.yml'] }))).toMatchObject({
    name: 'shop',
    services: [{ name: 'web' }],
    routes: [{ host: 'shop.test', allowFrom: ['10.0.0.0/8'] }],
  });
});

test.each([
  ['keys/db.key', 'secret'],
  ['conf/tls/db.key', 'secret'],
  ['conf/site.p12', 'secret'],
  ['conf/keyboard.conf', 'file'],
])('uploads a directory containing %s as a %s', async (path, kind) => {
  inDirectory({
    'compose.yaml': `services: {web: {image: web, volumes: ["./${path.slice(0, 4)}:/c:ro"]}}`,
    [path]: 'x',
  });
  expect(specOf(await load()).secrets).toMatchObject([{ kind }]);
});

test('an empty directory with a custom mode still populates its volume', async () => {
  const folder = inDirectory({ 'compose.yaml': 'services: {a: {image: x, volumes: ["./data:/data"]}}' });
  mkdirSync(join(folder, 'data'), { mode: 0o700 });
  expect((await load()).fills).toEqual([{ volume: 'data.folder', path: join(folder, 'data') }]);
});
