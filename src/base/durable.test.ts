import { execFileSync } from 'node:child_process';
import fs, {
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  realpathSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { breakSync } from '../../test/kit/install/broken-sync.ts';
import { syncTree, writeDurably, writeDurablySync, writeManyDurably } from './durable.ts';

/** The syncs and renames that reached the kernel, in their order. */
const calls: string[] = [];
function recordCalls(): void {
  const { fsyncSync, renameSync } = fs;
  const { open, rename } = fs.promises;
  vi.spyOn(fs, 'fsyncSync').mockImplementation((file) => {
    fsyncSync(file);
    calls.push(`sync ${fs.readlinkSync(`/proc/self/fd/${file}`)}`);
  });
  vi.spyOn(fs, 'renameSync').mockImplementation((from, to) => {
    renameSync(from, to);
    calls.push(`rename ${String(to)}`);
  });
  vi.spyOn(fs.promises, 'open').mockImplementation(async (name, ...rest) => {
    const file = await open(name, ...rest);
    const sync = file.sync.bind(file);
    return Object.assign(file, { sync: () => sync().then(() => void calls.push(`sync ${String(name)}`)) });
  });
  vi.spyOn(fs.promises, 'rename').mockImplementation((from, to) =>
    rename(from, to).then(() => void calls.push(`rename ${String(to)}`)),
  );
  syncBuiltinESMExports();
}

let folder: string;
let path: string;
beforeEach(() => {
  folder = realpathSync(mkdtempSync(join(tmpdir(), 'skep-durable-')));
  path = join(folder, 'file');
  calls.length = 0;
  recordCalls();
});
afterEach(() => {
  vi.restoreAllMocks();
  syncBuiltinESMExports();
  rmSync(folder, { recursive: true, force: true });
});

describe.each([
  ['writeDurably', writeDurably],
  [
    'writeDurablySync',
    (...given: Parameters<typeof writeDurablySync>) =>
      Promise.resolve().then(() => writeDurablySync(...given)),
  ],
])('%s', (_name, write) => {
  it('syncs the file before the rename, and the directory before returning', async () => {
    await write(path, 'text');
    expect(calls).toEqual([`sync ${path}.new`, `rename ${path}`, `sync ${folder}`]);
    expect(readFileSync(path, 'utf8')).toBe('text');
    expect(statSync(path).mode & 0o777).toBe(0o600);
  });

  it('overwrites a leftover temporary file and applies the requested mode', async () => {
    writeFileSync(`${path}.new`, 'a longer text', { mode: 0o600 });
    await write(path, 'text', { mode: 0o666 });
    expect([readFileSync(path, 'utf8'), statSync(path).mode & 0o777]).toEqual(['text', 0o666]);
    expect(readdirSync(folder)).toEqual(['file']);
  });

  it('with isNew, syncs the file and never overwrites an existing one', async () => {
    await write(path, 'first', { isNew: true });
    expect(calls).toEqual([`sync ${path}`, `sync ${folder}`]);
    await expect(write(path, 'second', { isNew: true })).rejects.toThrow('EEXIST');
    expect(readFileSync(path, 'utf8')).toBe('first');
  });

  it('leaves no temporary file on failure', async () => {
    mkdirSync(path);
    await expect(write(path, 'text')).rejects.toThrow('EISDIR');
    expect(readdirSync(folder)).toEqual(['file']);
  });
});

it('serializes writes to one file, and keeps the old content if a check fails', async () => {
  const check = () => Promise.reject(new Error('refused'));
  const writes = [
    writeDurably(path, 'x'.repeat(1e6)),
    writeDurably(path, 'last'),
    writeDurably(path, 'bad', { check }),
  ];
  expect((await Promise.allSettled(writes)).map(({ status }) => status)).toEqual([
    'fulfilled',
    'fulfilled',
    'rejected',
  ]);
  expect([readFileSync(path, 'utf8'), readdirSync(folder)]).toEqual(['last', ['file']]);
});

it('syncs each of many files and then their directory, and replaces only the chosen ones', async () => {
  await writeManyDurably(
    folder,
    new Map([
      ['a', '1'],
      ['b', '2'],
    ]),
    async () => ['b'],
  );
  expect(calls.filter((call) => call.startsWith('sync'))).toEqual(
    [`${folder}/a.new`, `${folder}/b.new`, folder].map((one) => `sync ${one}`),
  );
  expect([readdirSync(folder), readFileSync(join(folder, 'b'), 'utf8')]).toEqual([['b'], '2']);
});

describe('syncTree', () => {
  const { signal } = new AbortController();

  it('syncs each file in a small tree, skipping symlinks and pipes', async () => {
    mkdirSync(join(path, 'below'), { recursive: true });
    writeFileSync(join(path, 'below/a'), 'a');
    symlinkSync(folder, join(path, 'link'));
    execFileSync('mkfifo', [join(path, 'pipe')]);
    await syncTree(path, signal);
    expect(calls).toEqual([path, `${path}/below`, `${path}/below/a`, folder].map((one) => `sync ${one}`));
  });

  it('syncs the whole file system for a large tree, and reports failures', async () => {
    mkdirSync(path);
    for (let one = 0; one < 100; one++) writeFileSync(join(path, String(one)), '');
    breakSync();
    await expect(syncTree(path, signal)).rejects.toThrow(`-f ${path}: Input/output error`);
  });
});
