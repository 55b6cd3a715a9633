/** Tests what a cell does with `VOLUME` data when its container exits, with real files and a fake engine. */

import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import type { CellContext } from '../../../src/agent/cell-context.ts';
import type { Assigned } from '../../../src/agent/core/assignments.ts';
import { hostPaths } from '../../../src/agent/host/host-paths.ts';
import { imageFiles } from '../../../src/agent/host/image-files.ts';
import { volumeDirectories } from '../../../src/agent/host/volume-directories.ts';
import { CellVolumes } from '../../../src/agent/volumes/cell-volumes.ts';
import { ImageVolumes } from '../../../src/agent/volumes/image-volumes.ts';
import { seededRng } from '../../../src/base/core/rng.ts';
import { silentLog as log } from '../../../src/base/log.ts';
import { systemClock as clock } from '../../../src/base/node/system-clock.ts';
import { buildActual, buildDesired } from '../../kit/builders.ts';
import { buildContainerSpec } from '../../kit/cells/container-spec.ts';
import { fakeRuntime } from '../../kit/cells/fake-runtime.ts';
import { eventually } from '../../kit/wait.ts';

const name = 'a'.repeat(64);
const volume = { domain: 'default', name: 'data', volumeId: 'volume1', epoch: 1 };
const owner = { clusterId: 'c', cellId: 'a' };

/** Runs db/0 as an older release would, with its data in an engine volume mounted inside its Skep volume. */
async function fixture(instances = 1) {
  const dataDir = fs.mkdtempSync(join(tmpdir(), 'skep-image-volumes-'));
  const life = new AbortController();
  const { signal } = life;
  const source = join(dataDir, 'engine');
  fs.mkdirSync(source);
  fs.writeFileSync(join(source, 'orders'), 'order-1', { mode: 0o640 });
  const folders = volumeDirectories({ dataDir, clock });
  await folders.begin({ ...volume, id: 'set1' });
  await folders.complete('set1', { signal });
  const engine = fakeRuntime({ clock });
  const sets = [{ volumeId: volume.volumeId, setId: 'set1', epoch: 1, isReadOnly: false }];
  const identity = {
    ...owner,
    kind: 'lrp',
    guid: 'db',
    index: 0,
    instanceGuid: 'i1',
    volumes: sets,
  } as const;
  const id = await engine.create(buildContainerSpec({ identity, image: 'db:1', args: [] }), { signal });
  Object.assign(engine.containers.get(id) ?? {}, { imageVolumes: [{ name, source, target: '/db/data' }] });
  await engine.start(id, { signal });
  const remove = async () => engine.containers.size === 0 && (fs.rmSync(source, { recursive: true }) ?? true);
  const runtime = Object.assign(engine, { volumes: { has: async () => fs.existsSync(source), remove } });
  const desired = buildDesired({
    guid: 'db',
    instances,
    mounts: [{ kind: 'volume', volume: 'data', path: '/db' }],
  });
  const assigned = {
    lrps: new Map([['i1', { desired, actual: buildActual({ guid: 'db' }) }]]),
    volumes: { records: [{ ...volume, data: 'set1' }] },
  } as unknown as Assigned;
  const tools = {
    clock,
    log,
    signal,
    runtime,
    owner: () => owner,
    config: owner,
    engine: { status: { ok: true } },
  };
  const gather = (volumeId: string) => images.joinAll(volumeId);
  const volumes = new CellVolumes({ ...tools, volumeDirectories: folders, gather } as never);
  const files = imageFiles(dataDir, clock, log);
  const allowed = { allowFolders: [], allowReadOnlyFolders: [], allowDockerSocket: false };
  const images: ImageVolumes = new ImageVolumes({
    ...tools,
    rng: seededRng(1),
    imageFiles: files,
    hostPaths: hostPaths(() => ({ ...allowed, dockerHost: undefined, own: [] })),
    cell: () => ({ ...tools, volumes }) as unknown as CellContext,
    assigned: () => assigned,
    onChange: () => undefined,
  });
  onTestFinished(async () => {
    life.abort();
    await images.done;
    fs.rmSync(dataDir, { recursive: true });
  });
  await images.look(signal);
  const at = (...path: string[]) => join(folders.pathOf('set1'), ...path);
  const end = async () => {
    engine.exit(id, 0);
    await images.removeContainer(id);
  };
  const move = () => volumes.whileStopped(volume.volumeId, signal, async () => text(at('data/orders')));
  const kept = () => images.answer({ action: 'list' }, signal);
  return { images, files, folders, source, at, end, move, kept, crash: () => engine.exit(id, 1), signal };
}

const text = (path: string): string => fs.readFileSync(path, 'utf8');

test("moves the data into the volume after the container exits, then deletes the engine's copy", async () => {
  const { at, end, source, kept } = await fixture();
  expect(fs.readdirSync(at())).toEqual([]);
  await end();
  expect(text(at('data/orders'))).toBe('order-1');
  expect(fs.statSync(at('data/orders')).mode & 0o777).toBe(0o640);
  await eventually(() => expect(fs.existsSync(source)).toBe(false));
  expect(await kept()).toEqual([]);
});

test('reports which instance owns a merged directory', async () => {
  const { images, end } = await fixture();
  const owner = (subpath?: string) => images.ownerOf({ setId: 'set1', subpath, below: 'data' });
  expect(await owner()).toBeUndefined();
  await end();
  expect([await owner(), await owner('not/there')]).toEqual(['db/0', undefined]);
  await expect(owner('..')).rejects.toThrow('the volume');
});

test('does not overwrite files that the mount was hiding', async () => {
  const { at, end } = await fixture();
  fs.mkdirSync(at('data'));
  fs.writeFileSync(at('data/orders'), 'hidden');
  await end();
  const aside = fs.readdirSync(at()).filter((one) => one.startsWith('data.hidden-'));
  expect(['data', ...aside].map((one) => text(at(one, 'orders')))).toEqual(['order-1', 'hidden']);
});

test('does not follow symlinks that a container left in the volume', async () => {
  const { at, end, source } = await fixture();
  const outside = fs.mkdtempSync(`${source}-outside`);
  fs.symlinkSync(outside, at('data'));
  for (const link of ['.skep-joined', '.skep-joined.new', '.skep-joining'])
    fs.symlinkSync(join(outside, link), at(link));
  await end();
  expect(fs.readdirSync(outside)).toEqual([]);
  expect(text(at('data/orders'))).toBe('order-1');
});

test("a move includes a crashed container's data", async () => {
  const { crash, move } = await fixture();
  crash();
  expect(await move()).toBe('order-1');
});

test('keeps data that cannot be copied, and blocks moves until it can', async () => {
  const { files, end, move, kept } = await fixture();
  const copy = vi.spyOn(files, 'copyIn').mockRejectedValue(new Error('No space left on device'));
  await end();
  expect(await kept()).toMatchObject([{ of: 'db/0', path: '/db/data' }]);
  await expect(move()).rejects.toThrow("cannot move db/0's data in /db/data into the volume: No space left");
  copy.mockRestore();
  expect(await move()).toBe('order-1');
});

test('does not overwrite newer data if the previous agent died after copying', async () => {
  const { files, at, end } = await fixture();
  fs.mkdirSync(at('data'));
  fs.writeFileSync(at('data/orders'), 'newer');
  await files.mark(at(), 'data', { owner: 'db/0', from: name });
  await end();
  expect(text(at('data/orders'))).toBe('newer');
});

test('keeps the data separately if instances share the volume, and records it on disk', async () => {
  const { files, at, end, kept } = await fixture(2);
  await end();
  expect(fs.readdirSync(at())).toEqual([]);
  await eventually(() => expect(files.readNotes()[0]?.bytes).toBeGreaterThan(0));
  expect(await kept()).toMatchObject([{ id: name, of: 'db/0' }]);
});

test('an empty directory is not kept', async () => {
  const { end, source } = await fixture(2);
  fs.rmSync(join(source, 'orders'));
  await end();
  await eventually(() => expect(fs.existsSync(source)).toBe(false));
});

test('never deletes kept data that a volume has adopted', async () => {
  const { images, folders, source, end, signal } = await fixture(2);
  await end();
  await folders.adopt({ ...volume, id: 'set2', volumeId: 'volume2' }, { name, path: source });
  await expect(images.answer({ action: 'remove', id: name }, signal)).rejects.toThrow(
    'the data was not found',
  );
  expect(text(join(source, 'orders'))).toBe('order-1');
});
