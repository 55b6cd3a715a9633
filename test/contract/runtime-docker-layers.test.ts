/** Copies what a container wrote outside its mounts to another container, or into a volume. */
import { chownSync, mkdirSync, mkdtempSync, readdirSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { dockerRuntime } from '../../src/agent/docker/docker-runtime.ts';
import type { Layers } from '../../src/agent/runtime.ts';
import { silentLog } from '../../src/base/log.ts';
import { systemClock } from '../../src/base/node/system-clock.ts';
import {
  type ContainerChanges,
  type Containers,
  docker,
  dockerContainers,
  imageWithVolume,
  testImage,
} from '../kit/cells/docker.ts';

const { signal } = new AbortController();
const runtime = dockerRuntime({ clock: systemClock, log: silentLog });
const top = mkdtempSync(join(tmpdir(), 'skep-layers-'));
const linkedImage = `skep-test/linked:${process.pid}`;
let containers: Containers;
let layers: Layers;

async function exited(script: string, changes: ContainerChanges = {}): Promise<string> {
  const id = await containers.run(['sh', '-ec', script], changes);
  expect((await containers.exited(id)).exitCode, await docker('logs', id)).toBe(0);
  return id;
}

/** Runs the script in a new container with the old one's files. */
async function inheriting(old: string, script: string, changes: ContainerChanges = {}) {
  const id = await runtime.create(containers.spec(['sh', '-c', `exec 2>&1; ${script}`], changes), { signal });
  expect(await layers.copy(old, id, signal)).toBe(true);
  await runtime.start(id, { signal });
  await containers.exited(id);
  return { id, output: await docker('logs', id) };
}

beforeAll(async () => {
  containers = await dockerContainers(runtime);
  layers = (await runtime.layers?.()) ?? expect.unreachable();
  const id = await exited(
    'mkdir -p /real /tree/branch; ln -s /real /link; touch /first-run /tree/branch/leaf /swap',
  );
  await docker('commit', id, linkedImage);
});
afterAll(async () => {
  await containers.removeAll();
  await docker('rmi', linkedImage);
  rmSync(top, { recursive: true });
});

test('keeps contents, owners, modes, links and deletions, also after a repeated copy and a second restart', async () => {
  const image = { image: linkedImage };
  const list = `cd /; find www tree swap first-run etc/passwd etc/group home -exec stat -c '%N %F %a %u:%g %h' {} + 2>&1 | sort | od -c; cat www/upload etc/passwd`;
  const first = await exited(
    `mkdir -p /www/${'long'.repeat(40)}/empty; cd /www; echo text >upload; chown 1000:1001 upload; chmod 4750 upload
    ln upload hard; ln -s /nowhere soft; mkfifo pipe; touch "$(printf 'a\\351\\240')" "$(printf 'a\\352\\240')" 'ü ñ'
    echo more >>/etc/passwd; chmod 700 /home; rm -r /first-run /etc/group /tree/branch /swap; mkdir /swap; ${list}`,
    image,
  );
  const before = await docker('logs', first);
  const second = await inheriting(first, list, image);
  expect(second.output).toBe(before);

  const third = await runtime.create(containers.spec(['sh', '-c', list], image), { signal });
  for (let n = 0; n < 2; n++) await layers.copy(second.id, third, signal);
  expect(await docker('start', '--attach', third)).toBe(before);
});

test('leaves mounts alone, even behind a symlink, and does not need the old ones', async () => {
  const [source, oldSecret, newSecret] = [join(top, 'data'), join(top, 'old'), join(top, 'new')];
  mkdirSync(source, { mode: 0o700 });
  chownSync(source, 1_000, 1_000);
  const mounting = (secret: string): ContainerChanges => {
    writeFileSync(secret, `${secret}\n`);
    const mounts = [{ kind: 'folder', source, target: '/link/data', isReadOnly: false } as const];
    return { image: linkedImage, mounts, files: [{ source: secret, target: '/link/secret' }] };
  };
  const old = await exited('echo kept >/real/file', mounting(oldSecret));
  rmSync(oldSecret);

  expect((await inheriting(old, 'cat /real/file /real/secret', mounting(newSecret))).output).toBe(
    `kept\n${newSecret}`,
  );
  expect(statSync(source)).toMatchObject({ uid: 1_000, mode: 0o40700 });
  await expect(layers.restoreMounts(old, signal)).rejects.toThrow('its mount at /link/secret is gone');
});

test('a container without changes has nothing to copy', async () => {
  expect((await inheriting(await exited('true'), 'echo started')).output).toBe('started');
});

test('does not copy files onto another image', async () => {
  const next = await runtime.create(containers.spec(['true'], { image: linkedImage }), { signal });
  expect(await layers.copy(await exited('touch /file'), next, signal)).toBe(false);
});

test.each([
  ['true', undefined, []],
  ['touch /tmp/a /app.log', undefined, []],
  ['echo x >/etc/app.conf', '/etc/app.conf', []],
  ['rm /etc/group', '/etc/group', []],
  ['mkdir -p /srv/uploads; echo x >/srv/uploads/a', '/srv', ['/srv']],
])('after "%s", a survey finds %s and data in %j', async (script, example, directories) => {
  expect(await layers.survey(await exited(script), signal)).toEqual({ example, directories });
});

test.each([
  ['mkdir /exports; head -c 2000000 /dev/zero >/exports/report', '/exports', ['report']],
  ['echo x >/app.db', '/', ['app.db']],
])('after "%s", %s is saved in a volume', async (script, target, files) => {
  const image = await imageWithVolume('/declared');
  const old = await exited(script, { image });
  const saved = await layers.save(old, signal);
  onTestFinished(async () => {
    await docker('rm', '-v', old);
    await docker('rmi', image);
    await docker('volume', 'rm', ...saved.map(({ name }) => name));
  });
  expect(saved).toMatchObject([{ target }]);
  expect(readdirSync(saved[0]?.source ?? '')).toEqual(expect.arrayContaining(files));
  expect(await layers.save(old, signal)).toEqual(saved);
});

test('a container that is set aside frees its instance', async () => {
  const spec = containers.spec(['true'], { image: testImage });
  const old = await runtime.create(spec, { signal });
  await layers.setAside(old, signal);
  await runtime.create(spec, { signal });
  expect((await runtime.inspect(old, { signal }))?.identity.instanceGuid).toBe(old.slice(0, 12));
});
