/** Listing and downloading files on a host, with real restic, find and tar. */

import { setTimeout as sleep } from 'node:timers/promises';
import { beforeEach, expect, test } from 'vitest';
import type { FileSource } from '../../../src/api/volumes/backup-asks.ts';
import { fileListSchema, filesMax } from '../../../src/api/volumes/restore-points.ts';
import { escapeExclusion } from '../../../src/model/backup-exclusions.ts';
import {
  adoptData,
  backUpData,
  beginCell,
  cell,
  serve,
  shell,
  volume,
} from '../../kit/volumes/backup-cell.ts';

beforeEach(beginCell);

const copy = { volumeId: volume.id, setId: volume.data };

async function list(source: FileSource, path: string, changedSince?: number): Promise<string[]> {
  const { rows } = fileListSchema.parse(
    JSON.parse(`${await serve({ action: 'listFiles', source, path, changedSince })}`),
  );
  return rows.map(({ type, name }) => `${type} ${name}`);
}

test.each([
  ['a backup', () => backUpData()],
  ['the backup of an adopted volume', () => adoptData().then(() => backUpData())],
  ['a copy', async () => copy],
])('%s is read without following links', async (_name, open) => {
  shell(`mkdir -p 2026/old ${cell.root}/outside; printf pdf >'2026/ä [1].pdf'; chmod 640 2026/*.pdf; touch 2026/old/x
    echo secret >${cell.root}/outside/key; ln -s ${cell.root}/outside out`);
  const source = await open();
  const download = async (path: string) => `${await serve({ action: 'download', source, path })}`;

  expect(await list(source, '/')).toEqual(['directory 2026', 'file ledger', 'symlink out']);
  expect(await list(source, '/2026')).toEqual(['directory old', 'file ä [1].pdf']);
  expect(await list(source, '/ledger')).toEqual(['file ledger']);
  expect(await download('/2026/ä [1].pdf')).toMatch(/"bytes":3,"mode":416,.*\}pdf$/);
  expect(await download('/')).not.toContain('secret');
  await expect(download('/out/key')).rejects.toMatchObject({ code: 'ResourceNotFound' });
  await expect(download('/out')).rejects.toThrow('not a regular file');
});

test('the changes in an old copy include rewrites that kept the mtime, and renamed directories', async () => {
  shell('mkdir a b; touch -d 2020-01-01 a/same a/rewritten b/moved');
  await sleep(100);
  const since = Date.now();
  shell('echo x >a/rewritten; touch -d 2020-01-01 a/rewritten; touch a/new; mv b c');

  expect(await list(copy, '/', since)).toEqual(['file a/new', 'file a/rewritten', 'directory c']);
});

test('a file listing is truncated at the limit', async () => {
  shell(`seq ${filesMax} | xargs touch`);
  const { rows, isTruncated } = JSON.parse(
    `${await serve({ action: 'listFiles', source: copy, path: '/' })}`,
  );
  expect([rows.length, isTruncated]).toEqual([filesMax, true]);
});

test('only * and ** are wildcards in an exclusion', async () => {
  shell(
    "touch '[id]' i d 'cache[' 'a?' ab 'b\\c' bc 'end\\' 'star*' stars x.log; mkdir sub; touch sub/x.log sub/x.tmp",
  );
  const patterns = ['/[id]', '/cache[', '/a?', '/b\\c', '/end\\', '/star\\*', '/*.log', '/**/*.tmp'].map(
    escapeExclusion,
  );
  const source = await backUpData(patterns);

  const kept = ['ab', 'bc', 'd', 'i', 'ledger', 'stars'].map((name) => `file ${name}`);
  expect(await list(source, '/')).toEqual([...kept, 'directory sub']);
  expect(await list(source, '/sub')).toEqual(['file x.log']);
  expect(patterns.map(escapeExclusion)).toEqual(patterns);
});

test('a check finds a missing pack file that a new backup relies on', async () => {
  shell('head -c 100000 /dev/urandom >large');
  const { repository } = await backUpData();
  await serve({ action: 'checkBackups', repository });

  shell('rm "$(ls -S data/*/* | head -n 1)"', repository.target);
  await backUpData();
  await expect(serve({ action: 'checkBackups', repository })).rejects.toMatchObject({
    code: 'Unavailable',
    field: 'repository',
  });
});
