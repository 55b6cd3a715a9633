/** Tests that symlinks cannot extend an application's directory grants. */
import { expect, test } from 'vitest';
import { buildDb, volumeWorld } from '../../../test/kit/volumes/volume-world.ts';
import { grantsSchema } from '../../model/grants.ts';
import type { Mount } from '../../model/mount.ts';
import { keyOf } from '../../store/core/keys.ts';

const links = {
  '/srv/shop/own': '/srv/shop/v2',
  '/srv/shop/blog': '/srv/blog',
  '/srv/shop/conf': '/srv/conf',
  '/srv/shop/inner': '/srv/blog',
  '/srv/old/blog': '/srv/blog',
  '/srv/old/own': '/srv/old/v2',
  '/srv/shop/old': '/srv/old',
  '/srv/moved': '/srv/disk2',
  '/srv/admin': '/srv/blog',
};

/** Returns the mounted path, or the reason the container did not start. */
async function outcomeOf(mount: Mount, device?: string) {
  const world = await volumeWorld({ writable: ['/srv'] });
  for (const [from, to] of Object.entries(links)) world.links.set(from, to);
  const hostFolders = ['/srv/shop', '/srv/conf:ro', '/srv/shop/inner', '/srv/moved'];
  const grants = { v: 1, application: 'default', at: 0, by: '', hostFolders, revokedFolders: ['/srv/old'] };
  await world.put(keyOf('grants', grants), grantsSchema.parse(grants));
  if (device)
    await world.putVolume({ home: undefined, driver: { name: 'local', options: { o: 'bind', device } } });
  await world.claim('i1', buildDb({ mounts: [mount] }));
  await world.until(() => world.actual()?.state !== 'CLAIMED');
  const [mounted] = world.runtime.running().flatMap(({ spec }) => spec.mounts ?? []);
  return mounted?.kind === 'folder' ? mounted.source : world.actual()?.crashReason;
}

const lacks = (path: string) => expect.stringContaining(`skep user grant default --host-dir ${path}`);

test.each([
  ['stays in the directory', '/srv/shop/own', false, '/srv/shop/v2'],
  ['points outside the directory', '/srv/shop/blog', false, lacks('/srv/blog')],
  ['points outside the directory, mounted read-only', '/srv/shop/blog', true, lacks('/srv/blog:ro')],
  ['reads a read-only grant', '/srv/shop/conf', true, '/srv/conf'],
  ['writes to a read-only grant', '/srv/shop/conf', false, lacks('/srv/conf')],
  ['has replaced a grant inside a writable one', '/srv/shop/inner', false, lacks('/srv/blog')],
  ['is the granted directory itself', '/srv/moved', false, '/srv/disk2'],
  ['points outside a revoked grant', '/srv/old/blog', false, lacks('/srv/blog')],
  ['stays inside a revoked grant', '/srv/old/own', false, '/srv/old/v2'],
  ['points into a revoked grant', '/srv/shop/old', false, lacks('/srv/old')],
  ['only an operator could have specified', '/srv/admin', false, '/srv/blog'],
])('checks a bind mount through a symlink that %s', async (_what, source, readOnly, expected) => {
  expect(await outcomeOf({ kind: 'host', source, path: '/in', readOnly })).toEqual(expected);
});

test('confines a bind volume to the grants, and its subpath to the volume', async () => {
  const mount = { kind: 'volume', volume: 'data', path: '/in' } as const;
  expect(await outcomeOf(mount, '/srv/shop/blog')).toEqual(lacks('/srv/blog'));
  expect(await outcomeOf({ ...mount, subpath: 'conf', readOnly: true }, '/srv/shop')).toContain(
    'conf resolves outside volume',
  );
});
