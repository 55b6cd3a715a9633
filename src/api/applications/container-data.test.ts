import { expect, test } from 'vitest';
import { findContainerData, type Layer } from './container-data.ts';

const large = 30_000_000;

/** @param image the image's files. Directories end in a slash */
async function find(
  written: Record<string, number>,
  image: string[] = [],
  mounts: string[] = [],
  Config = {},
) {
  const withParents = (path: string) =>
    path.split('/').map((_name, at, all) => all.slice(0, at + 1).join('/'));
  const paths = new Set([...Object.keys(written), ...mounts].flatMap(withParents).filter(Boolean));
  const layer: Layer = {
    changes: async () =>
      [...paths].map((path) => ({ path, isAdded: !image.some((one) => `${one}/`.startsWith(`${path}/`)) })),
    stat: async (path) => ({ kind: path in written ? 'file' : 'directory', size: written[path] ?? 0 }),
    hasOtherFiles: async (directory, known) =>
      image.some((one) => one.startsWith(directory) && !one.endsWith('/') && !known.has(one)),
  };
  const container = { Id: 'a', Config, Mounts: mounts.map((Destination) => ({ Destination })) };
  const { a } = await findContainerData([container], () => layer);
  return a?.directories.map(({ path, isSeparate }) => (isSeparate ? path : `${path} (mixed)`));
}

test('finds the outermost directory that has no files from the image', async () => {
  expect(await find({ '/app/media/2027/a.jpg': large }, ['/app/main.js'])).toEqual(['/app/media']);
  expect(await find({ '/store/a': large, '/store/b/c': large }, ['/store/'])).toEqual(['/store']);
  expect(await find({ '/app/media/a.jpg': large }, [], ['/app/config'])).toEqual(['/app/media']);
});

test('counts small files in many subdirectories together', async () => {
  const photos = Object.fromEntries(
    Array.from({ length: 20 }, (_, at) => [`/app/media/${at}/a.jpg`, 100_000]),
  );
  expect(await find(photos, ['/app/main.js', '/app/media/'])).toEqual(['/app/media']);
  expect(await find(photos, ['/app/media/logo.png'])).toEqual(['/app/media (mixed)']);
});

test("of the image's own files, only a changed database counts", async () => {
  expect(await find({ '/app/main.js': large }, ['/app/main.js'])).toEqual([]);
  expect(await find({ '/store/seed.db': 8 }, ['/store/seed.db'])).toEqual(['/store']);
});

test('marks a directory that a volume cannot replace', async () => {
  expect(await find({ '/app/notes.db': 8 }, ['/app/main.js'])).toEqual(['/app (mixed)']);
  expect(await find({ '/app/notes.db': 8 }, [], ['/app/media'])).toEqual(['/app (mixed)']);
  expect(await find({ '/notes.db': 8 })).toEqual(['/ (mixed)']);
});

test('ignores small files, caches, logs and installed packages', async () => {
  const paths = ['/tmp/a.db', '/root/.cache/a', '/app/a.log', '/usr/lib/a.so', '/app/node_modules/a/data/b'];
  expect(
    await find({ ...Object.fromEntries(paths.map((path) => [path, large])), '/app/a.conf': 900 }),
  ).toEqual([]);
  expect(await find({ '/usr/share/search/data/index': 8 }, ['/usr/share/search/main'])).toEqual([
    '/usr/share/search/data',
  ]);
});

test.each([
  [{ Image: 'valkey/valkey:9', WorkingDir: '/data' }, [], ['/data']],
  [{ Cmd: ['redis-server', '--dir', '/dumps'], WorkingDir: '/data' }, [], ['/dumps']],
  [{ Image: 'redis:8', WorkingDir: '/data' }, ['/data'], []],
  [{ Image: 'redis-exporter', WorkingDir: '/data' }, [], []],
])('expects a dump from %j with the mounts %j', async (config, mounts, expected) => {
  expect(await find({}, [], mounts, config)).toEqual(expected);
});
