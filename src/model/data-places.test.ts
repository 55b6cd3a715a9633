import { expect, test } from 'vitest';
import { type DataUser, dataPlaces, mountsLeft, placeText, writtenByBoth } from './data-places.ts';
import type { Mount } from './mount.ts';

/** Parses `SOURCE:PATH[:ro]`, where a volume source may have a subpath. */
function mountOf(text: string): Mount {
  const [source = '', path = '', mode] = text.split(':');
  const [volume = '', subpath] = source.split('/');
  const readOnly = mode === 'ro';
  return volume === ''
    ? { kind: 'host', source, path, readOnly }
    : { kind: 'volume', volume, subpath, path, readOnly };
}

const userOf = (text: string): DataUser => ({ domain: 'default', mounts: text.split(' ').map(mountOf) });

test.each([
  ['a:/a', 'a:/a b:/b', []],
  ['a:/a', 'a:/a:ro', []],
  ['a/x:/a/x', 'a:/a', []],
  ['/srv:/a', '/srv:/a /srv/x:/a/x', []],
  ['a:/a b:/b', 'b:/a a:/b', ['volume a', 'volume b']],
  ['a:/a:ro', 'b:/a:ro', ['volume a']],
  ['a:/a', 'a:/b', ['volume a']],
  ['a:/a', 'a/x:/a', ['volume a']],
  ['a:/a', 'a:/a b:/a/x', ['volume a/x']],
  ['/srv/a:/a', 'a:/a', ['host directory /srv/a']],
])('changing mounts from %s to %s leaves %j behind', (before, after, left) => {
  expect(mountsLeft(userOf(before), userOf(after)).map(placeText)).toEqual(left);
});

test('detects data hidden by a new tmpfs', () => {
  const before = userOf('a:/a');
  expect(mountsLeft(before, { ...before, tmpfs: [{ path: '/a/x' }] }).map(placeText)).toEqual(['volume a/x']);
});

test.each([
  ['/var/run/docker.sock:/s', 0],
  ['/etc/localtime:/t', 0],
  ['/etc/ssl:/t:ro', 0],
  ['/etc/letsencrypt:/t', 1],
  ['/usr/local/pgsql:/t', 1],
])('%s has %d data locations', (mount, count) => {
  expect(dataPlaces(userOf(mount))).toHaveLength(count);
});

test.each([
  ['/srv/db:/a', '/srv:/b', true],
  ['/srv/db:/a', '/srv/db2:/a', false],
  ['a:/a', 'a/x:/b', true],
  ['a:/a', 'a:/a:ro', false],
])('%s and %s write the same data: %s', (first, second, isShared) => {
  expect(writtenByBoth(userOf(first), userOf(second)) !== undefined).toBe(isShared);
});
