import { expect, test } from 'vitest';
import { latestTag, likelyVersions, majorOf } from './image-series.ts';
import { isUpdateTime, watchImageSchema } from './image-watch.ts';

test.each([
  ['17.2', '17.1 17.4 17.10 18.0 17 17.11-alpine 17.12rc1 17.13-rc1 v17.14 latest', '17.10'],
  ['1.27.1-alpine', '1.27.3-alpine 1.27.4 1.27.5-alpine-slim 1.28.0-alpine 2.27.9-alpine', '1.27.3-alpine'],
  ['v1.2.3', 'v1.2.4 1.2.5', 'v1.2.4'],
  ['0.3.1', '0.3.2 0.4.0', '0.3.2'],
  ['1.32.2-ls101', '1.32.2-ls102 1.32.3-ls103 1.33.0-ls104', '1.32.3-ls103'],
  ['1.32.2-r9', '1.32.2-r10', '1.32.2-r10'],
  ['2025.02.1', '2025.02.6 2025.03.0', '2025.02.6'],
  ['3.9.6-jdk-17', '3.9.6-jdk-21', undefined],
  ['17.4', '17.2 17.4', undefined],
  ['17', '18 17.4', undefined],
  ['0.3', '0.4', undefined],
  ['9.5', '9.6 9.5.25', undefined],
  ['22.04', '22.10', undefined],
  ['1.0.0-rc1', '1.0.1-rc1 1.0.0', undefined],
  ['latest', '17.4', undefined],
])('the update for %s among %s is %s', (tag, tags, latest) => {
  expect(latestTag(tag, tags.split(' '))).toBe(latest);
});

test('extracts the major version from a tag', () => {
  const tags = ['17', 'v2.1-alpine', '0.3.1', '0', 'latest', '18-beta1'];
  expect(tags.map(majorOf)).toEqual(['17', '2', '0.3', undefined, undefined, undefined]);
});

test('a tag without a version is compared with the newest versions of its variant', () => {
  const tags = ['9.6', '17', '17.4', '17.4-alpine', '18rc1', 'latest'];
  expect(likelyVersions('latest', tags)).toEqual(['17.4', '17', '9.6']);
  expect(likelyVersions('alpine', tags)).toEqual(['17.4-alpine']);
});

test.each([
  ['02:00-05:00', 'Europe/Berlin', '2026-07-01T00:00Z', true],
  ['02:00-05:00', 'Europe/Berlin', '2026-01-01T00:00Z', false],
  ['02:00-05:00', 'UTC', '2026-01-01T05:00Z', false],
  ['22:00-02:00', 'UTC', '2026-01-01T00:30Z', true],
  ['22:00-02:00', 'UTC', '2026-01-01T12:00Z', false],
  ['00:00-24:00', 'UTC', '2026-01-01T23:59Z', true],
])('window %s in %s includes %s: %s', (autoUpdate, timeZone, time, isSo) => {
  expect(isUpdateTime(watchImageSchema.parse({ autoUpdate, timeZone }), Date.parse(time))).toBe(isSo);
});

test.each(['2-5', '02:00', '02:00-02:00', '24:00-02:00', '02:00-24:30', '02:60-03:00'])(
  'rejects the update window %s',
  (autoUpdate) => {
    expect(watchImageSchema.safeParse({ autoUpdate }).success).toBe(false);
  },
);
