/** Tests pulling from a private registry with the credentials that `docker login` stores on a host. */
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { dockerRuntime } from '../../../src/agent/docker/docker-runtime.ts';
import { silentLog } from '../../../src/base/log.ts';
import { systemClock } from '../../../src/base/node/system-clock.ts';
import { docker, ensureTestImage, testImage } from '../../kit/cells/docker.ts';
import { dockerRegistry, noRegistry } from '../../kit/images/docker-registry.ts';
import { because } from '../../kit/skips.ts';

test.skipIf(because(noRegistry))('[diego 39, 313] pulls from a private registry after a login', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'skep-registry-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const registry = await dockerRegistry({ wantsLogin: true });
  onTestFinished(() => registry.close());
  const { host } = registry;
  const image = `${host}/team/private:1`;
  const loggedIn = join(folder, 'logged-in');
  const loggedOut = join(folder, 'logged-out');
  mkdirSync(loggedIn);
  mkdirSync(loggedOut);
  const auth = Buffer.from('ann:secret').toString('base64');
  writeFileSync(join(loggedIn, 'config.json'), JSON.stringify({ auths: { [host]: { auth } } }));
  await ensureTestImage();
  await docker('tag', testImage, image);
  await docker('--config', loggedIn, 'push', '-q', image);
  await docker('rmi', image);

  const runtime = dockerRuntime({ clock: systemClock, log: silentLog });
  const { signal } = new AbortController();
  onTestFinished(() => void vi.unstubAllEnvs());
  vi.stubEnv('DOCKER_CONFIG', loggedOut);
  await expect(runtime.ensureImage(image, { signal })).rejects.toMatchObject({
    crashCause: { code: 'image-login' },
  });
  vi.stubEnv('DOCKER_CONFIG', loggedIn);
  await runtime.ensureImage(image, { signal });
  expect(await docker('image', 'inspect', '-f', '{{index .RepoTags 0}}', image)).not.toBe('');
  await docker('rmi', image);
});
