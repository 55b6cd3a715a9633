import { expect, test } from 'vitest';
import type { StoredImage } from '../../core/stored-image.ts';
import { imagesToRemove, type PulledImage, unusedImages } from './old-images.ts';

const digest = (letter: string): string => `sha256:${letter.repeat(64)}`;
const mb = 1_048_576;
const pulled = (id: string, at: number, ...names: string[]): PulledImage => ({ id, names, at });
const stored = (id: string, names: string[], more: Partial<StoredImage> = {}): StoredImage => ({
  id,
  names,
  isUsed: false,
  bytes: 100 * mb,
  ...more,
});

test.each([
  [
    'pulled by name',
    pulled('a', 1, 'web:1'),
    stored('a', ['web:1', `web@${digest('a')}`]),
    ['a', 'web:1', `web@${digest('a')}`],
  ],
  [
    'pulled by digest',
    pulled('a', 1, `web:1@${digest('a')}`),
    stored('a', [`docker.io/library/web@${digest('a')}`]),
    ['a', `web:1@${digest('a')}`, `docker.io/library/web@${digest('a')}`],
  ],
  ['without a tag', pulled('a', 1, 'web'), stored('a', ['web:latest']), ['a', 'web', 'web:latest']],
  ['already removed', pulled('a', 1, 'web:1'), stored('b', ['web:1']), undefined],
  ['used by a container', pulled('a', 1, 'web:1'), stored('a', ['web:1'], { isUsed: true }), undefined],
  ['tagged by a user', pulled('a', 1, 'web:1'), stored('a', ['web:1', 'web:mine']), undefined],
  [
    'also pulled from another repository',
    pulled('a', 1, 'web:1'),
    stored('a', ['web:1', `hub.example.org/web@${digest('a')}`]),
    undefined,
  ],
  [
    'pulled untagged, then tagged by a user',
    pulled('a', 1, `web@${digest('a')}`),
    stored('a', ['web:latest', `web@${digest('a')}`]),
    undefined,
  ],
])('decides whether a pulled image is unused: %s', (_, one, image, names) => {
  expect(unusedImages([one], [image])).toEqual(names === undefined ? [] : [{ ...image, names }]);
});

test('never removes an image that Skep did not pull', () => {
  expect(unusedImages([], [stored('a', ['web:1']), stored('b', [])])).toEqual([]);
});

const three = [stored('a', ['web:1']), stored('b', ['web:2']), stored('c', ['web:3'])];

test.each([
  ['none of the images is needed', [], ['a', 'b', 'c']],
  ['one of the images is needed', ['web:2'], ['a', 'c']],
  ['all images are needed', ['web:1', 'web:2', 'web:3'], []],
])('%s', (_, needed, ids) => {
  expect(imagesToRemove(three, new Set(needed))).toEqual(ids);
});

test('removes the oldest images first, and only as many as needed', () => {
  const names = ['web:1'];
  const all = [3, 1, 2].map((at) => pulled(`i${at}`, at, ...names));
  const big = [1, 2, 3].map((n) => stored(`i${n}`, names, { bytes: 300 * mb }));
  expect(imagesToRemove(unusedImages(all, big), new Set())).toEqual(['i1', 'i2']);
  const many = Array.from({ length: 20 }, (_, n) => stored(`i${n}`, names, { bytes: mb }));
  expect(imagesToRemove(many, new Set())).toHaveLength(8);
});
