import { expect, test } from 'vitest';
import type { HeldImage } from '../../../api/images/image-shapes.ts';
import type { CellId } from '../../../model/ids.ts';
import { type OutlookFacts, warningsOf } from './image-outlook.ts';

const x64 = { os: 'linux', arch: 'x64' };
const arm64 = { os: 'linux', arch: 'arm64' };
const imageDigest = `sha256:${'a'.repeat(64)}`;
const has = (id: string, more: Partial<HeldImage> = {}): HeldImage => ({
  id,
  isFromRegistry: true,
  platform: x64,
  volumes: [],
  entrypoint: [],
  ...more,
});
const held = (images: Record<string, HeldImage | undefined>) =>
  new Map(Object.entries(images) as [CellId, HeldImage | undefined][]);
const pinned = { image: 'web:2', imageDigest };
const kept = { image: 'web:2' };

test.each<[string, Partial<OutlookFacts>, string[]]>([
  ['nothing is wrong', { after: pinned, found: { digest: imageDigest, platforms: [arm64, x64] } }, []],
  ['all cells have the same image', { held: held({ a: has('1'), b: has('1'), c: undefined }) }, []],
  [
    'cells have different images',
    { held: held({ a: has('1'), b: has('2'), c: has('1') }) },
    ['hosts have different images named web:2: a, c | b'],
  ],
  [
    'many cells have different images',
    {
      held: held({
        ...Object.fromEntries(['a', 'b', 'c', 'd', 'e', 'f', 'g'].map((id) => [id, has('1')])),
        z: has('2'),
      }),
    },
    ['hosts have different images named web:2: a, b, c, d, e and 2 more | z'],
  ],
  [
    'no cell has the image',
    { held: held({ a: undefined }), found: { reason: 'manifest unknown' } },
    ['image web:2 is not on any host, and is not available from its registry: manifest unknown'],
  ],
  [
    'no cell responds',
    { held: held({}), found: { reason: 'silent' } },
    [
      'could not get image web:2 from the registry: silent. Instances can start only on a host that has the image or can pull it. To see which hosts have it: skep image ls',
    ],
  ],
  [
    'both image stores and an older cell have the same image',
    { held: held({ a: has('1', { fingerprint: 'f' }), b: has('2', { fingerprint: 'f' }), c: has('1') }) },
    [],
  ],
  [
    'the two image stores have different images',
    { held: held({ a: has('1', { fingerprint: 'f' }), b: has('2', { fingerprint: 'g' }) }) },
    ['hosts have different images named web:2: a | b'],
  ],
  [
    'the registry is unreachable, but a cell has the image',
    { held: held({ a: has('1') }), found: { reason: 'silent' } },
    [],
  ],
  [
    "no cell matches the image's architecture",
    { after: pinned, found: { digest: imageDigest, platforms: [arm64] } },
    ['image web:2 is built for linux/arm64, but the hosts are linux/x64'],
  ],
  [
    "no cell matches a loaded image's architecture",
    { held: held({ a: has('1', { platform: arm64 }) }) },
    ['image web:2 is built for linux/arm64, but the hosts are linux/x64'],
  ],
])('warnings: %s', (_, facts, warnings) => {
  const nothing = {
    after: kept,
    held: held({}),
    found: undefined,
    platforms: [x64],
  };
  expect(warningsOf({ ...nothing, silent: [], ...facts })).toEqual(warnings);
});
