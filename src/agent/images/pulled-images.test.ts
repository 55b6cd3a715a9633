/** Tests the removal of old images when a host's disk fills up. */

import { expect, test } from 'vitest';
import { type FakeRuntime, fakeRuntime } from '../../../test/kit/cells/fake-runtime.ts';
import { virtualClock } from '../../../test/kit/virtual-clock.ts';
import { SkepError } from '../../base/core/errors.ts';
import { silentLog } from '../../base/log.ts';
import { StartError } from '../core/start-error.ts';
import { keepRoom } from '../disk-room.ts';
import type { PulledImage } from './core/old-images.ts';
import { PulledImages } from './pulled-images.ts';

const { signal } = new AbortController();

function host(needed: () => readonly string[] | undefined = () => []) {
  const clock = virtualClock();
  const runtime = fakeRuntime({ clock });
  let file: readonly PulledImage[] = [];
  const imageMemory = {
    read: () => file,
    write: (images: readonly PulledImage[]) => {
      file = images;
    },
  };
  const request = async () => ({ images: needed(), olderImages: ['earlier:1'] });
  /** Simulates an agent start. */
  const begin = (engine: Partial<FakeRuntime> = {}): PulledImages =>
    new PulledImages({
      runtime: {
        ensureImage: (image, how) => runtime.ensureImage(image, how),
        images: (how) => runtime.images(how),
        removeImage: (id, how) => runtime.removeImage(id, how),
        ...engine,
      },
      imageMemory,
      links: { request } as never,
      clock,
      log: silentLog,
      signal,
    });
  const here = async () => (await runtime.images({ signal })).map(({ names }) => names[0]);
  return { runtime, begin, here, clock };
}

test('removes only images that Skep pulled, even after an agent restart', async () => {
  const { runtime, begin, here } = host();
  await runtime.ensureImage('theirs:1', { signal });
  const before = begin();
  await before.ensureImage('ours:1', { signal });
  await before.ensureImage('theirs:1', { signal });
  const after = begin();
  expect(await after.makeRoom()).toBe(true);
  expect(await here()).toEqual(['theirs:1']);
  expect(await after.makeRoom()).toBe(false);
});

test.each([
  ['the cluster needs it', () => ['ours:1']],
  ['the servers cannot determine whether it is needed', () => undefined],
  [
    'no server is reachable',
    () => {
      throw new SkepError('Unavailable', 'no server is reachable');
    },
  ],
])('keeps an image while %s', async (_, needed) => {
  const { begin, here } = host(needed);
  const images = begin();
  await images.ensureImage('ours:1', { signal });
  expect(await images.makeRoom()).toBe(false);
  expect(await here()).toEqual(['ours:1']);
});

test('removes an old image and retries a pull that ran out of disk space', async () => {
  const { runtime, begin, here } = host();
  await begin().ensureImage('old:1', { signal });
  const full = new StartError('InsufficientResources', 'no space left on device', {
    code: 'disk-full',
    said: 'no space left on device',
  });
  const images = begin({
    async ensureImage(image, how) {
      if ((await here()).length > 0) throw full;
      return await runtime.ensureImage(image, how);
    },
  });
  await images.ensureImage('new:1', { signal });
  expect(await here()).toEqual(['new:1']);
  await expect(
    begin({ ensureImage: () => Promise.reject(full), removeImage: async () => false }).ensureImage('big:1', {
      signal,
    }),
  ).rejects.toBe(full);
});

test('removes unreferenced images when disk space is low, but keeps pushed images for an hour', async () => {
  const { begin, here, clock } = host(() => ['stopped:1']);
  const [images, stop, disk] = [begin(), new AbortController(), { troubles: [], isFilling: false }];
  for (const image of ['old:1', 'stopped:1', 'earlier:1']) await images.ensureImage(image, { signal });
  images.remember((await images.ensureImage('pushed:1', { signal })) ?? '', 'pushed:1', { isPushed: true });
  void keepRoom(
    disk,
    { makeRoom: async () => undefined, tidy: () => images.tidy() },
    { clock, signal: stop.signal },
  );
  await clock.advance(60_000);
  expect(await here()).toHaveLength(4);
  disk.isFilling = true;
  await clock.advance(10_000);
  expect(await here()).toEqual(['stopped:1', 'earlier:1', 'pushed:1']);
  await clock.advance(65 * 60_000);
  expect(await here()).toEqual(['stopped:1', 'earlier:1']);
  stop.abort();
});
