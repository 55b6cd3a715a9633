/** Images by digest, with a real engine and a real registry. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest';
import { dockerRuntime } from '../../../src/agent/docker/docker-runtime.ts';
import { silentLog } from '../../../src/base/log.ts';
import { systemClock } from '../../../src/base/node/system-clock.ts';
import { type Containers, docker, dockerContainers, testImage } from '../../kit/cells/docker.ts';
import {
  type DockerRegistry,
  dockerRegistry,
  noRegistry,
  pushImage,
} from '../../kit/images/docker-registry.ts';
import { because } from '../../kit/skips.ts';

const { signal } = new AbortController();
const runtime = dockerRuntime({ clock: systemClock, log: silentLog });

describe.skipIf(because(noRegistry))('registry images', () => {
  let registry: DockerRegistry;
  let containers: Containers;
  let image: string;
  beforeAll(async () => {
    registry = await dockerRegistry();
    containers = await dockerContainers(runtime);
    image = `${registry.host}/team/web:1`;
  });
  afterAll(async () => {
    await containers.removeAll();
    await registry.close();
  });
  const labelOf = (id: string) => docker('inspect', '-f', '{{index .Config.Labels "made"}}', id);

  test('a tag that was pushed twice has two digests, and each one can be run', async () => {
    const first = await pushImage(image, { label: 'first', change: 'VOLUME /data' });
    expect(await runtime.registryImage(image, { signal })).toEqual({
      digest: first,
      platforms: [{ os: 'linux', arch: process.arch }],
    });
    const second = await pushImage(image, { label: 'second' });
    expect((await runtime.registryImage(image, { signal })).digest).toBe(second);
    expect(second).not.toBe(first);

    const pinned = `${image}@${first}`;
    expect(await runtime.heldImage(pinned, { signal })).toBeUndefined();
    const pulled = await runtime.ensureImage(pinned, { signal });
    expect(await runtime.heldImage(pinned, { signal })).toMatchObject({
      id: pulled,
      isFromRegistry: true,
      repoDigest: first,
      volumes: ['/data'],
    });
    expect(await runtime.ensureImage(pinned, { signal })).toBeUndefined();
    const id = await containers.run(['sleep', '60'], { image: pinned });
    expect(await labelOf(id)).toBe('first');
    expect(await docker('ps', '--format', '{{.Image}}', '--filter', `id=${id}`)).toBe(image);

    await runtime.ensureImage(`${image}@${second}`, { signal });
    expect(await labelOf(await containers.run(['sleep', '60'], { image: `${image}@${second}` }))).toBe(
      'second',
    );
    // The plain tag is unchanged, as after any pull by Skep.
    expect(await runtime.heldImage(image, { signal })).toMatchObject({ id: pulled });
  });

  test('removes an image only once no container uses it', async () => {
    const digest = await pushImage(`${registry.host}/team/old:1`, { label: 'old' });
    const pinned = `${registry.host}/team/old:1@${digest}`;
    const pulled = (await runtime.ensureImage(pinned, { signal })) ?? '';
    const id = await containers.run(['true'], { image: pinned });
    await containers.exited(id);
    const listed = async () => (await runtime.images({ signal })).find((one) => one.id === pulled);
    expect(await listed()).toMatchObject({ isUsed: true });
    expect(await runtime.removeImage(pulled, { signal })).toBe(false);
    await runtime.remove(id, { signal });
    const names = [`${registry.host}/team/old:1`, `${registry.host}/team/old@${digest}`];
    expect(await listed()).toMatchObject({ isUsed: false, names });
    expect(await runtime.removeImage(pulled, { signal })).toBe(true);
    expect(await listed()).toBeUndefined();
    expect(await runtime.removeImage(pulled, { signal })).toBe(true);
  });

  test('a loaded image is not marked as coming from a registry', async () => {
    expect(await runtime.heldImage(testImage, { signal })).toMatchObject({ isFromRegistry: false });
  });

  test('distinguishes an unknown image from an unreachable registry', async () => {
    await expect(runtime.registryImage(`${registry.host}/team/none:1`, { signal })).rejects.toMatchObject({
      code: 'ResourceNotFound',
      message: expect.stringContaining('manifest unknown'),
    });
    await registry.stop();
    await expect(runtime.registryImage(image, { signal })).rejects.toMatchObject({
      code: 'Unavailable',
      message: expect.stringContaining('connection refused'),
    });
    await registry.start();
  });
});

test.skipIf(because(noRegistry))("uses the host's credentials for a private registry", async () => {
  const registry = await dockerRegistry({ wantsLogin: true });
  onTestFinished(() => registry.close());
  const folder = mkdtempSync(join(tmpdir(), 'skep-login-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  onTestFinished(() => void vi.unstubAllEnvs());
  vi.stubEnv('DOCKER_CONFIG', folder);
  const image = `${registry.host}/team/private:1`;
  await expect(runtime.registryImage(image, { signal })).rejects.toMatchObject({ code: 'ResourceNotFound' });
  const auth = Buffer.from('ann:secret').toString('base64');
  writeFileSync(join(folder, 'config.json'), JSON.stringify({ auths: { [registry.host]: { auth } } }));
  const digest = await pushImage(image, { label: 'private' });
  expect(await runtime.registryImage(image, { signal })).toMatchObject({ digest });
});
