/** Tests log search end to end, from the server to the cells' files. */
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test, vi } from 'vitest';
import { buildActual, buildCell, buildState, type ClusterRecords } from '../../../test/kit/builders.ts';
import { logLine, logSource } from '../../../test/kit/logs/fake-log-store.ts';
import { searchHere, searchingCell } from '../../../test/kit/logs/searching-cells.ts';
import { socketPair } from '../../../test/kit/socket-pair.ts';
import { virtualClock } from '../../../test/kit/virtual-clock.ts';
import { gapOf } from '../../agent/logs/core/log-entry.ts';
import { noteDeleted } from '../../agent/logs/deleted-logs.ts';
import { type RunSearch, searchInProcess } from '../../agent/logs/search/search-process.ts';
import type { LogSearch } from '../../api/logs/log-search.ts';
import { untilAborted } from '../../base/clock.ts';
import type { Socket } from '../../base/socket.ts';
import type { ClusterEvent } from '../../model/event.ts';
import type { CellId } from '../../model/ids.ts';
import { type SearchContext, searchLogs, storedLines } from './search-logs.ts';

const { signal } = new AbortController();
const lines = (...times: number[]) => times.map((at) => logLine(at, `line ${at}`));
const range = (count: number, from = 1): number[] => Array.from({ length: count }, (_, at) => from + at);
const ranOn = (cellId: string, subject = 'web/0') =>
  [cellId, { type: 'instance.running', subject, cellId, at: 1 } as ClusterEvent] as const;

function cluster(searchOnB: RunSearch = searchHere, records: ClusterRecords = {}, events = [ranOn('b')]) {
  const clock = virtualClock();
  const [a, b] = [searchingCell('a', searchHere, clock), searchingCell('b', searchOnB, clock)];
  a.store.keptMs = b.store.keptMs = Infinity;
  const sockets: Socket[] = [];
  const state = buildState({ ...records, cells: [a.presence, b.presence, ...(records.cells ?? [])] });
  const context = {
    clock,
    replica: { state: Object.defineProperty(state, 'events', { value: new Map(events) }) },
    dispatcher: {
      async openStream(cellId, request) {
        const { left, right } = socketPair({ maxQueued: 2 });
        sockets.push(right);
        void (cellId === 'a' ? a : b).serve(right, request);
        return left;
      },
    } satisfies SearchContext['dispatcher'],
  } as unknown as SearchContext;
  const find = (query: LogSearch = {}) => storedLines(context, query as never, signal);
  const texts = async (query?: LogSearch) => (await find(query)).lines.map(({ text }) => text);
  const times = async (query?: LogSearch) => (await find(query)).lines.map(({ at }) => at);
  return { a: a.store, b: b.store, clock, context, sockets, find, texts, times };
}

test('reports a removed host for the period in which it ran the LRP', async () => {
  const removed = { type: 'cell.forgotten', subject: 'gone', cellId: 'gone', at: 50 } as ClusterEvent;
  const { find } = cluster(searchHere, {}, [ranOn('gone'), ['removal', removed]]);
  expect((await find({ lrp: ['web'] })).missing).toMatchObject([
    { reason: 'removed', cellId: 'gone', to: 50 },
  ]);
  for (const query of [{ lrp: ['db'] }, { since: 51 }, { cell: 'a' as CellId }])
    expect((await find(query)).missing).toEqual([]);
});

describe('search results', () => {
  function filled() {
    const world = cluster();
    world.a.add(logSource({ instanceGuid: 'first', definition: 'epoch/1' }), lines(1, 2, 5));
    world.b.add(logSource({ instanceGuid: 'second', definition: 'epoch/2' }), lines(4, 7));
    world.a.add(logSource({ instanceGuid: 'third', definition: 'epoch/2' }), lines(9));
    world.a.add(logSource({ instanceGuid: 'other', index: 1 }), [...lines(3), logLine(8, 'Oh', 'stderr')]);
    world.b.add(
      logSource({ kind: 'task', guid: 'night', instanceGuid: 'try', application: 'shop' }),
      lines(6),
    );
    return world;
  }

  test.each<[LogSearch, number[]]>([
    [{}, range(9)],
    [{ lrp: ['web/0'] }, [1, 2, 4, 5, 7, 9]],
    [{ lrp: ['web/1'], task: ['night'] }, [3, 6, 8]],
    [{ lrp: ['night', 'we'] }, []],
    [{ application: 'shop' }, [6]],
    [{ cell: 'b' as CellId, kind: 'lrp' }, [4, 7]],
    [{ definition: 2 }, [4, 7, 9]],
    [{ instanceGuid: 'first' }, [1, 2, 5]],
    [{ since: 3, until: 5 }, [3, 4, 5]],
    [{ stream: 'stderr' }, [8]],
    [{ grep: 'line [27]$|Oh' }, [2, 7, 8]],
    [{ grep: 'oh' }, []],
    [{ grep: 'oh', ignoreCase: true }, [8]],
    [{ grep: 'line', invert: true }, [8]],
    [{ grep: '1 o' }, []],
    [{ tail: 4 }, [6, 7, 8, 9]],
    [{ tail: 2, until: 5 }, [4, 5]],
    [{ tail: 2, tailEach: true }, [3, 6, 7, 8, 9]],
    [{ tail: 1, grep: 'line [12]' }, [2]],
  ])('%j', async (query, times) => expect(await filled().times(query)).toEqual(times));

  test('each line names its container and its cell', async () => {
    const { lines: found } = await filled().find({ since: 4, until: 5 });
    expect(found.map(({ log }) => [log.instanceGuid, log.cellId, log.definition])).toEqual([
      ['second', 'b', 2],
      ['first', 'a', 1],
    ]);
  });

  test('a tail spans many blocks', async () => {
    const { a, b, times } = cluster();
    for (let at = 1; at < 4_000; at += 400) {
      a.add(logSource({ instanceGuid: 'odd' }), lines(...range(400, at).filter((n) => n % 2 === 1)));
      b.add(logSource({ instanceGuid: 'even' }), lines(...range(400, at).filter((n) => n % 2 === 0)));
    }
    expect(await times({ tail: 1_001 })).toEqual(range(1_001, 3_000));
  });

  test('a pattern finds a line in any block, and damaged blocks are always reported', async () => {
    const { a, times } = cluster();
    for (const at of range(70)) a.add(logSource(), lines(at));
    for (const at of [1, 15, 16, 17, 70]) expect(await times({ grep: `line ${at}$` })).toEqual([at]);
    const path = join(a.directory, 'instance-1', readdirSync(join(a.directory, 'instance-1'))[0] ?? '');
    writeFileSync(path, readFileSync(path, 'latin1').replace('line 40', 'lime 40'), 'latin1');
    expect(await times({ grep: 'absent' })).toEqual([40]);
  });

  test('a search subprocess handles a 3 MB line and non-text bytes', async () => {
    const { b, find } = cluster(searchInProcess);
    const part = 'ä'.repeat(30_000);
    const long = range(50).map(() => ({ ...logLine(1, part), goesOn: true }));
    const odd = '\u0000\ufffd\u001b]0;title\u0007\u2028';
    b.add(logSource(), [...long, logLine(1, 'end'), logLine(2, odd), logLine(3, 'terminal\r')]);
    const { lines: found, missing } = await find({ grep: '.*.*' });
    expect(missing).toEqual([]);
    expect(found.map(({ text }) => text)).toEqual([...long.map(() => part), 'end', odd, 'terminal']);
    expect(found.filter(({ goesOn }) => goesOn)).toHaveLength(50);
  });

  test.each(['(a+)+$', `${'(a|a)'.repeat(40)}$`])(
    '%s terminates on input crafted to cause backtracking',
    async (grep) => {
      const { a, times } = cluster();
      a.add(logSource(), [logLine(1, `${'a'.repeat(2_000)}b`), logLine(2, 'a'.repeat(40))]);
      expect(await times({ grep })).toEqual([2]);
    },
  );
});

describe('missing logs', () => {
  test('gap and drop markers match every pattern and do not count towards the tail', async () => {
    const { a, find } = cluster();
    const dropped = [3, 4].map((at) => ({ kind: 'dropped', at, text: 'dropped' }) as const);
    a.add(logSource(), [...lines(1, 2), ...dropped, gapOf('rotated', 5, 8), logLine(9, 'other')]);
    expect((await find({ grep: 'line', tail: 1 })).lines).toMatchObject([
      { text: 'line 2' },
      { stream: 'dropped', from: 3, at: 4 },
      { stream: 'gap', from: 5, at: 8 },
    ]);
    expect((await find({ since: 6, until: 7 })).lines).toMatchObject([{ stream: 'gap' }]);
  });

  test('reports a damaged block as a gap, even when filtering', async () => {
    const { a, find } = cluster();
    const folder = join(a.directory, a.add(logSource(), lines(1, 2)));
    const path = join(folder, readdirSync(folder)[0] ?? '');
    writeFileSync(path, Buffer.concat([readFileSync(path).subarray(0, -4), Buffer.alloc(4)]));
    expect((await find({ grep: 'line' })).lines).toMatchObject([{ stream: 'gap', from: 1, at: 2 }]);
  });

  test('mentions the retention limit only if it truncates the result', async () => {
    const { a, find } = cluster(searchHere, {}, []);
    a.delete(a.add(logSource(), lines(10, 20, 30)), 1);
    const limit = [{ reason: 'limit', cellId: 'a', name: 'web/0', to: 20 }];
    expect((await find({ since: 15 })).missing).toMatchObject(limit);
    expect((await find({ tail: 9 })).missing).toMatchObject(limit);
    expect((await find({ since: 20 })).missing).toEqual([]);
    expect((await find({ tail: 2 })).missing).toEqual([]);
  });

  test('reports a log that retention deleted entirely', async () => {
    const { a, find } = cluster();
    const key = a.add(logSource(), lines(10, 20));
    await noteDeleted(a.directory, await a.list());
    a.delete(key);
    expect((await find({ lrp: ['web'] })).missing).toMatchObject([
      { reason: 'limit', name: 'web/0', to: 20 },
    ]);
    expect((await find({ lrp: ['db'] })).missing).toEqual([]);
  });

  test("reports a period older than the cell's retention, even with no log for it", async () => {
    const { b, clock, find } = cluster();
    b.keptMs = 86_400_000;
    const to = clock.now() - b.keptMs;
    const text = 'the host keeps logs for 1 day';
    expect((await find({ since: to - 1 })).missing).toEqual([{ reason: 'limit', cellId: 'b', to, text }]);
    expect((await find({ since: to })).missing).toEqual([]);
  });

  test('reports offline hosts and hosts without log files if the LRP ran there', async () => {
    const lost = { zone: '', lostAt: 50 };
    const roster = { v: 1, cells: { lost, unused: lost } } as const;
    const records = { roster, cells: [buildCell('old'), buildCell('idle')] };
    const { find } = cluster(searchHere, records, [ranOn('lost'), ranOn('old'), ranOn('unused', 'db/0')]);
    expect((await find({ lrp: ['web'], since: 10 })).missing).toMatchObject([
      { reason: 'unsaved', cellId: 'old' },
      { reason: 'away', cellId: 'lost', from: 10, to: 50 },
    ]);
    expect((await find({ lrp: ['web'], since: 60 })).missing).toMatchObject([{ reason: 'unsaved' }]);
  });

  test("keeps a container's line order when the clock is set back, and reports the jump", async () => {
    const { a, clock, find, times } = cluster();
    const now = clock.now();
    a.add(logSource(), lines(now + 3_600_000, now - 2));
    a.add(logSource(), lines(now - 1));
    expect(await times()).toEqual([now + 3_600_000, now - 2, now - 1]);
    expect(await times({ tail: 2 })).toEqual([now - 2, now - 1]);
    expect(await times({ until: now - 2 })).toEqual([now - 2]);
    expect((await find()).missing).toMatchObject([{ reason: 'clock', cellId: 'a' }]);
  });

  test('a cell that cannot store logs reports since when, and where a client should resume', async () => {
    const actual = [buildActual({ state: 'RUNNING', cellId: 'a', instanceGuid: 'instance-1' })];
    const { a, context } = cluster(searchHere, { actual });
    a.late = [{ key: a.add(logSource(), lines(1, 7, 7)), since: 7, reason: 'the disk is full' }];
    const messages: unknown[] = [];
    for await (const message of searchLogs(context, {}, signal)) messages.push(message);
    expect(messages[0]).toMatchObject({ present: [{ isLate: true, last: { at: 7, count: 2 } }] });
    expect(messages.at(-2)).toMatchObject({ missing: { reason: 'late', name: 'web/0', from: 7 } });
  });
});

describe('a failing cell', () => {
  const never: RunSearch = (_job, options) => untilAborted(options.signal);

  test('does not block results from other cells if it never responds', async () => {
    const { a, clock, context, find } = cluster();
    const { dispatcher } = context;
    const open = dispatcher.openStream.bind(dispatcher);
    dispatcher.openStream = async (cellId, ...rest) =>
      cellId === 'b' ? socketPair().left : open(cellId, ...rest);
    a.add(logSource(), lines(1));
    const found = find();
    await clock.advance(10_000);
    expect(await found).toMatchObject({
      lines: [{ at: 1 }],
      missing: [{ reason: 'failed', cellId: 'b', text: 'received no data from the host for 10 s' }],
    });
  });

  test('has its lines reported missing from the point where it disconnects', async () => {
    const world = cluster((job, options) =>
      searchHere(job, {
        ...options,
        async onOutput(chunk) {
          await options.onOutput(chunk.includes('line 4') ? chunk.subarray(0, 20) : chunk);
          if (chunk.includes('line 4')) world.sockets[1]?.close(1006, '');
        },
      }),
    );
    world.a.add(logSource({ instanceGuid: 'other' }), lines(1, 5));
    for (const at of [2, 4]) world.b.add(logSource(), lines(at));
    expect(await world.find()).toMatchObject({
      lines: [{ at: 1 }, { at: 2 }, { at: 5 }],
      missing: [{ reason: 'failed', cellId: 'b', from: 2 }],
    });
  });

  test('times out long searches and rejects a fifth concurrent one', async () => {
    const search = vi.fn(never);
    const { b, clock, find } = cluster(search);
    b.add(logSource(), lines(1));
    const ask = async () => (await find({ cell: 'b' as CellId })).missing[0]?.text;
    const four = range(4).map(ask);
    // Each search first reads a real file, for which the virtual clock would not wait.
    await expect.poll(() => search).toHaveBeenCalledTimes(4);

    const fifth = ask();
    await clock.advance(20_000);
    expect(await fifth).toContain('4 searches');

    await clock.advance(102_000);
    for (const text of await Promise.all(four)) expect(text).toContain('took over 120 s');
  });
});

test('a cell searches no faster than the client reads, and stops when it disconnects', async () => {
  let sent = 0;
  const done = Promise.withResolvers<void>();
  const { b, context } = cluster((job, options) =>
    searchHere(job, {
      ...options,
      onOutput: (chunk) => options.onOutput(chunk).then(() => void sent++),
    }).finally(done.resolve),
  );
  for (const at of range(50)) b.add(logSource(), lines(at));
  for await (const message of searchLogs(context, {}, signal)) if (message.type === 'lines') break;
  await done.promise;
  expect(sent).toBeLessThan(10);
});

test('the response shows when an older cell ignores the request for context lines', async () => {
  const older: RunSearch = (job, options) =>
    searchHere(job, {
      ...options,
      onOutput: (chunk) => options.onOutput(Buffer.from(String(chunk).replace(',"hasContext":true', ''))),
    });
  for (const search of [searchHere, older]) {
    const { b, context } = cluster(search);
    b.add(logSource(), lines(1));
    const said: boolean[] = [];
    for await (const message of searchLogs(context, { grep: 'line', after: 1 }, signal))
      if (message.type === 'begun') said.push(message.hasContext === true);
    expect(said).toEqual([search !== older]);
  }
});
