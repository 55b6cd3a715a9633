import { randomBytes } from 'node:crypto';
import { mkdirSync, readdirSync, readFileSync, rmSync, statfsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { logSource } from '../../../test/kit/logs/fake-log-store.ts';
import { allOf, LogWorld, numbers, textOf } from '../../../test/kit/logs/log-world.ts';
import { longTest } from '../../../test/kit/long-run.ts';
import { smallDisk } from '../../../test/kit/volumes/small-disk.ts';
import { dayMs } from './core/retention.ts';
import { readDeleted } from './deleted-logs.ts';
import { readBlocks } from './log-files.ts';
import { shownLines } from './shown-lines.ts';

const lines = (from: number, to: number): string[] => numbers(from, to, '\n');
const filesOf = ({ directory }: LogWorld, key: string): string[] =>
  readdirSync(join(directory, key)).filter((name) => name.endsWith('.zst'));
const noise = (kib: number): string[] =>
  Array.from({ length: kib / 4 }, () => `${randomBytes(4_096).toString('base64')}\n`);

test('a read includes lines not yet collected, and resumes from its position after a restart', async () => {
  const world = new LogWorld();
  const web = world.run('a');
  web.write(lines(0, 3));
  await world.observe();
  web.write(lines(3, 5));
  const { entries, next } = await world.read('a', 1);
  expect(entries.map(textOf)).toEqual(numbers(1, 5));
  expect((await world.read('a', next)).entries).toEqual([]);
  await world.restart(() => web.write(lines(5, 7)));
  expect((await world.read('a', next)).entries.map(textOf)).toEqual(numbers(5, 7));
});

test('lines reach the disk without a reader', async () => {
  const world = new LogWorld();
  const web = world.run('a');
  web.write(lines(0, 1));
  await world.observe();
  web.write(lines(1, 2));
  const stored = async () => {
    await world.clock.advance(20_000);
    return (await allOf(readBlocks(world.directory, 'a'))).length;
  };
  await expect.poll(stored).toBe(2);
});

test('merges small blocks when a file is closed, preserving positions', async () => {
  const world = new LogWorld();
  const web = world.run('a');
  for (let at = 0; at < 12; at++) {
    web.write(lines(at, at + 1));
    await world.observe();
  }
  await world.remove(web);
  expect(await allOf(readBlocks(world.directory, 'a'))).toMatchObject([{ first: 0, count: 12 }]);
  expect((await world.read('a', 10)).entries.map(textOf)).toEqual(numbers(10, 12));
});

test('reports a gap for a damaged block in a closed file, and reads the blocks after it', async () => {
  const world = new LogWorld();
  const web = world.run('a');
  for (let at = 0; at < 3; at++) {
    web.write(lines(at, at + 1));
    await world.observe();
  }
  await world.remove(web);
  const path = join(world.directory, 'a', filesOf(world, 'a')[0] ?? '');
  const whole = readFileSync(path);
  for (const at of [20, whole.length / 3 - 8]) {
    writeFileSync(path, Buffer.from(whole).fill(0xff, Math.floor(at), Math.floor(at) + 2));
    expect(await world.texts('a')).toEqual(['[gap damaged]', 'line 1', 'line 2']);
  }
});

test('a noisy container evicts only its own lines', async () => {
  const world = new LogWorld();
  const { blocks, bsize } = statfsSync(world.root);
  world.settings = { logDays: 14, logDiskPercent: (100 * 5 * 2 ** 20) / (blocks * bsize) };
  const [before, other] = [world.run('before'), world.run('other', {}, { guid: 'db' })];
  for (const one of [before, other]) one.write(lines(0, 3));
  await world.remove(before);
  world.run('loud').write([...noise(8_192), 'newest\n']);
  await world.observe();
  expect([await world.texts('before'), await world.texts('other')]).toEqual([numbers(0, 3), numbers(0, 3)]);
  const texts = (await world.read('loud')).entries.map(textOf);
  expect([texts[0], texts.at(-1)]).toEqual(['[gap deleted]', 'newest']);
  expect(filesOf(world, 'loud').length).toBeLessThanOrEqual(3);
  expect((await world.logs.list()).flatMap((one) => (one.deletedBefore ? one.key : []))).toEqual(['loud']);
});

test('records which logs were deleted entirely to stay within the disk budget', async () => {
  const world = new LogWorld();
  const old = world.run('old');
  old.write(lines(0, 2));
  const lastAt = world.now();
  await world.remove(old);
  world.settings = { logDays: 14, logDiskPercent: 1e-9 };
  await world.restart();
  await world.clock.advance(602_000);
  await expect.poll(() => readDeleted(world.directory)).toMatchObject([{ guid: 'web', index: 0, lastAt }]);
});

test('deletes lines after 14 days, and does not collect them again from a running container', async () => {
  const world = new LogWorld();
  const [ended, quiet, young] = [world.run('ended'), world.run('quiet'), world.run('young')];
  for (const one of [ended, quiet]) one.write(lines(0, 2), 'stdout', world.now() - 15 * dayMs);
  young.write(lines(0, 2), 'stdout', world.now() - 13 * dayMs);
  await world.remove(ended);
  await world.remove(young);
  await world.restart();
  await world.clock.advance(602_000);
  await expect
    .poll(() => [readdirSync(world.directory), filesOf(world, 'quiet')])
    .toEqual([['quiet', 'young'], []]);
  await world.restart(() => quiet.write(lines(2, 3)));
  expect((await world.read('quiet')).entries.map(textOf)).toEqual(['[gap deleted]', 'line 2']);
});

test('a one-year clock jump and back deletes no logs and does not break searches by time', async () => {
  const world = new LogWorld();
  const [old, web] = [world.run('old'), world.run('a')];
  old.write(['too old\n'], 'stdout', world.now() - 15 * dayMs);
  await world.remove(old);
  web.write(['before\n']);
  await world.restart();
  world.jumpMs = 365 * dayMs;
  await world.clock.advance(602_000);
  await expect.poll(() => readdirSync(world.directory)).toEqual(['a']);
  web.write(['ahead\n']);
  world.jumpMs = -dayMs;
  web.write(['behind\n']);
  await world.remove(web);
  expect(await world.texts('a')).toEqual(['before', 'ahead', 'behind']);
  for (const at of [world.now(), world.clock.now() + 365 * dayMs])
    expect(await allOf(readBlocks(world.directory, 'a', { since: at, until: at }))).toHaveLength(1);
});

test('reports write failures without blocking container removal or losing lines that the engine still has', async () => {
  const world = new LogWorld();
  const [stays, goes] = [world.run('a'), world.run('b')];
  await world.observe();
  rmSync(world.directory, { recursive: true });
  writeFileSync(world.directory, 'not a directory');
  for (const one of [stays, goes]) one.write(lines(0, 20_000));
  expect((await world.observe()).map(({ reason }) => reason)).toEqual(
    Array(2).fill(expect.stringContaining('cannot write')),
  );
  expect(world.logs.troubles).toEqual([{ code: 'logs.unsaved', path: world.directory, reason: 'ENOTDIR' }]);
  await world.remove(goes);
  rmSync(world.directory);
  await world.clock.advance(12_000);
  expect(await world.texts('a')).toEqual(numbers(0, 20_000));
  const texts = await world.texts('b');
  expect(texts).toEqual([...numbers(0, texts.length - 1), '[gap disk]']);
  expect(world.logs.troubles).toEqual([]);
});

test("buffers a removed container's unwritten lines in memory, and reports them as lost after a restart", async () => {
  const world = new LogWorld();
  const web = world.run('a');
  await world.observe();
  // The file blocks the log's directory. The empty directory mimics what a full disk leaves of another log.
  writeFileSync(join(world.directory, 'a'), '');
  mkdirSync(join(world.directory, 'empty'));
  const from = world.now();
  web.write(lines(0, 2));
  await world.remove(web);
  expect(world.logs.unsaved('a')).toMatchObject({
    first: 0,
    count: 2,
    text: expect.stringContaining('line 1'),
  });
  await world.restart(() => world.clock.advance(5_000));
  const lost = [{ from, to: from + 5_000 }];
  expect([world.logs.lost, await world.logs.list()]).toEqual([lost, []]);
  await world.restart(() => world.clock.advance(5_000));
  expect(world.logs.lost).toEqual(lost);
});

test('does not report lines as lost if a later write succeeds', async () => {
  const world = new LogWorld();
  const web = world.run('a');
  await world.observe();
  writeFileSync(join(world.directory, 'a'), '');
  web.write(lines(0, 2));
  await world.remove(web);
  rmSync(join(world.directory, 'a'));
  expect(await world.texts('a')).toEqual(numbers(0, 2));
  await world.restart();
  expect(world.logs.lost).toEqual([]);
});

test('reports an unreadable log as delayed since its container started', async () => {
  const world = new LogWorld();
  world.secrets = undefined;
  world.run('a').write(lines(0, 1));
  expect(await world.observe()).toMatchObject([{ key: 'a', since: 1 }]);
});

test("fills in a log's application once the cell learns it", async () => {
  const world = new LogWorld();
  world.application = undefined;
  world.run('a');
  await world.observe();
  world.application = 'shop';
  await world.observe();
  expect(await world.logs.list()).toMatchObject([{ application: 'shop' }]);
});

longTest('survives a torn block on a real full disk, and stores the lines once space is freed', async () => {
  const disk = smallDisk(16);
  onTestFinished(() => disk.close());
  const world = new LogWorld(join(disk.path, 'logs'));
  const web = world.run('a');
  web.write(lines(0, 3));
  await world.observe();
  disk.fill();
  const more = noise(400);
  web.write(more);
  await world.observe();
  expect(world.logs.troubles).toMatchObject([{ reason: 'ENOSPC' }]);
  await world.restart();
  disk.free();
  await world.clock.advance(12_000);
  expect((await world.texts('a')).join('\n')).toBe([...lines(0, 3), ...more].join('').trimEnd());
  expect(world.logs.troubles).toEqual([]);
});

test('a writer splits bytes into lines and masks secrets across writes, and a second writer appends to its log', async () => {
  const world = new LogWorld();
  world.secrets = [{ name: 'db', text: 'hünter2' }];
  const source = logSource({ instanceGuid: 'a' });
  const first = world.logs.writer(source);
  for (const byte of Buffer.from('is hünter2\nopen')) first.write('stdout', Uint8Array.of(byte));
  await first.end();
  await world.restart();
  world.logs.writer(source).write('stderr', 'again\n');
  await world.observe();
  await world.restart();
  expect(await world.texts('a')).toEqual(['is [secret db]', 'open', 'again', '[gap restart]']);
});

test("stores a sidecar's log separately", async () => {
  const world = new LogWorld();
  world.run('a', {}, { sidecar: 'proxy' }).write(['hello\n']);
  await world.observe();
  expect(await world.logs.list()).toMatchObject([{ key: 'a.proxy', instanceGuid: 'a', sidecar: 'proxy' }]);
});

test("streams a rate-limited container's log from the store until the container exits", async () => {
  const world = new LogWorld();
  const web = world.run('a', {}, { logLimit: { lines: 2 } });
  web.write(lines(0, 50));
  await world.observe();
  const parts = { runtime: undefined as never, logs: world.logs, clock: world.clock };
  const options = { follow: true, tail: 2, signal: new AbortController().signal };
  const stream = shownLines(parts, web.view, (text) => text, options);
  const first = await stream.next();
  web.write(['last\n'], 'stdout', world.now() + 1_000);
  await world.remove(web);
  const rest = allOf(stream);
  await world.clock.advance(1_000);
  expect([first.value, ...(await rest)]).toMatchObject([
    { text: 'line 1' },
    { stream: 'stderr', text: 'app instance exceeded log rate limit (2 log-lines/sec)' },
    { text: 'last' },
  ]);
});
