/** Tests `skep registry`, the credentials sent to cells, and pull progress. */
import { rootCertificates } from 'node:tls';
import { expect, test } from 'vitest';
import { buildActual, buildCell, buildDesired } from '../../../test/kit/builders.ts';
import { cliFixture } from '../../../test/kit/cli/cli-fixture.ts';
import { testVault } from '../../../test/kit/secrets/vault.ts';
import { until } from '../../../test/kit/wait.ts';
import { sendData, sendError } from '../../agent/links/send.ts';
import { SkepError } from '../../base/core/errors.ts';
import { featureFields } from '../../model/host-features.ts';
import { sourcesForCell } from '../../server/images/registry-sources.ts';
import { root } from '../../store/core/keys.ts';

const fixture = cliFixture();
const host = 'hub.example.org:5000';
const image = `${host}/web:1`;
const cells = ['c-1', 'c-2'].map((id) => buildCell(id));
const starting = {
  desired: [buildDesired({ image })],
  actual: [buildActual({ state: 'CLAIMED', cellId: 'c-1', instanceGuid: 'i' })],
};
const files = { 'ca.pem': `${rootCertificates[0]}\n-----BEGIN PRIVATE KEY-----\nabc\n`, 'junk.pem': 'hello' };
const skep = (line: string) => fixture.skep(line.split(' '), { files });
const stored = async () => JSON.stringify((await fixture.api.bbs.list(root, fixture.api)).records);
const told = (cellId: string, repository?: string) =>
  sourcesForCell({ ...fixture.api, vault: testVault(), cellId } as never, { host, repository });

const login = (password: string, ...more: string[]) => loginAt(host, 'ann', password, ...more);

function loginAt(place: string, user: string, password: string, ...more: string[]) {
  const run = fixture.start(['registry', 'login', place, '-u', user, '--password-stdin', ...more]);
  run.stdin.type(password);
  run.stdin.type(undefined);
  return run;
}

test('sends the latest password only to cells that need it and never stores it in plain text', async () => {
  await fixture.seed({ cells, ...starting });
  await login('first-password\n', '--no-test').code;
  await login(' second-password\r\n', '--no-test', '--mirror', 'near.example.org/hub').code;
  expect((await told('c-1')).sources).toEqual([
    { host: 'near.example.org', mirror: 'near.example.org/hub' },
    { host, plainHttp: false, login: { username: 'ann', password: ' second-password' } },
  ]);
  await expect(told('c-2')).rejects.toThrow('no workload on host');
  expect((await stored()) + (await skep('registry ls -o json')).out).not.toContain('-password');
  expect((await skep(`registry logout ${host}`)).err).toContain(
    'Hosts still use mirror near.example.org/hub',
  );
  expect(await stored()).not.toContain('sealed/');
  await skep(`registry set ${host} --no-mirror`);
  expect((await skep('registry ls')).out).toBe('');
});

test("login reports when it replaces another user's credentials", async () => {
  const said = async (user: string) => {
    const run = loginAt(host, user, 'good', '--no-test');
    expect(await run.code).toBe(0);
    return run.err.text;
  };
  expect((await said('ann')) + (await said('ann'))).not.toContain('replaces');
  expect(await said('bob')).toContain('replaces the credentials for ann');
});

test('uses the credentials with the longest matching path, only on cells running an image under it', async () => {
  const seed = (name: string) =>
    fixture.seed({
      ...starting,
      cells: ['c-1', 'c-2'].map((id) => buildCell(id, featureFields())),
      desired: [buildDesired({ image: `${host}/${name}:1` })],
    });
  const sourceFor = async (name: string) => {
    await seed(name);
    return (await told('c-1', `${host}/${name}`)).sources.at(-1);
  };
  await seed('web');
  await skep(`registry set ${host} --ca ca.pem --no-test`);
  for (const path of ['a', 'a/b'])
    expect(await loginAt(`${host}/${path}`, path, 'x', '--no-test').code).toBe(0);
  await login('all', '--no-test', '--plain-http').code;
  const ca = expect.stringContaining('CERTIFICATE');
  expect(await sourceFor('a/web')).toEqual({
    host,
    ca,
    plainHttp: false,
    login: { username: 'a', password: 'x' },
  });
  expect((await sourceFor('a/b'))?.login?.username).toBe('a/b');
  expect(await sourceFor('ab/web')).toMatchObject({ plainHttp: true, login: { username: 'ann' } });
  await expect(told('c-1', `${host}/a/web`)).rejects.toThrow('no workload on host');
  expect((await skep(`registry set ${host}/a --plain-http`)).err).toContain('re-enter the password');
  await skep(`registry logout ${host}/a/b`);
  expect((await sourceFor('a/b'))?.login?.username).toBe('a');
  expect((await skep('registry ls -o name')).out).toBe(`${host}\n${host}/a\n`);
});

test('hides the typed password and tests it from a second cell if the first cannot connect', async () => {
  await fixture.seed({ cells });
  const run = fixture.start(['registry', 'login', 'https://index.docker.io/v1/'], { terminal: true });
  run.stdin.type('ann\n');
  await until(() => run.err.text.includes('Password'));
  run.stdin.type('hiddex\x7fn\r');
  await sendError((await until(() => fixture.api.opened[0])).cell, new SkepError('Unavailable', 'no route'));
  const { request, cell } = await until(() => fixture.api.opened[1]);
  await sendData(cell, {});
  expect(await run.code).toBe(0);
  expect(request).toMatchObject({
    source: { host: 'docker.io', login: { username: 'ann', password: 'hidden' } },
  });
  expect(run.stdin.rawModes).toEqual([true, false]);
  expect(run.err.text).toContain('Tested from host c-2');
});

test('tries rejected credentials only once and keeps the old ones', async () => {
  await fixture.seed({ cells });
  await login('good', '--no-test').code;
  const before = await stored();
  const run = login('bad');
  await sendError(
    (await until(() => fixture.api.opened[0])).cell,
    new SkepError('InvalidRequest', 'refused'),
  );
  expect(await run.code).toBe(2);
  expect(fixture.api.opened).toHaveLength(1);
  expect(await stored()).toBe(before);
});

test('does not echo an overlong password in the error', async () => {
  const run = login('hidden'.repeat(3_000));
  expect(await run.code).toBe(2);
  expect(run.err.text).not.toContain('hidden');
});

test('does not store a private key found in the CA file', async () => {
  await skep(`registry set ${host} --ca ca.pem --no-test`);
  expect(await stored()).toContain('BEGIN CERTIFICATE');
  expect(await stored()).not.toContain('PRIVATE KEY');
});

test.each([
  [`set ${host} --plain-http`, 're-enter the password'],
  [`set ${host} --ca ca.pem`, 're-enter the password'],
  [`set ${host} --ca junk.pem`, 'not a valid PEM certificate'],
  [`set ${host} --ca ca.pem --plain-http`, 'a CA cannot be used'],
  [`set ${host} --mirror ${host}`, 'its own mirror'],
  [`set ${host} --mirror https://a.example.org`, '--mirror: must be HOST'],
  [`set ${host}/a --plain-http`, 'only credentials can be set'],
  [`set ${host}`, 'specify at least one of'],
  [`login ${image}`, 'a registry such as'],
  [`login ${host} -u ann`, '--password-stdin'],
  ['set a.example.org --plain-http', 'no host is available to test'],
  ['logout a.example.org', 'not logged in'],
])('rejects registry %s', async (line, reason) => {
  await login('good', '--no-test').code;
  const { code, err } = await skep(`registry ${line}`);
  expect(err).toContain(reason);
  expect(code).not.toBe(0);
});

const pulling = (progress: string) =>
  fixture.seed({ cells: [buildCell('c-1', { pulls: [{ image, progress }] })] });

test('ps shows pull progress', async () => {
  await fixture.seed(starting);
  await pulling('1 of 3 layers');
  for (const line of ['ps', 'ps web'])
    expect((await skep(line)).out).toContain('pulling image (1 of 3 layers)');
});
