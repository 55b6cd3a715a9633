import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { recordingLog } from '../../test/kit/recording-log.ts';
import { type VirtualClock, virtualClock } from '../../test/kit/virtual-clock.ts';
import type { ServicesMessage } from '../api/networking/service-list.ts';
import { silentLog } from '../base/log.ts';
import type { ProcessGuid } from '../model/ids.ts';
import { keepServiceList, type ListMemory, type ServiceList } from './list.ts';
import { listFile } from './list-file.ts';

let clock: VirtualClock;
let stop: AbortController;
beforeEach(() => {
  clock = virtualClock();
  stop = new AbortController();
});

function message(revision: number, guids: readonly string[], full = true): ServicesMessage {
  const services = guids.map((guid) => ({
    guid: guid as ProcessGuid,
    application: 'shop',
    address: '198.19.1.1',
    names: [guid],
    instances: [],
  }));
  return { type: 'services', revision, full, last: true, range: '198.19.0.0/16', services, gone: [] };
}

/** A fake list store that records the time and content of each write. */
function notedMemory() {
  const writes: { readonly at: number; readonly text: string }[] = [];
  const startedAt = clock.monotonic();
  const memory: ListMemory = {
    read: () => undefined,
    write: async (text) => void writes.push({ at: clock.monotonic() - startedAt, text }),
  };
  return { memory, writes };
}

const keep = (memory: ListMemory): ServiceList =>
  keepServiceList({ memory, clock, log: silentLog, signal: stop.signal });

test('the list is written once a second while it changes, and once more when the agent stops', async () => {
  const { memory, writes } = notedMemory();
  const list = keep(memory);
  for (let revision = 1; revision <= 30; revision++) {
    list.take('a', message(revision, [`s-${revision}`], revision === 1));
    await clock.advance(100);
  }
  expect(writes.map(({ at }) => at)).toEqual([1_000, 2_000, 3_000]);
  list.take('a', message(31, ['last'], false));
  stop.abort();
  await clock.advance(0);
  await list.done;
  expect(writes.at(-1)?.text).toContain('"last"');
  expect(clock.pendingTimers).toBe(0);
});

test('notifies listeners of a new revision of an unchanged list, without writing it', async () => {
  const { memory, writes } = notedMemory();
  const list = keep(memory);
  const told: (number | undefined)[] = [];
  list.onChange(() => told.push(list.current?.revision));
  list.take('a', message(1, ['db']));
  await clock.advance(2_000);
  list.take('b', message(2, ['db']));
  await clock.advance(2_000);
  expect(told).toEqual([1, 2]);
  expect(writes).toHaveLength(1);
});

let folder: string;
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'skep-list-'));
});
afterEach(() => rmSync(folder, { recursive: true }));

test('a restarted agent uses the saved list without a server', async () => {
  const list = keep(listFile(folder, silentLog));
  list.take('a', message(5, ['db', 'web']));
  stop.abort();
  await clock.advance(0);
  await list.done;
  expect(readdirSync(join(folder, 'network'))).toEqual(['services.json']);

  stop = new AbortController();
  const next = keep(listFile(folder, silentLog));
  expect(next.current).toEqual(list.current);
  expect([...(next.current?.services.keys() ?? [])]).toEqual(['db', 'web']);
  stop.abort();
  await next.done;
});

test('logs a corrupt file and replaces it with the next list', async () => {
  const path = join(folder, 'network', 'services.json');
  await listFile(folder, silentLog).write('{"v":1,');
  const { log, lines } = recordingLog();
  const list = keep(listFile(folder, log));
  expect(list.current).toBeUndefined();
  expect(lines).toMatchObject([{ event: 'services.list_unread', fields: { path } }]);
  list.take('a', message(5, ['db']));
  stop.abort();
  await clock.advance(0);
  await list.done;
  expect(readFileSync(path, 'utf8')).toContain('"db"');
});

test('retries a failed write after one second', async () => {
  const { memory, writes } = notedMemory();
  let isFull = true;
  const list = keep({
    ...memory,
    write: (text) => (isFull ? Promise.reject(new Error('ENOSPC')) : memory.write(text)),
  });
  list.take('a', message(5, ['db']));
  await clock.advance(1_500);
  isFull = false;
  await clock.advance(1_000);
  expect(writes).toHaveLength(1);
  stop.abort();
  await list.done;
});
