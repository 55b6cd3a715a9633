import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { type Files, writeTree } from '../../../../test/kit/applications/git-server.ts';
import type { CheckoutRequest } from '../../../api/gitops/checkout.ts';
import { readCheckout } from './read-checkout.ts';

const web = (service = '', top = '') => `services:\n  web:\n    image: web:1\n    ${service}\n${top}`;

async function read(files: Files, request: Partial<CheckoutRequest> = {}) {
  const folder = mkdtempSync(join(tmpdir(), 'skep-checkout-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const root = join(folder, 'files');
  writeTree(folder, { private: 'A=of-the-server' });
  writeTree(root, files);
  const links = Object.entries(files).flatMap(([path, one]) =>
    typeof one === 'object' && one !== null && 'link' in one ? [[path, one.link] as const] : [],
  );
  const usual = {
    name: 'shop',
    paths: ['.'],
    envFiles: [],
    profiles: [],
    stored: [],
    earlier: { volumes: [] },
  };
  const answer = await readCheckout({ ...usual, ...request, root, links });
  const refused = answer.findings.flatMap(({ severity, text }) => (severity === 'refused' ? text : []));
  return { ...answer, refused: refused.join('\n') };
}

test.each([
  ['env_file', web('env_file: ../private')],
  ['an absolute env_file', web('env_file: /nowhere/a.env')],
  ['env_file through a link', web('env_file: out')],
  ['label_file', web('label_file: out')],
  ['include', web('', 'include: [out]')],
  ['extends', web('extends: { file: ../private, service: a }')],
  ['a mounted file', web('volumes: [./out:/a:ro]')],
  ['a mounted directory', web('volumes: [../:/a:ro]')],
  ['a file under a symlink', web('volumes: [./above/private:/a:ro]')],
  ['a link in a mounted directory', web('volumes: [./www:/a:ro]')],
  ['a config', web('configs: [a]', 'configs: { a: { file: out } }')],
])('%s cannot point outside the repository', async (_what, text) => {
  const links = { out: { link: '../private' }, above: { link: '..' }, 'www/a': { link: '../out' } };
  const answer = await read({ 'compose.yaml': text, ...links });
  expect(answer.refused).toContain('outside the repository');
  expect(answer.spec).toBeUndefined();
  expect(JSON.stringify(answer)).not.toContain('of-the-server');
});

test.each([
  [web('build: .'), 'cannot build images'],
  [web('x-skep: { build: { command: [make, "{image}"] } }'), 'cannot build images'],
  [web('environment: { DB_PASSWORD: hunter2x }'), 'skep secret set shop_DB_PASSWORD'],
  [web('environment: { DB: "pg://ann:hunter2x@db" }'), 'This password is stored in Git'],
  [web('environment: { A: "${DB_PASSWORD:-hunter2x}" }'), 'skep secret set shop_DB_PASSWORD'],
  [web('command: redis-server --requirepass hunter2x'), 'This password is stored in Git'],
  [web('environment: { A: "${API_TOKEN}" }'), 'skep secret set shop_API_TOKEN'],
  [web('secrets: [a]', 'secrets: { a: { file: compose.yaml } }'), 'Secrets must be stored in the cluster'],
  [web('hostname: "${STORED}"'), 'comes from the secret shop_STORED'],
  [web('configs: [a]', 'configs: { a: { content: "x ${STORED}" } }'), 'comes from the secret shop_STORED'],
])('rejects %j', async (text, reason) => {
  const { spec, refused } = await read({ 'compose.yaml': text }, { stored: ['STORED'] });
  expect(refused).toContain(reason);
  expect(refused).not.toContain('hunter2x');
  expect(spec).toBeUndefined();
});

test("prefers the cluster's password over the one in Git, but takes other values from Git", async () => {
  const env =
    'environment: { DB_PASSWORD: "${DB_PASSWORD:?}", URL: "pg://a:${DB_PASSWORD}@db", TZ: "${TZ}", SORT_KEY: name }';
  const files = {
    'compose.yaml': web(env, 'x-skep: { plain: [SORT_KEY] }'),
    '.env': 'DB_PASSWORD=dev\nTZ=UTC\n',
  };
  const { spec, refused } = await read(files, { stored: ['DB_PASSWORD', 'TZ'] });
  expect(refused).toBe('');
  expect(spec?.secrets).toEqual([
    { kind: 'secret', name: 'shop_DB_PASSWORD' },
    { kind: 'secret', name: 'shop_TZ', base64: btoa('UTC') },
  ]);
});

test("reads discovered or explicit Compose files using the application's name", async () => {
  const files = {
    'a/compose.yaml': `name: other\n${web('volumes: [../shared.conf:/a:ro]')}`,
    'a/compose.override.yaml': 'services: { web: { image: "web:${TAG}" } }',
    'a/.env': 'TAG=2',
    'live.env': 'TAG=3',
    'shared.conf': 'a',
  };
  const lrpOf = async (request: Partial<CheckoutRequest>) =>
    (await read(files, request)).spec?.services[0]?.lrp;
  expect(await lrpOf({ paths: ['a'] })).toMatchObject({ guid: 'shop_web', image: 'web:2' });
  expect(await lrpOf({ paths: ['a'], envFiles: ['live.env'] })).toMatchObject({ image: 'web:3' });
  expect(await lrpOf({ paths: ['a/compose.yaml'] })).toMatchObject({ image: 'web:1' });
  expect((await read(files)).refused).toMatch(/has no compose.yaml.* skep app follow shop URL PATH/);
  expect((await read(files, { paths: ['gone'] })).refused).toContain('does not exist');
});

test('reports an env file error with its repository path', async () => {
  const files = { 'a/compose.yaml': web(), 'a/.env': { link: '../../private' } };
  expect((await read(files, { paths: ['a'] })).findings).toMatchObject([{ file: 'a/.env' }]);
});

test.each([
  ['is required', 'environment: { A: "${DB_PASSWORD:?}" }'],
  ['appears alongside another error', 'environment: { A: "${DB_PASSWORD}" }\n    env_file: gone'],
])('suggests a secret instead of the shell for an unset variable that %s', async (_what, service) => {
  const { refused, findings } = await read({ 'compose.yaml': web(service) });
  expect(refused).toContain('skep secret set shop_DB_PASSWORD');
  expect(JSON.stringify(findings)).not.toContain('shell');
});

test('a directory with only a placeholder becomes an empty volume', async () => {
  const files = { 'data/.gitkeep': '', 'conf/.gitkeep': '', 'conf/a': '' };
  const { spec } = await read({ ...files, 'compose.yaml': web('volumes: [./data:/a, ./conf:/b]') });
  expect(spec?.volumes.map(({ fill }) => fill?.folder)).toEqual([undefined, 'conf']);
});
