/** Tests exporting and loading only an image's new layer. */
import { randomBytes, randomUUID } from 'node:crypto';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { beforeEach, expect, onTestFinished, test, vi } from 'vitest';
import { dockerRuntime } from '../../src/agent/docker/docker-runtime.ts';
import { imageEngine } from '../../src/agent/docker/image-engine.ts';
import { silentLog } from '../../src/base/log.ts';
import { systemClock } from '../../src/base/node/system-clock.ts';
import { openImages } from '../../src/cli/run/open-images.ts';
import { docker, onPodman, testEngine } from '../kit/cells/docker.ts';
import { digestOf, tarOf } from '../kit/images/image-files.ts';
import { startRegistry } from '../kit/images/registry.ts';
import { imageWith, sampleImage } from './images/image-engine.contract.ts';

const { signal } = new AbortController();
const tools = { clock: systemClock, log: silentLog };
const images = imageEngine(tools, tmpdir());
const runtime = dockerRuntime(tools);
const remove = (image: string) =>
  docker('rmi', '-f', image).then(
    () => undefined,
    () => undefined,
  );

beforeEach(() => {
  const cache = mkdtempSync(join(tmpdir(), 'skep-cache-'));
  vi.stubEnv('XDG_CACHE_HOME', cache);
  onTestFinished(() => {
    vi.unstubAllEnvs();
    rmSync(cache, { recursive: true });
  });
});

const send = async (image: string) => (await openImages({ image }, signal)).close();

/** Loads only the top layer, if the engine accepts that. */
async function loaded(...below: Buffer[]) {
  return await load(await sampleImage(...below));
}

async function load({ content, data, top }: Awaited<ReturnType<typeof sampleImage>>) {
  const tag = `127.0.0.1:1/${randomUUID()}:1`;
  const names = { tag, copyOf: `${tag}@${content.id}` };
  const onBase = await images.load(content, names, data.slice(-1), signal).catch(() => undefined);
  const id = onBase ?? (await images.load(content, names, data, signal));
  onTestFinished(() => remove(id));
  return { content, top, tag, id, wantedAll: onBase === undefined };
}

async function opened(image: string) {
  const archive = await openImages({ image }, signal);
  onTestFinished(() => archive.close());
  const read = (layer: Buffer) => archive.read({ digest: digestOf(layer), at: 0, bytes: layer.length });
  return { image: archive.images[0], read };
}

test('a previously sent layer is read only when a cell requests it', async () => {
  const one = await loaded();
  const two = await loaded(one.top);
  const three = await loaded(one.top);
  for (const { tag } of [one, two]) await send(tag);
  const [first, again] = [await opened(three.tag), await opened(two.tag)];
  expect(first.image).toMatchObject(three.content);
  expect([await again.read(one.top), await again.read(two.top)]).toEqual([one.top, two.top]);
  // After removing the image, only the layers that were read eagerly are available.
  await remove(three.id);
  expect(await first.read(three.top)).toEqual(three.top);
  // Docker may send a small layer before its push is stopped. The next test uses a large one.
  if (testEngine === 'docker') return;
  await expect(first.read(one.top).then(() => 'read')).rejects.toThrow(three.tag);
});

test("skips unchanged layers on an image's first change, even if the engine never pushed them", async () => {
  // Larger than the socket buffers.
  const base = await tarOf({ file: randomBytes(24_000_000) });
  const one = await load(imageWith([base]));
  const two = await loaded(base);
  await send(one.tag);
  const { image, read } = await opened(two.tag);
  expect(image).toMatchObject(two.content);
  await remove(two.id);
  expect(await read(two.top)).toEqual(two.top);
  // Podman has no BuildKit and only sends the config after all layers.
  if (!onPodman) await expect(read(base).then(() => 'read')).rejects.toThrow(two.tag);
});

test('reads a new layer even if it starts with the same bytes as a known one', async () => {
  const [below, start] = [await tarOf({ file: randomBytes(8_000_000) }), randomBytes(1_100_000)];
  const ending = (end: string) => tarOf({ start, end }, new Date(0));
  const [before, after] = [await ending('one'), await ending('two')];
  await load(imageWith([below]));
  await send((await load(imageWith([below, before]))).tag);
  const two = await load(imageWith([below, after]));
  const { read } = await opened(two.tag);
  await remove(two.id);
  expect(digestOf(Buffer.from(await read(after)))).toBe(digestOf(after));
});

test('an image keeps its names and stays local after being loaded on a base and exported', async () => {
  const one = await loaded();
  const { tag, id, wantedAll } = await loaded(one.top);
  const names = () => docker('image', 'inspect', '-f', '{{.RepoTags}} {{.RepoDigests}}', id);
  const before = (await names()).split(/[ [\]]/).sort();
  await send(one.tag);
  await send(tag);
  expect((await names()).split(/[ [\]]/).sort()).toEqual(before);
  expect(wantedAll).toBe(false);
  const own = `127.0.0.1:1/${randomUUID()}:1`;
  await docker('tag', id, own);
  // Podman gives every name a digest.
  expect((await runtime.heldImage(own, { signal }))?.isFromRegistry).toBe(testEngine.startsWith('podman'));
});

test('an image built on a pulled base can be exported', async () => {
  const { top: base } = await sampleImage();
  const registry = await startRegistry({ below: [base] });
  onTestFinished(() => registry.close().then(() => remove(registry.image)));
  await runtime.ensureImage(registry.image, { signal });
  const { tag, content, wantedAll } = await loaded(base);
  expect(wantedAll).toBe(testEngine === 'docker-containerd');
  const { image, read } = await opened(tag);
  expect(image).toMatchObject(content);
  expect(await read(base)).toEqual(base);
});
