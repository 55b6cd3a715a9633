/** What every engine must do to send and receive images. */
import { randomBytes } from 'node:crypto';
import { Readable } from 'node:stream';
import { expect, test } from 'vitest';
import type { ImageEngine } from '../../../src/agent/images/ports.ts';
import { SkepError } from '../../../src/base/core/errors.ts';
import { contentOf } from '../../../src/base/image-wire.ts';
import { digestOf, imageOf, tarOf } from '../../kit/images/image-files.ts';

const { signal } = new AbortController();
const tag = '127.0.0.1:1/pushed:1';

export async function sampleImage(...below: Buffer[]) {
  const top = await tarOf({ file: randomBytes(below.length === 0 ? 30_000 : 100) });
  return imageWith([...below, top]);
}

export function imageWith(layers: readonly Buffer[]) {
  const top = layers.at(-1) ?? Buffer.alloc(0);
  const { config, id } = imageOf(layers);
  const content = contentOf(config, (_, place) => layers[place]?.length);
  const data = layers.map((layer) => ({
    digest: digestOf(layer),
    bytes: layer.length,
    read: () => Readable.from(Buffer.from(layer)),
  }));
  return { top, content, data, names: { copyOf: `${tag}@${id}`, tag } };
}

export function imageEngineContract(engine: () => ImageEngine): void {
  const found = async (...images: string[]) =>
    (await engine().copies(images, signal)).copies.map(({ layers }) => layers);

  test('finds a loaded image by digest after its tag has moved, and saves it unchanged', async () => {
    const one = await sampleImage();
    const two = await sampleImage(one.top);
    expect(await engine().name(one.content, one.names, signal)).toBeUndefined();
    expect(await engine().baseOf(two.content, signal)).toBeUndefined();
    const id = await engine().load(one.content, one.names, one.data, signal);
    expect(await engine().baseOf(two.content, signal)).toMatchObject({ layers: 1 });
    await engine().load(two.content, two.names, two.data, signal);
    expect(await found(one.names.copyOf, tag)).toEqual([
      [digestOf(one.top)],
      [one.top, two.top].map(digestOf),
    ]);
    const archive = await engine().save(one.names.copyOf, signal);
    const layer = await archive.read({ digest: digestOf(one.top), at: 0, bytes: one.top.length });
    await archive.close();
    expect([archive.images[0]?.id, layer]).toEqual([one.content.id, one.top]);
    expect(await engine().name(one.content, one.names, signal)).toBe(id);
    expect(await found(tag)).toEqual([[digestOf(one.top)]]);
  });

  test('loads a complete image without resending its base layers', async () => {
    const one = await sampleImage();
    const two = await sampleImage(one.top);
    await engine().load(one.content, one.names, one.data, signal);
    await engine().load(two.content, two.names, two.data.slice(1), signal);
    const archive = await engine().save(two.names.copyOf, signal);
    await archive.close();
    expect(archive.images[0]).toMatchObject(two.content);
  });

  test('nothing is loaded when a layer is missing, or fails after its last byte', async () => {
    const { top, content, names, data } = await sampleImage();
    const damage = new SkepError('InvalidRequest', 'damaged');
    async function* read() {
      yield top;
      throw damage;
    }
    await expect(engine().load(content, names, [], signal)).rejects.toThrow(SkepError);
    await expect(
      engine().load(
        content,
        names,
        data.map((layer) => ({ ...layer, read })),
        signal,
      ),
    ).rejects.toBe(damage);
    expect(await found(names.copyOf, content.id)).toEqual([]);
  });

  test('nothing is loaded if the transfer is interrupted mid-layer', async () => {
    const { top, content, names, data } = await sampleImage();
    const cut = new AbortController();
    async function* read() {
      yield Buffer.from(top.subarray(0, 20_000));
      cut.abort(new SkepError('Unavailable', 'the connection was lost'));
      cut.signal.throwIfAborted();
    }
    const begun = data.map((layer) => ({ ...layer, read }));
    await expect(engine().load(content, names, begun, cut.signal)).rejects.toThrow('the connection was lost');
    expect(await found(names.copyOf, content.id)).toEqual([]);
    await engine().load(content, names, data, signal);
    expect(await found(names.copyOf)).toEqual([[digestOf(top)]]);
  });
}
