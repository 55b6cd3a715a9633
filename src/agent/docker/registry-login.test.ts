import { chmodSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { recordingLog } from '../../../test/kit/recording-log.ts';
import { silentLog } from '../../base/log.ts';
import { loginFor, registryOf } from './registry-login.ts';

const hub = 'https://index.docker.io/v1/';

test.each([
  ['nginx', hub],
  ['team/app:1', hub],
  ['docker.io/team/app', hub],
  ['registry.example.org/app:2', 'registry.example.org'],
  ['127.0.0.1:5000/team/app@sha256:00', '127.0.0.1:5000'],
  ['localhost/app', 'localhost'],
])('the registry of %s is %s', (image, registry) => expect(registryOf(image)).toBe(registry));

const basic = (pair: string) => ({ auth: Buffer.from(pair).toString('base64') });

function folderWith(config: object | string): string {
  const folder = mkdtempSync(join(tmpdir(), 'skep-login-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  writeFileSync(join(folder, 'config.json'), typeof config === 'string' ? config : JSON.stringify(config));
  return folder;
}

test('finds docker login credentials by registry, including legacy keys', async () => {
  const folder = folderWith({
    auths: {
      [hub]: basic('ann:a:b'),
      'https://old.example.org/v1/': basic('bob:c'),
      'token.example.org': { ...basic('x:'), identitytoken: 't' },
    },
  });
  const login = (image: string) => loginFor(image, silentLog, folder);
  expect(await login('team/app')).toEqual({ username: 'ann', password: 'a:b', serveraddress: hub });
  expect(await login('old.example.org/app')).toMatchObject({ username: 'bob', password: 'c' });
  expect(await login('token.example.org/app')).toEqual({
    identitytoken: 't',
    serveraddress: 'token.example.org',
  });
  expect(await login('other.example.org/app')).toBeUndefined();
});

test('pulls anonymously if the config file is missing or invalid', async () => {
  expect(await loginFor('app', silentLog, '/nowhere')).toBeUndefined();
  expect(await loginFor('app', silentLog, folderWith('{'))).toBeUndefined();
});

test('[diego 40] uses a credential helper, and skips one that is not installed', async () => {
  const folder = folderWith({
    credHelpers: { 'a.example.org': 'skep-test' },
    credsStore: 'skep-not-there',
    auths: { 'b.example.org': basic('ann:b') },
  });
  const program = join(folder, 'docker-credential-skep-test');
  writeFileSync(
    program,
    '#!/bin/sh\nread -r name\nprintf \'{"Username":"ann","Secret":"for %s"}\' "$name"\n',
  );
  chmodSync(program, 0o755);
  vi.stubEnv('PATH', `${folder}:${process.env['PATH']}`);
  onTestFinished(() => void vi.unstubAllEnvs());
  expect(await loginFor('a.example.org/app', silentLog, folder)).toMatchObject({
    password: 'for a.example.org',
  });
  expect(await loginFor('b.example.org/app', silentLog, folder)).toMatchObject({ password: 'b' });
});

test.each([
  ['credentials not found in native keychain', []],
  ['cannot write /root/.cache', [expect.stringContaining('cannot write /root/.cache')]],
])('a credential helper that fails with "%s" is logged only if it is broken', async (words, reasons) => {
  const folder = folderWith({ credsStore: 'skep-test' });
  writeFileSync(join(folder, 'docker-credential-skep-test'), `#!/bin/sh\necho ${words}; exit 1`, {
    mode: 0o755,
  });
  vi.stubEnv('PATH', folder);
  onTestFinished(() => void vi.unstubAllEnvs());
  const { log, lines } = recordingLog();
  expect(await loginFor('a.example.org/app', log, folder)).toBeUndefined();
  expect(lines.map(({ fields }) => fields['reason'])).toEqual(reasons);
});
