import { expect, test } from 'vitest';
import {
  boundaryFlags,
  exclusiveSizes,
  isScanDue,
  listedMounts,
  mountContaining,
  parseDu,
  parseMountInfo,
  scanCacheMs,
} from './disk-scan.ts';

const mounts = parseMountInfo(String.raw`
20 1 8:1 / / rw shared:1 - ext4 /dev/sda1 rw
21 20 0:5 / /proc rw - proc proc rw
22 20 8:16 / /srv/big\040disk rw - xfs /dev/sdb rw
23 20 8:16 /docker /var/lib/docker rw - xfs /dev/sdb rw
24 20 0:40 / /mnt/nfs rw - nfs4 nas:/export rw
25 20 7:0 / /snap/core ro - squashfs /dev/loop0 ro
26 20 0:41 / /data rw - tmpfs none rw`);

test("lists each local disk once, and other file systems only if they hold Skep's data", () => {
  expect(listedMounts(mounts, ['/data/skep']).map(({ path }) => path)).toEqual([
    '/data',
    '/',
    '/srv/big disk',
  ]);
  expect(['/var/lib/docker/x', '/database'].map((path) => mountContaining(mounts, path)?.device)).toEqual([
    '8:16',
    '8:1',
  ]);
});

test('counts each byte once, even in truncated output', () => {
  const sizes = parseDu(['70\t/home/a\tb', '90\t/home', '100\t/', '5\t/cu'].join('\0'));
  expect(Object.fromEntries(exclusiveSizes(sizes))).toEqual({ '/home/a\tb': 70, '/home': 20, '/': 10 });
});

test.each([
  [9_000, 50, false],
  [10_000, 50, true],
  [10_000, 90.5, false],
  [1_000 + scanCacheMs, 90, true],
])('at %i ms and %d percent, another scan is due: %s', (now, percent, isDue) => {
  const last = { startedAt: 0, finishedAt: 1_000, percents: new Map([['/', 90]]) };
  expect(isScanDue(last, new Map([['/', percent]]), now)).toBe(isDue);
});

test('a scan of an overlay excludes the other mounts by path', () => {
  const mounts = ['/', '/proc'].map((path) => ({ path, device: '', type: '', source: '' }));
  expect(boundaryFlags({ path: '/', type: 'overlay' }, mounts)).toEqual(['--exclude=/proc']);
  expect(boundaryFlags({ path: '/', type: 'ext4' }, mounts)).toEqual(['--one-file-system']);
});
