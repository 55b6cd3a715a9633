/** Tests a server's local backups: scheduling, retention and failure reporting. */
import { mkdtempSync, readdirSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { type VirtualClock, virtualClock } from '../../test/kit/virtual-clock.ts';
import { silentLog } from '../base/log.ts';
import type { ClusterEvent } from '../model/event.ts';
import { BackupKeeper } from './backup-keeper.ts';
import type { ReadPages } from './bbs.ts';
import { root } from './core/keys.ts';

const hourMs = 60 * 60_000;
const weekMs = 7 * 24 * hourMs;
let folder: string;
let clock: VirtualClock;
let told: ClusterEvent[];
let failure: Error | undefined;
let life: AbortController;
let isReady: boolean;
/** Number of calls to `isReady`. */
let asked: number;
/** Number of log lines. */
let logged: number;

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'skep-keeper-'));
  clock = virtualClock(Date.UTC(2026, 0, 1, 12));
  told = [];
  failure = undefined;
  isReady = true;
  asked = 0;
  logged = 0;
  life = new AbortController();
});
afterEach(() => {
  life.abort();
  rmSync(folder, { recursive: true });
});

const pages: ReadPages = async function* () {
  if (failure !== undefined) throw failure;
  yield { revision: 5, records: [{ key: `${root}cluster`, value: 'skep-x', leased: false }] };
};

function keeper(everyMs = hourMs): BackupKeeper {
  return new BackupKeeper({
    folder: join(folder, 'backups'),
    pages,
    clusterId: 'skep-x',
    server: 'host-a',
    version: '1.0.0',
    policy: { everyMs, newest: 3, days: 1 },
    clock,
    log: { ...silentLog, info: () => void logged++, warn: () => void logged++ },
    isReady: () => {
      asked += 1;
      return isReady;
    },
    note: async (event) => void told.push(event),
  });
}

/** Polls in real time for disk I/O, advancing the virtual clock in between. */
async function until(what: () => boolean | Promise<boolean>): Promise<void> {
  for (let tries = 0; tries < 2_000; tries++) {
    if (await what()) return;
    await new Promise((resolve) => setTimeout(resolve, 2));
    await clock.advance(1_000);
  }
  throw new Error('not in time');
}

test('saves a verified backup every hour, logs an event and prunes old backups', async () => {
  const kept = keeper();
  const running = kept.run(life.signal);
  const saved = (): number => told.filter(({ type }) => type === 'backup.saved').length;
  for (let hour = 1; hour <= 5; hour++) {
    await until(() => saved() >= hour);
    await clock.advance(hourMs);
  }
  await until(async () => (await kept.list()).length === 3);
  const [newest, ...older] = await kept.list();
  expect(newest).toMatchObject({ problem: '', trailer: { records: 1 }, header: { clusterId: 'skep-x' } });
  expect(older.every((backup) => (backup.header?.at ?? 0) < (newest?.header?.at ?? 0))).toBe(true);
  expect(told[0]?.message).toContain('1 records at revision 5');
  life.abort();
  await clock.advance(60_000);
  await running;
});

test('delays a due backup until the store is ready, without reporting a failure', async () => {
  isReady = false;
  const kept = keeper();
  void kept.run(life.signal);
  await clock.advance(10 * 60_000);
  expect(told).toEqual([]);
  isReady = true;
  await until(() => told.length === 1);
  expect(told[0]?.type).toBe('backup.saved');
});

test('does not query the store while no backup is due', async () => {
  void keeper().run(life.signal);
  await until(() => told.length === 1);
  const before = asked;
  await clock.advance(5 * 60_000);
  expect(asked).toBe(before);
});

test('reports a failure once, cleans up and retries', async () => {
  failure = new Error('etcd: no leader');
  const kept = keeper();
  void kept.run(life.signal);
  await until(() => told.length === 1);
  expect(told[0]).toMatchObject({ type: 'backup.failed', subject: 'host-a' });
  expect(told[0]?.message).toContain('etcd: no leader');
  await clock.advance(20 * 60_000);
  expect(told).toHaveLength(1);
  expect(readdirSync(join(folder, 'backups'))).toEqual([]);
  failure = undefined;
  await until(() => told.length === 2);
  expect(told[1]?.type).toBe('backup.saved');
});

/** Makes listing the backups fail, until the returned function is called. */
function breakDirectory(): () => void {
  const [path, aside] = [join(folder, 'backups'), join(folder, 'aside')];
  renameSync(path, aside);
  writeFileSync(path, '');
  return () => {
    rmSync(path);
    renameSync(aside, path);
  };
}

test('reports an unreadable directory only once a backup is due', async () => {
  const kept = keeper(weekMs);
  await kept.save({ signal: life.signal });
  breakDirectory();
  logged = 0;

  void kept.run(life.signal);
  await until(() => logged >= 2);
  expect(told.map(({ type }) => type)).toEqual(['backup.saved']);

  await clock.advance(weekMs);
  await until(() => told.length === 2);
  expect(told[1]).toMatchObject({ type: 'backup.failed', message: expect.stringContaining('ENOTDIR') });
});

test('retries after a failure even if no backup is due, so that the problem clears', async () => {
  await keeper(weekMs).save({ signal: life.signal });
  const repair = breakDirectory();
  // A restarted server does not know when its next backup is due.
  void keeper(weekMs).run(life.signal);
  await until(() => told.length === 2);

  repair();
  await until(() => told.length === 3);
  expect(told.map(({ type }) => type)).toEqual(['backup.saved', 'backup.failed', 'backup.saved']);
});

test('with an interval of 0, only saves backups on demand', async () => {
  const kept = keeper(0);
  await kept.run(life.signal);
  expect(await kept.list()).toEqual([]);
  const saved = await kept.save({ signal: life.signal });
  expect((await kept.list()).map(({ name }) => name)).toEqual([saved.name]);
  await kept.remove(saved.name);
  expect(await kept.list()).toEqual([]);
});

test('saves one backup at a time, and only lists or removes backup files', async () => {
  const kept = keeper(0);
  const first = kept.save({ signal: life.signal });
  await expect(kept.save({ signal: life.signal })).rejects.toMatchObject({ code: 'Busy' });
  const { name } = await first;
  writeFileSync(join(folder, 'backups/notes.txt'), 'x');
  writeFileSync(join(folder, 'backups/2026-01-01T000000Z-r1.skep-backup'), 'no backup');
  const listed = await kept.list();
  expect(listed.map((backup) => backup.name)).toEqual([name, '2026-01-01T000000Z-r1.skep-backup']);
  expect(listed[1]?.problem).toContain('is not a Skep backup');
  for (const foreign of ['notes.txt', '../x', '2026-01-01T000000Z-r9.skep-backup']) {
    await expect(kept.remove(foreign)).rejects.toMatchObject({ code: 'ResourceNotFound' });
  }
});
