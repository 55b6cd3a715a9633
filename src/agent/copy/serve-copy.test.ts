/** Tests the cell's side of a copy, with an in-memory socket and a fake engine. */
import { randomBytes } from 'node:crypto';
import { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test, vi } from 'vitest';
import { socketPair } from '../../../test/kit/socket-pair.ts';
import { virtualClock } from '../../../test/kit/virtual-clock.ts';
import type { CopyRequest } from '../../api/cells/copy-forward.ts';
import { SkepError } from '../../base/core/errors.ts';
import { readStream, sendControl, sendInput } from '../../client/stream.ts';
import type { ContainerFiles, PathStat } from './ports.ts';
import { serveCopy } from './serve-copy.ts';

const spoolDirectory = mkdtempSync(join(tmpdir(), 'skep-spool-'));
afterAll(() => rmSync(spoolDirectory, { recursive: true }));

const pieces = Array.from({ length: 12 }, () => randomBytes(300_000));
const whole = Buffer.concat(pieces);
const directory: PathStat = { kind: 'directory', size: 0, modifiedAt: '' };

function copy(
  request: Partial<CopyRequest>,
  { freeBytes = 2 ** 40, growsBy = 0, inMemory = '/run', refusal = undefined as Error | undefined } = {},
) {
  const engine = { written: [] as Buffer[], hasRead: false };
  const stats: Record<string, PathStat> = {
    '/var': directory,
    '/var/run': { ...directory, kind: 'file', linkTarget: '/run' },
    '/run': directory,
    '/run/data': directory,
    '/site.conf': { kind: 'file', size: 1, modifiedAt: '' },
    '/var/log': { kind: 'file', size: whole.length, modifiedAt: '' },
  };
  const files: ContainerFiles = {
    stat: async (path) => stats[path],
    mounts: async () => ({ tmpfs: [inMemory, '/var/cache/'], others: ['/run/data', '/site.conf'] }),
    async *read() {
      for (const piece of pieces) yield Buffer.from(piece);
      stats['/var/log'] = { kind: 'file', size: whole.length + growsBy, modifiedAt: '' };
      engine.hasRead = true;
    },
    async write(_directory, tar) {
      const parts = [];
      for await (const chunk of tar) parts.push(Buffer.from(chunk));
      if (engine.written.push(Buffer.concat(parts)) > 1 && refusal) throw refusal;
    },
  };
  const pair = socketPair({ maxQueued: 2 });
  const { signal } = new AbortController();
  const [free, clock] = [vi.fn(async () => freeBytes), virtualClock()];
  const parts = { files, socket: pair.right, clock, spoolDirectory, free, signal, agentSignal: signal };
  const served = serveCopy(parts, {
    kind: 'copyIn',
    instanceGuid: 'i',
    path: '/var',
    followLink: false,
    ...request,
  } as CopyRequest).finally(() => pair.right.close());
  served.catch(() => undefined);
  async function received() {
    const [data, controls] = [[] as Uint8Array[], [] as object[]];
    for await (const one of readStream(pair.left))
      if (one.kind === 'data') data.push(one.payload);
      else controls.push(one.control);
    return { isWhole: Buffer.concat(data).equals(whole), controls };
  }
  return { engine, pair, served, received, clock, free };
}

test('does not spool to disk for a fast client', async () => {
  const { received, clock, free } = copy({ kind: 'copyOut' });
  expect(await received()).toMatchObject({ isWhole: true });
  await clock.advance(5_000);
  expect(free).not.toHaveBeenCalled();
});

test('a slow client gets all data from a cell with a full disk', async () => {
  const { pair, received, clock, free } = copy({ kind: 'copyOut' }, { freeBytes: 0 });
  await expect.poll(() => pair.right.pendingBytes).toBeGreaterThan(1_000);
  await clock.advance(1_000);
  await expect.poll(() => free).toHaveBeenCalled();
  expect(await received()).toMatchObject({ isWhole: true });
});

test('finishes reading from the container before a slow client has caught up', async () => {
  const { engine, pair, received, clock } = copy({ kind: 'copyOut' });
  await expect.poll(() => pair.right.pendingBytes).toBeGreaterThan(1_000);
  await clock.advance(1_000);
  await expect.poll(() => engine.hasRead).toBe(true);
  expect(readdirSync(spoolDirectory)).toEqual([]);
  expect(await received()).toEqual({
    isWhole: true,
    controls: [
      { kind: 'opened', found: { path: '/var', kind: 'directory', size: 0, tmpfs: ['/var/cache'] } },
    ],
  });
});

test('copies files out of a cell with a full disk', async () => {
  expect(await copy({ kind: 'copyOut' }, { freeBytes: 0 }).received()).toMatchObject({ isWhole: true });
});

test('the client learns that a file grew while the engine read it', async () => {
  const { controls } = await copy({ kind: 'copyOut', path: 'var/log' }, { growsBy: 1 }).received();
  expect(controls[1]).toEqual({
    kind: 'notice',
    code: 'changed',
    message: '/var/log changed while it was being copied',
  });
});

test('writes nothing to the container if the connection breaks', async () => {
  const { engine, pair, served } = copy({});
  for (const piece of pieces) await sendInput(pair.left, piece);
  pair.cut();
  await expect(served).rejects.toThrow('the connection to the client was lost');
  // The empty archive checks that the directory is writable.
  expect(engine.written).toEqual([Buffer.alloc(1_024)]);
});

test.each([
  [2 ** 40, ['opened']],
  [0, ['opened', 'notice']],
])('with %i free bytes a container gets the whole copy', async (freeBytes, kinds) => {
  const { engine, pair, received } = copy({}, { freeBytes });
  for (const piece of pieces) await sendInput(pair.left, piece);
  await sendControl(pair.left, { kind: 'endInput' });
  expect((await received()).controls).toMatchObject(kinds.map((kind) => ({ kind })));
  expect(engine.written[1]?.equals(whole)).toBe(true);
});

test.each(['/run/a', '/var/run', '/var/run/a', '/var/cache/a', '/dev/shm/a'])(
  'rejects a copy to %s, which is on an in-memory file system',
  async (path) => {
    await expect(copy({ path }).served).rejects.toThrow('is an in-memory file system');
  },
);

test('copies from a volume mounted inside a tmpfs', async () => {
  expect(await copy({ kind: 'copyOut', path: '/var/run/data' }).received()).toMatchObject({ isWhole: true });
});

test('when the root is in memory, only volumes can be copied', async () => {
  const out = (path: string) => copy({ kind: 'copyOut', path }, { inMemory: '/' });
  await expect(out('/var/log').served).rejects.toThrow('/ is an in-memory file system');
  expect(await out('/run/data').received()).toMatchObject({ isWhole: true });
});

test('a mounted file can be read but not replaced', async () => {
  await expect(copy({ path: '/site.conf' }).served).rejects.toThrow('/site.conf is a mounted file');
  expect(await copy({ kind: 'copyOut', path: '/site.conf' }).received()).toMatchObject({ isWhole: true });
});

test('reports a missing path', async () => {
  await expect(copy({ kind: 'copyOut', path: '/a' }).served).rejects.toThrow('/a not found in the container');
  await expect(copy({ path: '/a/b' }).served).rejects.toThrow('directory /a not found in the container');
});

test.each([
  ['ResourceNotFound', 'the container or the directory /var was removed during the copy', 'copy it again'],
  ['InsufficientResources', 'refused', '/var may contain a partial copy'],
] as const)('explains an engine write that fails with %s', async (code, message, hint) => {
  const { pair, served } = copy({}, { refusal: new SkepError(code, 'refused') });
  await sendInput(pair.left, Buffer.alloc(1_024));
  await sendControl(pair.left, { kind: 'endInput' });
  await expect(served).rejects.toMatchObject({ code, message, hint });
});
