/**
 * Tests streaming an image into the engine as it arrives. The sender is scripted to use the protocol of release 0.2.0.
 */
import { randomBytes } from 'node:crypto';
import { mkdtempSync, readdirSync, rmSync, statSync, symlinkSync, truncateSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { zstdCompress } from 'node:zlib';
import { expect, onTestFinished, test, vi } from 'vitest';
import { FakeImageEngine } from '../../../test/kit/images/fake-image-engine.ts';
import { digestOf, imageOf } from '../../../test/kit/images/image-files.ts';
import { socketPair } from '../../../test/kit/socket-pair.ts';
import { eventually } from '../../../test/kit/wait.ts';
import { SkepError } from '../../base/core/errors.ts';
import { contentOf, ImageWire } from '../../base/image-wire.ts';
import { silentLog as log } from '../../base/log.ts';
import { systemClock as clock } from '../../base/node/system-clock.ts';
import { pieceBytes } from '../../model/image-content.ts';
import { layerSpool } from '../host/layer-spool.ts';
import { Arrival } from './receive.ts';

const layers = [Buffer.alloc(2 * pieceBytes, 'text'), randomBytes(pieceBytes + 9)];
const [low = '', top = ''] = layers.map(digestOf);
const content = contentOf(imageOf(layers).config, (_, place) => layers[place]?.length);
const pack = promisify(zstdCompress);
const pieces = await Promise.all(
  layers.flatMap((layer) => [pack(layer.subarray(0, pieceBytes)), pack(layer.subarray(pieceBytes))]),
);

function cell() {
  const folder = mkdtempSync(join(tmpdir(), 'skep-layers-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const engine = new FakeImageEngine('a');
  /** The chunks that the engine has read. */
  const taken: number[] = [];
  const load = engine.load.bind(engine);
  const loads = vi.spyOn(engine, 'load').mockImplementation((image, names, given, ...rest) => {
    const watched = given.map((layer) => ({
      ...layer,
      async *read() {
        for await (const chunk of layer.read()) {
          taken.push(chunk.length);
          yield chunk;
        }
      },
    }));
    return load(image, names, watched, ...rest);
  });
  function begin() {
    const pair = socketPair();
    const [server, wire] = [new ImageWire(pair.left, 'a', clock), new ImageWire(pair.right, 'server', clock)];
    const spool = layerSpool(folder, clock);
    const arrival = new Arrival({ engine, spool, log, wire, content, names: { copyOf: 'web:1' } });
    const finish = async (outcome: string): Promise<string> => {
      await arrival.close(true);
      return outcome;
    };
    return {
      end: arrival.receive().then(finish, (error: Error) => finish(error.message)),
      cut: () => pair.cut(),
      wanted: async () => (await server.receive(['want'])).parts,
      async send(some: readonly Buffer[]) {
        for (const piece of some) await server.send(Buffer.from(piece));
      },
    };
  }
  const fileOf = (digest: string) => join(folder, `${digest.replace(':', '-')}.pieces`);
  const untilTaken = (count: number) => eventually(() => expect(taken).toHaveLength(count));
  return { engine, loads, begin, folder, fileOf, untilTaken };
}

test('streams chunks to the engine before the transfer finishes', async () => {
  const { engine, begin, folder, untilTaken } = cell();
  const { send, end } = begin();
  await send(pieces.slice(0, 3));
  await untilTaken(3);
  expect(engine.held.size).toBe(0);
  await send(pieces.slice(3));
  expect(await end).toBe(content.id);
  expect([engine.find('web:1')?.layers.map(digestOf), readdirSync(folder)]).toEqual([[low, top], []]);
});

test.each([
  ['at the next chunk', 0, pieceBytes],
  ['at the start of a partly written chunk', 1, 0],
])('an interrupted transfer loads nothing, and the next one resumes %s', async (_, lostBytes, from) => {
  const { engine, begin, fileOf, untilTaken } = cell();
  const first = begin();
  await first.send(pieces.slice(0, 3));
  await untilTaken(3);
  first.cut();
  expect([await first.end, engine.held.size]).toEqual(['the connection to server was lost', 0]);
  expect(statSync(fileOf(low)).blocks * 512).toBeLessThan(pieceBytes);
  truncateSync(fileOf(top), statSync(fileOf(top)).size - lostBytes);
  const second = begin();
  expect(await second.wanted()).toEqual([{ digest: top, from }]);
  await second.send(pieces.slice(2 + from / pieceBytes));
  expect(await second.end).toBe(content.id);
});

test('requests a corrupt layer again after the others arrive, and never loads it', async () => {
  const { engine, begin } = cell();
  const { send, wanted, end } = begin();
  const wrong = [await pack(Buffer.alloc(pieceBytes)), ...pieces.slice(1, 2)];
  await wanted();
  await send([...wrong, ...pieces.slice(2)]);
  expect(await wanted()).toEqual([{ digest: low, from: 0 }]);
  await send(wrong);
  expect([await end, engine.held.size]).toEqual([expect.stringContaining('does not match the digest'), 0]);
});

test('a piece that is larger than its slot ends the transfer', async () => {
  const { engine, begin, fileOf } = cell();
  const { send, end } = begin();
  await send([Buffer.alloc(2 * pieceBytes)]);
  expect(await end).toContain('was corrupted in transit');
  expect([statSync(fileOf(low)).size, engine.held.size]).toEqual([0, 0]);
});

test('reports a disk that fills up while the engine waits for the next layer, and loads nothing', async () => {
  const { engine, begin, folder, fileOf, untilTaken } = cell();
  symlinkSync('/dev/full', fileOf(top));
  const { send, end } = begin();
  await send(pieces.slice(0, 2));
  await untilTaken(2);
  await send(pieces.slice(2, 3));
  expect([await end, engine.held.size]).toEqual([
    `the disk containing ${folder} is full; free up some space`,
    0,
  ]);
});

test('retries the load without resending pieces if the engine fails before the last piece', async () => {
  const { begin, loads } = cell();
  loads.mockRejectedValueOnce(new SkepError('Unavailable', 'no engine answers'));
  const { send, end } = begin();
  await eventually(() => expect(loads).toHaveBeenCalled());
  await send(pieces);
  expect(await end).toBe(content.id);
});
