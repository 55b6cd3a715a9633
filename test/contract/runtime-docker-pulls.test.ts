/** Tests failing registries, and images that the engines' image stores describe differently. */
import { execFileSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, onTestFinished, test, vi } from 'vitest';
import { dockerRuntime } from '../../src/agent/docker/docker-runtime.ts';
import { imageEngine } from '../../src/agent/docker/image-engine.ts';
import { silentLog } from '../../src/base/log.ts';
import { systemClock } from '../../src/base/node/system-clock.ts';
import { docker, notOn, onlyOn, testEngine } from '../kit/cells/docker.ts';
import { imageOf, oldLayout, tarOf } from '../kit/images/image-files.ts';
import { startRegistry } from '../kit/images/registry.ts';
import { because } from '../kit/skips.ts';
import { virtualClock } from '../kit/virtual-clock.ts';
import { eventually } from '../kit/wait.ts';
import { imageEngineContract } from './images/image-engine.contract.ts';

const { signal } = new AbortController();
const tools = { clock: systemClock, log: silentLog };
const runtime = dockerRuntime(tools);
const files = mkdtempSync(join(tmpdir(), 'skep-pulls-'));
afterAll(() => rmSync(files, { recursive: true }));

const removeLater = (image: string) => onTestFinished(() => docker('rmi', '-f', image).then(() => undefined));
const newLayer = (bytes = 100) => tarOf({ file: randomBytes(bytes) });

async function registryWith(oddities: Parameters<typeof startRegistry>[0] = {}) {
  const registry = await startRegistry(oddities);
  onTestFinished(async () => {
    await registry.close();
    await docker('rmi', '-f', registry.image).catch(() => undefined);
  });
  return registry;
}

async function load(name: string, layer: Buffer): Promise<void> {
  execFileSync('docker', ['load'], {
    input: await tarOf(
      oldLayout(imageOf([layer], undefined, { created: '2023-11-14T22:13:20.123456Z' }), name),
    ),
  });
  removeLater(name);
}

test('treats a registry that returns 503 as unreachable and uses the local image', async () => {
  const registry = await registryWith();
  await runtime.ensureImage(registry.image, { signal });
  registry.failWith(503);
  expect(await runtime.ensureImage(registry.image, { signal, pull: 'always' })).toBeUndefined();
  await expect(runtime.ensureImage(`${registry.host}/team/other:1`, { signal })).rejects.toMatchObject({
    crashCause: { code: 'image-unreachable' },
  });
});

test('reports an unknown tag as image-not-found', async () => {
  const { host } = await registryWith();
  await expect(runtime.ensureImage(`${host}/team/tiny:nope`, { signal })).rejects.toMatchObject({
    crashCause: { code: 'image-not-found' },
  });
});

test('a stalled pull times out', async () => {
  const { image } = await registryWith({ below: [await newLayer(2_000_000)], stalls: true });
  const clock = virtualClock();
  let [layers, failure]: [number, unknown] = [0, undefined];
  const stop = new AbortController();
  onTestFinished(() => stop.abort());
  dockerRuntime({ ...tools, clock })
    .ensureImage(image, { signal: stop.signal, onProgress: (progress) => void ({ layers } = progress) })
    .catch((error: unknown) => void (failure = error));
  await eventually(() => expect(layers).toBeGreaterThan(0));
  // Each step is long enough for an engine to repeat its progress message several times.
  for (let step = 0; step < 60 && failure === undefined; step++) {
    await systemClock.sleep(400, signal);
    await clock.advance(20_000);
  }
  expect(failure).toMatchObject({ message: expect.stringContaining('no progress for 60 s') });
});

test("falls back to the host's credentials if the registry rejects the cluster's", async () => {
  const { image, host } = await registryWith({ login: 'ann:new' });
  const sources = async () => [{ host, login: { username: 'ann', password: 'expired' } }];
  vi.stubEnv('DOCKER_CONFIG', files);
  onTestFinished(() => void vi.unstubAllEnvs());
  const pullWith = (login: string) => {
    writeFileSync(join(files, 'config.json'), JSON.stringify({ auths: { [host]: { auth: btoa(login) } } }));
    return runtime.ensureImage(image, { signal, sources });
  };
  await expect(pullWith('bob:wrong')).rejects.toThrow('rejected the credentials of ann');
  expect(await pullWith('ann:new')).toMatch(/^sha256:/);
});

describe('a tag lookup', () => {
  test.skipIf(because(notOn('podman')))(
    'does not fetch the manifest of an unchanged tag, and detects when the tag moves',
    async () => {
      const registry = await registryWith();
      const fetches = () => registry.requests.filter((one) => /^GET .*manifests/.test(one)).length;
      const first = await runtime.registryImage(registry.image, { signal });
      const before = fetches();
      expect(await runtime.registryImage(registry.image, { signal })).toEqual(first);
      expect(fetches()).toBe(before);
      const digest = await registry.renew();
      expect(await runtime.registryImage(registry.image, { signal })).toMatchObject({ digest });
    },
  );

  test.skipIf(because(onlyOn('podman')))('fails on Podman with an explanation', async () => {
    const { image } = await registryWith();
    await expect(runtime.registryImage(image, { signal })).rejects.toThrow('requires Podman 6 or Docker');
  });
});

test('describes a pulled image with a loaded base, and saves it or explains why it cannot', async () => {
  const base = await newLayer();
  await load(`skep-test/base:${process.pid}`, base);
  const settings = { Volumes: { '/data': {} }, ExposedPorts: { '80/tcp': {} }, Entrypoint: ['/marker'] };
  const { image } = await registryWith({ below: [base], settings });
  await runtime.ensureImage(image, { signal });
  expect(await runtime.heldImage(image, { signal })).toMatchObject({
    isFromRegistry: true,
    platform: { os: 'linux', arch: process.arch },
    volumes: ['/data'],
    entrypoint: ['/marker'],
  });
  expect(await runtime.exposedPorts(image, { signal })).toMatchObject([{ port: 80 }]);
  const saved = await imageEngine(tools, files)
    .save(image, signal)
    .then(
      (archive) => archive.close().then(() => `${archive.images[0]?.layers.length} layers`),
      (error: unknown) => String(error),
    );
  expect(saved).toMatch(
    testEngine === 'docker-containerd' ? /^2 layers|did not download the layers/ : /^2 layers/,
  );
});

test('a loaded image is not from a registry and has the same fingerprint on every engine', async () => {
  const name = `skep-test/own:${process.pid}`;
  // An archive of two empty blocks.
  await load(name, Buffer.alloc(1_024));
  expect(await runtime.heldImage(name, { signal })).toMatchObject({
    isFromRegistry: false,
    fingerprint: '138c53bf7333111cee47f86e7a5d7fbd65cfdb2bbd70b9e4ecfe8023c6cf44a0',
  });
});

// Podman does not record that an image was imported.
test.skipIf(because(notOn('podman')))('an imported image is not from a registry', async () => {
  const name = `skep-test/imported:${process.pid}`;
  execFileSync('docker', ['import', '-', name], { input: await newLayer() });
  removeLater(name);
  expect(await runtime.heldImage(name, { signal })).toMatchObject({ isFromRegistry: false });
});

// The image contract leaves images behind.
const elsewhere =
  testEngine === 'docker' ? 'old-images.test.ts runs the contract of images for this engine' : undefined;
describe.skipIf(because(elsewhere))('image transfer', () => {
  imageEngineContract(() => imageEngine(tools, files));
});
