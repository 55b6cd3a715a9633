import { expect, test } from 'vitest';
import { walRetention } from '../../core/retention.ts';
import { primaryConfig, serverArgs, userConfigFile } from './command.ts';
import { subpathOf, whyUnsupportedServer, whyUnsupportedVersion } from './qualify.ts';
import type { PostgresFacts } from './queries.ts';

const image = { args: ['postgres'], env: [] };

test.each([
  ['', '/pg/postgresql.conf'],
  ['-c max_connections=200', '/pg/postgresql.conf'],
  ['postgres -c config_file=/etc/pg.conf', '/etc/pg.conf'],
  ['postgres --config-file=/etc/pg.conf', '/etc/pg.conf'],
  ['/usr/bin/postgres -D /other/', '/other/postgresql.conf'],
  ['postgres -D relative', undefined],
  ['sh -c postgres', undefined],
])('the command "%s" reads %s', (command, file) => {
  const args = serverArgs({ args: command.split(' ').filter(Boolean) }, image);
  expect(args && userConfigFile(args, '/pg')).toBe(file);
});

test('a path cannot add settings', () => {
  expect(userConfigFile([], '/pg\nfsync=off')).toBeUndefined();
  expect(primaryConfig("/it's\\", undefined, undefined)).toBe("include '/it\\'s\\\\'\n");
});

test.each([
  ['/var/lib/postgresql/data', { path: '/var/lib/postgresql/data/' }, ''],
  ['/var/lib/postgresql/18/docker', { path: '/var/lib/postgresql' }, '18/docker'],
  ['/var/lib/postgresql/18/docker', { path: '/var/lib/postgresql/data' }, undefined],
  ['/pg/data', { path: '/pg', subpath: 'one' }, 'one/data'],
  ['/pg/../etc', { path: '/pg' }, undefined],
])('%s in %j is at %j', (directory, mount, subpath) => {
  expect(subpathOf(directory, mount)).toBe(subpath);
});

test.each([0, 100, 2_000, 50_000])(
  'a 1 TB database retains at most an eighth of %d free MB, also for a clone',
  (freeMb) => {
    const retention = walRetention({
      isPaired: false,
      lagBytes: 2 ** 40,
      volumeBytes: 2 ** 40,
      freeBytes: freeMb * 2 ** 20,
    });
    const mb = retention.slotMb;

    expect(mb).toBeLessThanOrEqual(freeMb / 8);
    expect(primaryConfig('/c', undefined, retention)).toContain(
      `\nwal_keep_size = ${mb}MB\nmax_slot_wal_keep_size = ${mb}MB`,
    );
  },
);

test.each([
  [0, 128],
  [580, 4_096],
])('a paired follower that lags by %d MB gets %d MB, even without a slot', (lagMb, keepMb) => {
  const input = { isPaired: true, lagBytes: lagMb * 2 ** 20, volumeBytes: 0, freeBytes: 2 ** 39 };
  expect(walRetention(input)).toEqual({ keepMb, slotMb: 65_536 });
});

test('only known versions and extensions qualify', () => {
  const versions = [12, 13, 19, 20].filter(
    (major) => !whyUnsupportedVersion({ major, isSuperuser: true, isReplica: false }),
  );
  expect(versions).toEqual([13, 19]);

  const facts = {
    unsupportedSettings: [],
    trustsSocket: true,
    hexNames: [],
    extensions: ['vector', 'vectors'],
  };
  expect(whyUnsupportedServer(facts as unknown as PostgresFacts)).toMatch(/: vectors$/);
});
