import { expect, test } from 'vitest';
import type { Mount } from '../../../model/mount.ts';
import { postgresImageOf } from '../../../model/postgres-upgrade.ts';
import {
  isReachableWhileUnhealthy,
  judgeVersion,
  postgresServer,
  preloadedLibraries,
} from './postgres-version.ts';

const [home, oldPath] = ['/var/lib/postgresql', '/var/lib/postgresql/data'];
const volume = (path: string, name = 'data'): Mount => ({ kind: 'volume', volume: name, path });
const bind = (source: string): Mount => ({ kind: 'host', source, path: oldPath });

/** The server of an official image. */
function server(major: number, mounts: Mount[], ownDirectory?: string) {
  const env = ownDirectory === undefined ? [] : [{ name: 'PGDATA', value: ownDirectory }];
  const found = postgresServer(
    { env, mounts },
    { major, directory: major < 18 ? oldPath : `${home}/${major}/docker` },
  );
  if (found === undefined) throw new Error('no server');
  return found;
}

type Server = ReturnType<typeof server>;

function verdict(
  previous: Server | undefined,
  next: Server,
  data: Record<string, number> | undefined,
  isAlone = true,
) {
  const found = data && Object.entries(data).map(([subpath, major]) => ({ subpath, major, changedAt: 0 }));
  const result = judgeVersion({ previous, next, found, isAlone });
  if (result.kind === 'upgradable') return `/${result.data.subpath} to /${next.subpath}`;
  return result.kind === 'refused' ? `${result.text}; ${result.hint}` : result.kind;
}

const fifteen = server(15, [volume(oldPath)]);

test('finds the old data in each directory layout', () => {
  expect(verdict(fifteen, server(17, [volume(oldPath)]), { '': 15 })).toBe('/ to /');
  expect(verdict(fifteen, server(18, [volume(home)]), { '': 15 })).toBe('/ to /18/docker');
  expect(verdict(server(15, [volume(home)]), server(18, [volume(home)]), { data: 15 })).toBe(
    '/data to /18/docker',
  );
  expect(verdict(server(18, [volume(home)]), server(19, [volume(home)]), { '18/docker': 18 })).toBe(
    '/18/docker to /19/docker',
  );
  expect(verdict(fifteen, server(18, [volume(oldPath)], `${oldPath}/`), { '': 15 })).toBe('/ to /');
});

test('allows the same version, a new volume, and a second database beside another', () => {
  expect(verdict(fifteen, fifteen, { '': 15 })).toBe('compatible');
  expect(verdict(fifteen, server(18, [volume(home, 'new')]), {})).toBe('compatible');
  expect(verdict(undefined, server(17, [volume(oldPath)], `${oldPath}/b`), { a: 15 })).toBe('compatible');
});

test('refuses the old mount path for version 18, even on a new volume', () => {
  const next = server(18, [volume(oldPath), volume(home, 'anonymous')]);
  expect(verdict(fifteen, next, {})).toContain(`path to ${home}, and add --upgrade-postgres`);
  expect(verdict(undefined, server(18, [volume(oldPath)]), undefined)).toMatch(
    /path to \/var\/lib\/postgresql$/,
  );
  expect(verdict(next, next, { '18/docker': 18 })).toBe('compatible');
});

test('names another step where the flag would not work', () => {
  const eighteen = server(18, [volume(home)]);
  expect(verdict(eighteen, fifteen, { '18/docker': 18 })).toContain('cannot be downgraded');
  expect(verdict(undefined, eighteen, { '': 15 })).toContain('an image of version 15 first');
  expect(verdict(fifteen, eighteen, { '': 15 }, false)).toContain('requires a single instance');
  expect(verdict(undefined, eighteen, { '': 18 })).toContain('keep the PGDATA and the mount');
});

test('judges a bind mount by the image that used it', () => {
  const previous = server(15, [bind('/srv/db')]);
  expect(verdict(previous, server(17, [bind('/srv/db')]), undefined)).toContain('only in its own volumes');
  expect(verdict(previous, server(17, [bind('/srv/db17')]), undefined)).toBe('compatible');
});

test("reads an image's version and a command's libraries", () => {
  expect(postgresImageOf(['PG_MAJOR=18', 'PGDATA=/pg'])).toEqual({ major: 18, directory: '/pg' });
  expect(postgresImageOf(['PATH=/usr/bin:/usr/lib/postgresql/9.6/bin'])?.major).toBe(9.6);
  expect(postgresImageOf(['PATH=/usr/bin', 'PG_MAJOR='])).toBeUndefined();
  expect(preloadedLibraries(['postgres', '-c', 'shared_preload_libraries=a,b'])).toBe('a,b');
});

test('a health check keeps clients away, except on the host network', () => {
  const checked = { checks: [], healthcheck: { test: ['pg_isready'] } };
  const services = [checked, { checks: [] }, { ...checked, networkMode: 'host' as const }];
  expect(services.map(isReachableWhileUnhealthy)).toEqual([false, true, true]);
});
