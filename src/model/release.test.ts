import { expect, test } from 'vitest';
import { isEarlierRelease, isUnsupported, skippedRelease } from './release.ts';

test.each([
  ['0.1.0', true, true],
  ['0.4.9', true, true],
  ['0.5.0', true, false],
  ['0.5.12-3f2a', true, false],
  ['0.6.0', false, false],
  ['0.10.0', false, false],
  ['1.0.0', false, false],
  ['unknown', false, false],
])('%s is outdated: %s, and unsupported: %s', (version, outdated, unsupported) => {
  expect([isEarlierRelease(version), isUnsupported(version)]).toEqual([outdated, unsupported]);
});

test.each([
  ['0.5.0', '0.6.3', undefined],
  ['0.6.0', '0.5.0', undefined],
  ['0.6.0', '0.6.1', undefined],
  ['0.9.0', '0.10.0', undefined],
  ['0.9.0', '1.0.0', undefined],
  ['unknown', '0.6.0', undefined],
  ['0.4.0', '0.6.0', '0.5'],
  ['0.1.0', '0.6.0', '0.2'],
  ['0.6.0', '0.3.0', '0.5'],
])('going from %s to %s first requires %s', (from, to, release) => {
  expect(skippedRelease(from, to)).toBe(release);
});
