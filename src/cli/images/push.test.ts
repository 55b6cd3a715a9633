/** Pushes images from an archive through a server to cells. */
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { readdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { constants, gzipSync, zstdCompressSync } from 'node:zlib';
import { expect, test, vi } from 'vitest';
import { digestOf, imageOf, ociLayout, oldLayout, tarOf } from '../../../test/kit/images/image-files.ts';
import { imageWorld } from '../../../test/kit/images/image-world.ts';
import { SkepError } from '../../base/core/errors.ts';
import { ImageWire } from '../../base/image-wire.ts';
import { pieceBytes } from '../../model/image-content.ts';

vi.setConfig({ testTimeout: 60_000 });

const base = randomBytes(8 * pieceBytes);
const one = imageOf([base, Buffer.from('one')]);
const two = imageOf([base, Buffer.from('two'), Buffer.from('two')]);
const arm = imageOf([Buffer.from('arm')], 'arm64');
const first = await tarOf(oldLayout(one, 'web:1'));
const second = await tarOf(oldLayout(two, 'web:1'));
const oci = await tarOf(ociLayout([arm, one], 'docker.io/library/web:1'));
const spooled = digestOf(base).replace(':', '-').concat('.pieces');

/** Mimics pzstd, which alternates skippable frames and checksummed frames. */
function inFrames(data: Buffer): Buffer {
  const skippable = Buffer.from('502a4d180400000001020304', 'hex');
  const params = { [constants.ZSTD_c_checksumFlag]: 1 };
  const parts = [data.subarray(0, 100), data.subarray(100, 1_100), Buffer.alloc(0), data.subarray(1_100)];
  return Buffer.concat(parts.flatMap((part) => [skippable, zstdCompressSync(part, { params })]));
}

test.each([
  ['the old layout', first],
  ['gzip', gzipSync(first)],
  ['zstd', zstdCompressSync(first)],
  ['zstd with several frames', inFrames(first)],
  ['OCI with layers of several frames', await tarOf(ociLayout([one], 'web:1', inFrames))],
  ['OCI with several platforms', oci],
])('loads %s onto two cells without leaving temporary files', async (_, archive) => {
  const { a, b, c, load } = await imageWorld();
  expect(await load(archive)).toEqual({ code: 0, said: expect.stringContaining('is on 2 hosts.') });
  const layers = one.layers.map(digestOf);
  expect([a, b, c].map(({ engine }) => engine.find('web:1')?.layers.map(digestOf))).toEqual([
    layers,
    layers,
    undefined,
  ]);
  expect(readdirSync(a.folder)).toEqual([]);
});

test("sends only missing layers, even if the cell's engine requires all of them", async () => {
  const { a, b, c, load } = await imageWorld();
  b.engine.wantsAllLayers = true;
  await load(first);
  expect((await load(second, '--all')).said).toContain(
    '  a received 3B of 2M\n  b received 3B of 2M\n  c received 2M of 2M\n',
  );
  expect([a, b, c].map(({ engine }) => engine.find('web:1')?.id)).toEqual([two.id, two.id, two.id]);
  expect((await load(second)).said).toContain('a already had all layers');
});

test('pushes to cells running another version and pins new workloads to the pushed digest', async () => {
  const { server, assign, load } = await imageWorld();
  await assign('c', 'web:0');
  await load(first);
  await load(second);
  const body = { guid: 'web', image: 'docker.io/library/web:1', instances: 1 };
  expect((await server.client.call('desireLrp', { body }, server)).desired.imageDigest).toBe(two.id);
  const { task } = await server.client.call('desireTask', { body: { guid: 'job', image: 'web:1' } }, server);
  expect(task.image).toBe(`web:1@${two.id}`);
  expect([...server.replica.state.events.values()]).toContainEqual(
    expect.objectContaining({
      type: 'image.pushed',
      message: `pushed ${two.id.slice(7, 19)} to c, a`,
      actor: expect.stringContaining('uid'),
    }),
  );
});

test('resumes an interrupted push mid-layer without affecting the other cell', async () => {
  const { a, load } = await imageWorld();
  let pieces = 0;
  a.onPiece = (piece, cut) => {
    if (++pieces === 8) cut();
    return piece;
  };
  const broken = await load(first);
  expect(broken).toEqual({
    code: 1,
    said: expect.stringMatching(/a failed: the connection to host a was lost.*is on 1 of 2 hosts/s),
  });
  expect(a.engine.find('web:1')).toBeUndefined();
  expect(await load(first)).toEqual({ code: 0, said: expect.stringMatching(/a received \d+K of 2M/) });
  expect(a.engine.find('web:1')?.layers.map(digestOf)).toEqual(one.layers.map(digestOf));
});

test('keeps received layers and requests no extra ones when the engine is down', async () => {
  const { a, load } = await imageWorld();
  await load(first);
  const away = vi
    .spyOn(a.engine, 'load')
    .mockRejectedValue(new SkepError('Unavailable', 'no engine answers'));
  expect(await load(second)).toEqual({
    code: 1,
    said: expect.stringContaining('a failed: no engine answers'),
  });
  expect(away.mock.calls.flatMap(([, , layers]) => layers.map(({ bytes }) => bytes))).not.toContain(
    base.length,
  );
  away.mockRestore();
  expect(await load(second)).toEqual({ code: 0, said: expect.stringContaining('a already had all layers') });
});

test('reports a disk that fills up during a push', async () => {
  const { a, load } = await imageWorld();
  // Runs after the cell has cleaned up its directory.
  vi.spyOn(a.engine, 'baseOf').mockImplementation(async () => {
    symlinkSync('/dev/full', join(a.folder, spooled));
    return undefined;
  });
  expect((await load(first)).said).toContain(
    `a failed: the disk containing ${a.folder} is full; free up some space`,
  );
});

test('retries a push after the server times out waiting for a slow engine', async () => {
  const { load } = await imageWorld();
  const slow = vi.spyOn(ImageWire.prototype, 'receivePiece').mockImplementation(async function (
    this: ImageWire,
    deadlineMs,
  ) {
    // Only the server passes a deadline. Cells wait until it disconnects.
    if (deadlineMs === undefined) await once(this.signal, 'abort');
    else slow.mockRestore();
    throw new SkepError('Timeout', 'the client made no progress');
  });
  expect(await load(first)).toEqual({
    code: 0,
    said: expect.stringContaining('Retrying: the client made no progress'),
  });
});

test('replaces a corrupt partial layer from an earlier push', async () => {
  const { a, load } = await imageWorld();
  writeFileSync(join(a.folder, spooled), Buffer.alloc(3 * pieceBytes + 5));
  expect((await load(first)).code).toBe(0);
  expect(a.engine.find('web:1')?.layers.map(digestOf)).toEqual(one.layers.map(digestOf));
});

test.each([
  ['does not match the digest', pieceBytes],
  ['was corrupted in transit', 100 * pieceBytes],
])('rejects a layer that %s and does not record the push', async (reason, bytes) => {
  const { a, load, server } = await imageWorld();
  a.onPiece = (piece) => (piece.length > 100 ? zstdCompressSync(Buffer.alloc(bytes)) : piece);
  expect(await load(first, '--host', 'a')).toEqual({ code: 1, said: expect.stringContaining(reason) });
  expect(a.engine.held.size).toBe(0);
  expect((await server.bbs.list('/skep/v1/image/', server)).records).toEqual([]);
});

test.each([
  ['is built for linux/arm64, but host a is linux/x64', await tarOf(oldLayout(arm, 'web:1')), []],
  ['it is truncated', first.subarray(0, 100_000), []],
  ['it is truncated', gzipSync(first).subarray(0, 100_000), []],
  ['it is truncated', inFrames(first).subarray(0, 100_000), []],
  ['not a tar archive', Buffer.from('<html>'.repeat(500)), []],
  ['it contains no image', Buffer.alloc(0), []],
  ['it contains no image', await tarOf({ 'bin/sh': 'as from docker export' }), []],
  [
    `layer ${digestOf(base).slice(7, 19)} is missing or corrupt`,
    Buffer.from(first).fill(0, 5_000, 5_100),
    [],
  ],
  [
    'the image config is missing or damaged',
    await tarOf(oldLayout({ ...one, config: two.config }, 'web:1')),
    [],
  ],
  ['has no name in the archive', await tarOf(oldLayout(one)), []],
  ['requires a name and tag', first, ['--as', `web@${one.id}`]],
  ['has uppercase letters', first, ['--as', 'Web:1']],
  ['nobody', first, ['--host', 'nobody']],
])('rejects the load with "%s"', async (reason, archive, flags) => {
  const { a, load } = await imageWorld();
  const { code, said } = await load(archive, ...flags);
  expect(said).toContain(reason);
  expect(code).toBeGreaterThan(1);
  expect(a.engine.held.size).toBe(0);
});
