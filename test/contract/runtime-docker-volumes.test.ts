/** Tests the anonymous volumes that the real engine creates for an image's `VOLUME`s. */
import { existsSync, mkdtempSync, readFileSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { ContainerMount } from '../../src/agent/core/container.ts';
import { dockerRuntime } from '../../src/agent/docker/docker-runtime.ts';
import { silentLog } from '../../src/base/log.ts';
import { systemClock } from '../../src/base/node/system-clock.ts';
import { type Containers, docker, dockerContainers, imageWithVolume } from '../kit/cells/docker.ts';

const runtime = dockerRuntime({ clock: systemClock, log: silentLog });
const call = { signal: new AbortController().signal };
const target = '/var/lib/db/data';
const appends = ['sh', '-c', `echo start >>${target}/log`];
const folder = mkdtempSync(join(tmpdir(), 'skep-image-volumes-'));
let containers: Containers;
let image: string;

beforeAll(async () => {
  containers = await dockerContainers(runtime);
  image = await imageWithVolume(target);
}, 120_000);
afterAll(async () => {
  await containers.removeAll();
  await docker('rmi', image);
  rmSync(folder, { recursive: true });
}, 120_000);

test('a volume outlives its container, is reused by name and can only be removed when unused', async () => {
  const first = await containers.exited(await containers.run(appends, { image }));
  expect(first.imageVolumes).toMatchObject([{ target }]);
  const { name = '', source = '' } = first.imageVolumes?.[0] ?? {};
  await runtime.remove(first.id, { ...call, keepsVolumes: true });

  const mounts: ContainerMount[] = [
    { kind: 'driver', driver: 'local', options: {}, isFilled: true, name, target, isReadOnly: false },
  ];
  const second = await containers.exited(await containers.run(appends, { image, mounts }));
  expect(second.imageVolumes).toEqual(first.imageVolumes);
  expect(await runtime.volumes?.remove(name, call)).toBe(false);
  await runtime.remove(second.id, { ...call, keepsVolumes: true });
  expect(readFileSync(join(source, 'log'), 'utf8')).toBe('start\nstart\n');

  expect(await runtime.volumes?.has(name, call)).toBe(true);
  expect(await runtime.volumes?.remove(name, call)).toBe(true);
  expect(await runtime.volumes?.has(name, call)).toBe(false);
  expect(await runtime.volumes?.remove(name, call)).toBe(true);
  expect(existsSync(source)).toBe(false);
}, 120_000);

test("replaces a VOLUME with a subdirectory of the parent mount, seeded with the image's files and owner", async () => {
  const above = { kind: 'folder', source: folder, target: '/var/lib/db', isReadOnly: false } as const;
  await runtime.volumes?.fill(image, { ...above, isFilled: true }, call);
  const source = join(folder, 'data');
  expect(readFileSync(join(source, 'seed'), 'utf8')).toBe('image\n');
  expect(statSync(source).uid).not.toBe(0);

  const mounts = [above, { ...above, source, target }];
  const ended = await containers.exited(await containers.run(appends, { image, mounts, user: 'app' }));
  expect(ended.imageVolumes).toBeUndefined();
  expect(readFileSync(join(source, 'log'), 'utf8')).toBe('start\n');
}, 120_000);
