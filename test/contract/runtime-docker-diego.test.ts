/** Behaviours that Diego tests with real containers and no other Skep test covers. See scripts/conformance. */
import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { dockerRuntime } from '../../src/agent/docker/docker-runtime.ts';
import type { Runtime } from '../../src/agent/runtime.ts';
import { silentLog } from '../../src/base/log.ts';
import { systemClock } from '../../src/base/node/system-clock.ts';
import { type Containers, docker, dockerContainers } from '../kit/cells/docker.ts';
import { startRegistry } from '../kit/images/registry.ts';
import { because } from '../kit/skips.ts';

const { signal } = new AbortController();
const runtime: Runtime = dockerRuntime({ clock: systemClock, log: silentLog });
let containers: Containers;

beforeAll(async () => {
  containers = await dockerContainers(runtime);
});
afterAll(() => containers.removeAll());

const sh = (script: string): string[] => ['sh', '-c', script];

test.each([
  [1_024, 0],
  [0, 0],
  [1, 2],
])('[diego 191] with a process limit of %i, a shell that forks exits with %i', async (maxPids, exitCode) => {
  const id = await containers.run(sh('sleep 0 & wait; exit 0'), { maxPids });
  expect(await containers.exited(id)).toMatchObject({ exitCode });
});

test('[diego 11] reads a result file that only another user can read', async () => {
  const id = await containers.run(sh('cd /home/app; echo mine > result; chmod 400 result'), { user: 'app' });
  await containers.exited(id);
  const bytes = await runtime.readFile(id, '/home/app/result', { maxBytes: 100, signal });
  expect(Buffer.from(bytes).toString()).toBe('mine\n');
});

test('[diego 12, 312] pulls and runs an image from an OCI index and reads its result', async () => {
  const source = await containers.run(['true']);
  const registry = await startRegistry({
    isIndex: true,
    below: [execFileSync('docker', ['export', source], { maxBuffer: 2 ** 26 })],
  });
  onTestFinished(() => registry.close());
  await runtime.ensureImage(registry.image, { signal });
  const script = 'httpd -p 8080 -h /; cd /home/app; wget -qO result 127.0.0.1:8080/marker; chmod 400 result';
  const id = await containers.run(sh(script), { image: registry.image, user: 'app' });
  onTestFinished(async () => {
    await runtime.remove(id, { signal });
    await docker('rmi', registry.image);
  });
  await containers.exited(id);
  const bytes = await runtime.readFile(id, '/home/app/result', { maxBytes: 100, signal });
  expect(Buffer.from(bytes).toString()).toMatch(/^made by/);
});

/** No FUSE daemon serves the mount, so nothing may access the directory. */
const mountsFuse = sh(
  'exec 3<>/dev/fuse && mount -t fuse -o fd=3,rootmode=40000,user_id=0,group_id=0 x /www',
);
const bounding = /CapBnd:\s+(\w+)/.exec(readFileSync('/proc/self/status', 'utf8'))?.[1] ?? '';
const lacksCapabilities = /^0*[137]?f+$/.test(bounding) ? undefined : 'this machine lacks some capabilities';

test('[diego 318] an unprivileged container cannot mount FUSE', async () => {
  expect((await containers.exited(await containers.run(mountsFuse))).exitCode).not.toBe(0);
});

test.skipIf(because(lacksCapabilities))(
  '[diego 318, 319] a privileged container can mount FUSE',
  async () => {
    expect((await containers.exited(await containers.run(mountsFuse, { privileged: true }))).exitCode).toBe(
      0,
    );
  },
);
