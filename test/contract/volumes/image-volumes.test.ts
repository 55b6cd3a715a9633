/** What a cell does with the data in a `VOLUME` when the container ends. The files are real, and the engine is not. */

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

/** db/0 runs as an older release started it: its data lies in a volume of the engine, below its volume. */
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

test('it is in the volume when the container has gone, and only then does the engine lose it', async () => {
  const { at, end, source, kept } = await fixture();
  expect(fs.readdirSync(at())).toEqual([]);
  await end();
  expect(text(at('data/orders'))).toBe('order-1');
  expect(fs.statSync(at('data/orders')).mode & 0o777).toBe(0o640);
  await eventually(() => expect(fs.existsSync(source)).toBe(false));
  expect(await kept()).toEqual([]);
});

test('the cell tells a server whose directory has joined', async () => {
  const { images, end } = await fixture();
  const owner = (subpath?: string) => images.ownerOf({ setId: 'set1', subpath, below: 'data' });
  expect(await owner()).toBeUndefined();
  await end();
  expect([await owner(), await owner('not/there')]).toEqual(['db/0', undefined]);
  await expect(owner('..')).rejects.toThrow('the volume');
});

test('it overwrites nothing that lay hidden in the volume', async () => {
  const { at, end } = await fixture();
  fs.mkdirSync(at('data'));
  fs.writeFileSync(at('data/orders'), 'hidden');
  await end();
  const aside = fs.readdirSync(at()).filter((one) => one.startsWith('data.hidden-'));
  expect(['data', ...aside].map((one) => text(at(one, 'orders')))).toEqual(['order-1', 'hidden']);
});

test('it follows no link that a container has left in the volume', async () => {
  const { at, end, source } = await fixture();
  const outside = fs.mkdtempSync(`${source}-outside`);
  fs.symlinkSync(outside, at('data'));
  for (const link of ['.skep-joined', '.skep-joined.new', '.skep-joining'])
    fs.symlinkSync(join(outside, link), at(link));
  await end();
  expect(fs.readdirSync(outside)).toEqual([]);
  expect(text(at('data/orders'))).toBe('order-1');
});

test('a move takes along what a crashed container has', async () => {
  const { crash, move } = await fixture();
  crash();
  expect(await move()).toBe('order-1');
});

test('while it cannot be copied, it stays and no move goes on without it', async () => {
  const { files, end, move, kept } = await fixture();
  const copy = vi.spyOn(files, 'copyIn').mockRejectedValue(new Error('No space left on device'));
  await end();
  expect(await kept()).toMatchObject([{ of: 'db/0', path: '/db/data' }]);
  await expect(move()).rejects.toThrow("cannot move db/0's data in /db/data into the volume: No space left");
  copy.mockRestore();
  expect(await move()).toBe('order-1');
});

test('after an agent died behind the copy, the next one does not copy over newer data', async () => {
  const { files, at, end } = await fixture();
  fs.mkdirSync(at('data'));
  fs.writeFileSync(at('data/orders'), 'newer');
  await files.mark(at(), 'data', { owner: 'db/0', from: name });
  await end();
  expect(text(at('data/orders'))).toBe('newer');
});

test('below a volume that instances share it is kept, and the next agent knows that', async () => {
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

test('what a volume has adopted is never deleted as kept data', async () => {
  const { images, folders, source, end, signal } = await fixture(2);
  await end();
  await folders.adopt({ ...volume, id: 'set2', volumeId: 'volume2' }, { name, path: source });
  await expect(images.answer({ action: 'remove', id: name }, signal)).rejects.toThrow(
    'the data was not found',
  );
  expect(text(join(source, 'orders'))).toBe('order-1');
});
