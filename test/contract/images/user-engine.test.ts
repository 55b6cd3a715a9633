/** Tests that commands use the same engine as the real `docker` CLI. Each engine is a stub with a distinct image. */
import { execFile } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { imageOf, oldLayout, tarOf } from '../../kit/images/image-files.ts';
import { sshHosts } from '../../kit/install/ssh-hosts.ts';

const hosts = sshHosts();
afterAll(() => hosts.remove());
const at = (name: string): string => join(hosts.folder, name);
const run = (program: string, args: readonly string[], env = {}) =>
  promisify(execFile)(program, args, { env: { ...hosts.env, ...env } });

async function engine(name: string) {
  const image = imageOf([await tarOf({ data: randomBytes(3_000_000) })]);
  const tar = await tarOf(oldLayout(image));
  const server = createServer(({ url = '' }, answer) => {
    if (url.includes('/get')) answer.end(tar);
    else answer.end(JSON.stringify({ Name: name, Id: image.id }));
  });
  await once(server.listen(at(`${name}.sock`)).unref(), 'listening');
  return { name, id: image.id };
}

const [one, two, far] = [await engine('one'), await engine('two'), await engine('far')];

beforeAll(async () => {
  hosts.add('far', { before: `echo login >> ${at('logins')}` });
  hosts.add('stranger', { knownKey: 'other' });
  const contexts = {
    one: `unix://${at('one.sock')}`,
    two: `unix://${at('two.sock')}`,
    stopped: `unix://${at('stopped.sock')}`,
    far: `ssh://far${at('far.sock')}`,
    stranger: 'ssh://stranger',
  };
  for (const [name, host] of Object.entries(contexts))
    await run('docker', ['context', 'create', name, '--docker', `host=${host}`]);
  await run('docker', ['context', 'use', 'one']);
});

const source = (file: string) => fileURLToPath(new URL(`../../../src/cli/run/${file}`, import.meta.url));

/** Mimics `skep import` and `skep image push`. The process must exit on its own. */
const script = `
  const { localEngine } = await import('${source('local-engine.ts')}');
  const { openImages } = await import('${source('open-images.ts')}');
  const { signal } = new AbortController();
  try {
    const engine = await localEngine(signal);
    const [{ Name }] = await Promise.all(Array.from({ length: 10 }, () => engine.get('/info')));
    const archive = await openImages({ image: 'web' }, signal);
    await archive.close();
    console.log(JSON.stringify({ name: Name, id: archive.images[0].id }));
  } catch ({ message, hint }) {
    console.log(JSON.stringify({ message, hint }));
  }`;

const read = async (env: object): Promise<unknown> =>
  JSON.parse((await run(process.execPath, ['--input-type=module', '-e', script], env)).stdout);

test.each([
  ['the current context', {}, one],
  ['DOCKER_CONTEXT', { DOCKER_CONTEXT: 'two' }, two],
  ['DOCKER_HOST', { DOCKER_HOST: `unix://${at('two.sock')}` }, two],
])('uses the engine selected by %s', async (_, env, expected) => expect(await read(env)).toEqual(expected));

test('connects over ssh:// and shares a few logins among ten concurrent requests', async () => {
  expect(await read({ DOCKER_CONTEXT: 'far' })).toEqual(far);
  // Two connections, each preceded by Docker's own test login. `ufw limit` would reject a sixth.
  expect(readFileSync(at('logins'), 'utf8').match(/login/g)?.length).toBeLessThanOrEqual(4);
});

test.each([
  ['missing', /cannot determine which engine Docker is using: .*missing/],
  ['stopped', /cannot connect to the Docker engine at unix:.*stopped\.sock: .*no such file/],
  ['stranger', /cannot connect to the Docker engine at ssh:\/\/stranger: .*Host key verification failed/],
])('fails for the context %s instead of falling back to another engine', async (DOCKER_CONTEXT, message) => {
  expect(await read({ DOCKER_CONTEXT })).toEqual({
    message: expect.stringMatching(message),
    hint: expect.stringContaining('docker context ls'),
  });
});

test('uses DOCKER_HOST if the docker command is missing or is Podman', async () => {
  mkdirSync(at('podman'));
  const env = { PATH: at('podman'), DOCKER_HOST: `unix://${at('two.sock')}` };
  expect(await read(env)).toEqual(two);
  const podman = '#!/bin/sh\n[ "$1" = --version ] && echo podman version 4.3.1\n';
  writeFileSync(at('podman/docker'), podman, { mode: 0o755 });
  expect(await read(env)).toEqual(two);
});
