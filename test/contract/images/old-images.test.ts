/** Tests which old images are removed when a dedicated disk fills up. */
import { randomBytes } from 'node:crypto';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { dockerRuntime } from '../../../src/agent/docker/docker-runtime.ts';
import { connectEngine, findEngine } from '../../../src/agent/docker/engine.ts';
import { imageEngine } from '../../../src/agent/docker/image-engine.ts';
import { readNewLayers } from '../../../src/agent/docker/image-reading.ts';
import { imageMemory } from '../../../src/agent/host/image-memory.ts';
import { PulledImages } from '../../../src/agent/images/pulled-images.ts';
import { silentLog } from '../../../src/base/log.ts';
import { systemClock } from '../../../src/base/node/system-clock.ts';
import { docker, testImage } from '../../kit/cells/docker.ts';
import { type OwnEngine, ownEngine } from '../../kit/cells/own-engine.ts';
import {
  type DockerRegistry,
  dockerRegistry,
  noRegistry,
  pushImage,
} from '../../kit/images/docker-registry.ts';
import { FakeImageEngine } from '../../kit/images/fake-image-engine.ts';
import { digestOf } from '../../kit/images/image-files.ts';
import { breakSync } from '../../kit/install/broken-sync.ts';
import { because } from '../../kit/skips.ts';
import { type SmallDisk, smallDisk } from '../../kit/volumes/small-disk.ts';
import { imageEngineContract, sampleImage } from './image-engine.contract.ts';

const { signal } = new AbortController();

describe.skipIf(because(noRegistry))('a disk with space for two large images', () => {
  let disk: SmallDisk;
  let engine: OwnEngine;
  let registry: DockerRegistry;
  const files = mkdtempSync(join(tmpdir(), 'skep-images-'));
  beforeAll(async () => {
    disk = smallDisk(100);
    const folder = join(disk.path, 'engine');
    mkdirSync(folder);
    [engine, registry] = await Promise.all([ownEngine(folder), dockerRegistry()]);
  });
  afterAll(async () => {
    await engine?.close();
    await registry?.close();
    await disk?.close();
    rmSync(files, { recursive: true });
  });

  test('pulling a third image evicts the oldest unneeded one, even after a restart', async () => {
    const images: string[] = [];
    for (const label of ['one', 'two', 'three']) {
      const file = join(files, label);
      writeFileSync(file, randomBytes(24 * 2 ** 20));
      const image = `${registry.host}/team/${label}:1`;
      images.push(`${image}@${await pushImage(image, { label, file })}`);
    }
    // The engine runs in its own network namespace.
    await registry.stop();
    await registry.start(engine.inside);
    const [one = '', two = '', three = ''] = images;
    const runtime = dockerRuntime({ dockerHost: engine.host, clock: systemClock, log: silentLog });
    const asked: string[][] = [];
    const request = async (_: string, { images: names }: { readonly images: string[] }) => {
      asked.push(names);
      return { images: names.filter((name) => name === one) };
    };
    const agent = () =>
      new PulledImages({
        runtime,
        imageMemory: imageMemory(files, silentLog),
        links: { request } as never,
        clock: systemClock,
        log: silentLog,
        signal,
      });
    const before = agent();
    await before.ensureImage(one, { signal });
    await before.ensureImage(two, { signal });
    expect(asked).toEqual([]);
    await expect.poll(() => imageMemory(files, silentLog).read()).toHaveLength(2);
    await agent().ensureImage(three, { signal });
    expect(asked.flat()).toEqual(expect.arrayContaining([one, two]));
    const held = async (image: string) => (await runtime.heldImage(image, { signal })) !== undefined;
    expect(await Promise.all([one, two, three, testImage].map(held))).toEqual([true, false, true, true]);
  });

  const images = () => imageEngine({ dockerHost: engine.host, clock: systemClock, log: silentLog }, files);
  imageEngineContract(images);

  test('fails to load an image that cannot be synced to disk, including on retry', async () => {
    const { content, names, data } = await sampleImage();
    breakSync();
    await expect(images().load(content, names, data, signal)).rejects.toThrow('Input/output error');
    await expect(images().name(content, names, signal)).rejects.toThrow('Input/output error');
  });

  test('reads the full image from an engine with a separate loopback, as in Docker Desktop', async () => {
    const { content, names, data, top } = await sampleImage();
    await images().load(content, names, data, signal);
    const layer = { digest: digestOf(top), bytes: top.length };
    const far = connectEngine({ address: findEngine(engine.host), clock: systemClock, log: silentLog });
    const known = new Map([[layer.digest, layer]]);
    const archive = await readNewLayers(far, { image: names.tag, folder: files, known, signal });
    await docker('-H', engine.host, 'rmi', '-f', content.id);
    expect(await archive.read({ ...layer, at: 0 })).toEqual(top);
    await archive.close();
  });

  test('removes a pushed image with both its tags, but not while a container uses it', async () => {
    const runtime = dockerRuntime({ dockerHost: engine.host, clock: systemClock, log: silentLog });
    const { content, names, data } = await sampleImage();
    const id = await images().load(content, names, data, signal);
    const container = await docker('-H', engine.host, 'create', names.tag, 'true');
    expect(await runtime.removeImage(id, { signal })).toBe(false);
    expect((await images().copies([names.tag, names.copyOf], signal)).copies).toHaveLength(2);
    await runtime.remove(container, { signal });
    const links = { request: async () => ({ images: [] }) } as never;
    const pulled = new PulledImages({ runtime, links, clock: systemClock, log: silentLog, signal });
    pulled.remember(id, names.copyOf);
    expect(await pulled.makeRoom()).toBe(true);
    expect(await runtime.heldImage(id, { signal })).toBeUndefined();
  });
});

describe('the in-memory engine', () => {
  const engine = new FakeImageEngine('memory');
  imageEngineContract(() => engine);
});
