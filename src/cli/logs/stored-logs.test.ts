/** `skep logs` with cells that have stored lines. */
import { describe, expect, test } from 'vitest';
import { buildActual, buildDesired, buildTask } from '../../../test/kit/builders.ts';
import { logLine, logSource } from '../../../test/kit/logs/fake-log-store.ts';
import { logFixture } from '../../../test/kit/logs/log-fixture.ts';
import { eventually } from '../../../test/kit/wait.ts';
import { gapOf, runOf } from '../../agent/logs/core/log-entry.ts';

const { scene, engine, seed } = logFixture();
const { skep, start } = scene;
const base = Date.UTC(2020, 0, 2, 3);
const range = (from: number, to: number): number[] =>
  Array.from({ length: to - from + 1 }, (_, at) => from + at);
const lines = (...seconds: number[]) =>
  seconds.map((second) => logLine(base + second * 1_000, `line ${second}`));
const time = (second: number): string => new Date(base + second * 1_000).toISOString();
const running = (cellId: string, instanceGuid: string, index = 0) =>
  buildActual({ state: 'RUNNING', cellId, instanceGuid, index, definition: 2 });
const numbersIn = (out: string): number[] =>
  [...out.matchAll(/line (\d+)/g)].map(([, number]) => Number(number));
const numbers = async (...args: string[]): Promise<number[]> => {
  const { code, out, err } = await skep(['logs', ...args]);
  expect(code, err).toBe(0);
  return numbersIn(out);
};

/** An update moved web/0 from a to b, and web/1 was removed by scaling down. */
async function updated() {
  const stores = await seed({ desired: [buildDesired({ instances: 1 })], actual: [running('b', 'new')] });
  stores.a.add(logSource({ instanceGuid: 'old' }), lines(1, 2, 4));
  stores.b.add(logSource({ instanceGuid: 'new', definition: '2' }), lines(3, 5));
  stores.a.add(logSource({ instanceGuid: 'spare', index: 1 }), lines(0));
  return stores;
}

test('searches logs across an update and two cells', async () => {
  await updated();
  expect(await skep(['logs', 'web/0', '--history', '-n', '3'])).toEqual({
    code: 0,
    out: 'web/0 b version 2 | line 3\nweb/0 a version 1 | line 4\nweb/0 b version 2 | line 5\n',
    err: '',
  });
  expect(await numbers('web', '--history')).toEqual([0, 1, 2, 3, 4, 5]);
  expect(await numbers('web/1')).toEqual([0]);
  expect(await numbers('web', '--until', time(2))).toEqual([0, 1, 2]);
  expect(await numbers('we', '--since', time(2), '--until', time(4))).toEqual([2, 3, 4]);
  expect(await numbers('web/0', '--history', '--tail', '1', '--grep', '[12]')).toEqual([2]);
  expect(await numbers('web', '--definition', '2')).toEqual([3, 5]);
  expect(await numbers('--host', 'a')).toEqual([0, 1, 2, 4]);
  const { out } = await skep(['logs', 'web/0', '--history', '-n', '1', '-o', 'jsonl']);
  const fields = { name: 'web/0', cell: 'b', id: 'new', definition: 2, stream: 'stdout', text: 'line 5' };
  expect(JSON.parse(out)).toEqual({ at: time(5), ...fields });
});

test('prints all lines between --since and --until, and reports when a search is truncated', async () => {
  const { b } = await updated();
  b.add(logSource({ instanceGuid: 'new', definition: '2' }), lines(...range(6, 150)));
  expect(await numbers('web/0', '--since', time(1), '--until', 'now')).toEqual(range(1, 150));
  const { out, err } = await skep(['logs', 'web/0', '--history', '--grep', 'line']);
  expect([numbersIn(out), err]).toEqual([range(51, 150), expect.stringContaining('-n all')]);
});

describe('compatibility with scripts that predate stored logs', () => {
  test("omits earlier containers, so a script can wait for a new container's output", async () => {
    await updated();
    engine.set('new', lines(3, 5));
    for (const flags of [[], ['-n', 'all'], ['--grep', 'line']])
      expect(await numbers('web', ...flags)).toEqual([3, 5]);
    const run = start(['logs', '-f', 'web']);
    await eventually(() => expect(run.out.text).toContain('line 5'));
    run.signal('SIGINT');
    await run.code;
    expect(numbersIn(run.out.text)).toEqual([3, 5]);
  });

  test('greps only the last lines and prints a hint unless the script passed -n', async () => {
    await updated();
    engine.set('new', lines(3, 5));
    const args = ['logs', 'web', '-n', '1', '--grep', '3'];
    expect(await skep(args)).toEqual({ code: 0, out: '', err: '' });
    expect((await skep(args, { terminal: true })).err).toContain('--history');
    expect((await skep(['logs', 'web', '--grep', '3'])).err).toMatch(
      /only searched the last 100 lines.*--history/,
    );
  });

  test('greps only the last lines of a task', async () => {
    const task = buildTask({ guid: 'night', state: 'COMPLETED', cellId: 'a', attempt: 'try' as never });
    const { a } = await seed({ tasks: [task] });
    a.add(logSource({ kind: 'task', guid: 'night', instanceGuid: 'try' }), lines(1, 12, 3));
    const { out } = await skep(['task', 'logs', 'night', '-n', '2', '--grep', '1']);
    expect(numbersIn(out)).toEqual([12]);
  });

  test('limits --since alone to 100 lines', async () => {
    const { b } = await updated();
    b.add(logSource({ instanceGuid: 'new', definition: '2' }), lines(...range(6, 150)));
    const { out, err } = await skep(['logs', 'web/0', '--since', time(1)]);
    expect([numbersIn(out), err]).toEqual([range(51, 150), expect.stringContaining('-n all')]);
  });
});

test('finds a removed workload by its full name before trying prefixes', async () => {
  const { a } = await seed({ desired: [buildDesired({ guid: 'web-admin', instances: 0 })] });
  a.add(logSource({ application: 'shop' }), lines(1));
  a.add(logSource({ kind: 'task', guid: 'night', instanceGuid: 'try' }), lines(2));
  expect(await numbers('web')).toEqual([1]);
  expect(await numbers('--app', 'shop')).toEqual([1]);
  expect(await numbers('night')).toEqual([2]);
  expect((await skep(['task', 'logs', 'night'])).out).toBe('night a | line 2\n');
  for (const args of [['nothing'], ['--app', 'blog'], ['web/7'], ['--host', 'c'], ['no such']])
    expect((await skep(['logs', ...args])).code).toBe(3);
});

test("--app also accepts an LRP's full name", async () => {
  await updated();
  engine.set('new', lines(3));
  expect(await numbers('--app', buildDesired().domain, 'web')).toEqual([3]);
  expect((await skep(['logs', '--app', 'blog', 'web'])).code).toBe(3);
});

test("reads a task's log after its container is gone, excluding earlier tasks of the same name", async () => {
  const task = buildTask({ guid: 'night', state: 'COMPLETED', cellId: 'a', attempt: 'second' as never });
  const { a } = await seed({ tasks: [task] });
  a.add(logSource({ kind: 'task', guid: 'night', instanceGuid: 'first' }), lines(1));
  a.add(logSource({ kind: 'task', guid: 'night', instanceGuid: 'second' }), lines(2));
  expect(await skep(['task', 'logs', 'night'])).toEqual({ code: 0, out: 'night a | line 2\n', err: '' });
});

test('-i ignores case, and filters that would silently match nothing print a hint', async () => {
  await updated();
  engine.set('new', lines(3, 5));
  expect(await numbers('web', '-i', '--grep', 'LINE [25]')).toEqual([5]);
  expect(await numbers('web', '-i', '--grep', 'LINE [25]', '--history')).toEqual([2, 5]);
  for (const grep of ['[[:digit:]]', '\\<line\\>'])
    expect((await skep(['logs', 'web', '--grep', grep])).err).toContain('JavaScript');
  expect((await skep(['logs', 'web', '--definition', '9'])).err).toContain('skep history');
  expect(JSON.parse((await skep(['logs', 'web', '-n', '1', '-o', 'json'])).out)).toMatchObject({ id: 'new' });
});

test('escapes terminal control sequences in log lines and gap markers', async () => {
  const { a } = await seed();
  const evil = '\u001b]0;owned\u0007\u009b2J';
  a.add(logSource(), [logLine(base, evil), { kind: 'dropped', at: base, text: evil }]);
  for (const flags of [[], ['-o', 'jsonl']]) {
    const { out, err } = await skep(['logs', 'web', ...flags], { terminal: true });
    for (const text of [out, err])
      expect([text.includes('owned'), text.includes('\u001b]'), text.includes('\u009b')]).toEqual([
        true,
        false,
        false,
      ]);
  }
});

describe('missing logs', () => {
  test('reports a gap with its time range and sets isAfterGap on the next line', async () => {
    const { a } = await seed();
    a.add(logSource(), [gapOf('rotated', base, base + 9_000), ...lines(9)]);
    const { code, out, err } = await skep(['logs', 'web', '-o', 'jsonl']);
    expect([code, JSON.parse(out)]).toMatchObject([0, { text: 'line 9', isAfterGap: true }]);
    expect(err).toMatch(
      /^-- web\/0 from 2020-01-0\S+:00 to 2020-01-0\S+:09: lines may be missing here: the container engine/,
    );
  });

  test('exits 9 if a host is down, except with --since alone', async () => {
    const roster = { v: 1, cells: { lost: { zone: '', lostAt: base } } } as const;
    const { a } = await seed({
      roster,
      desired: [buildDesired()],
      actual: [{ ...running('lost', 'cut'), presence: 'SUSPECT' }],
    });
    a.add(logSource(), lines(1));
    const { code, out, err } = await skep(['logs', 'web', '--history', '--since', time(0)]);
    expect([code, numbersIn(out)]).toEqual([9, [1]]);
    expect(err).toMatch(/logs on lost since 2020\S+ may be missing: the host that stores the logs is down/);
    expect(await skep(['logs', 'web', '--since', time(0)])).toEqual({ code: 0, out, err });
  });

  test("serves an exited container's unwritten lines from memory when the disk is full, and reports lost lines", async () => {
    const { a } = await updated();
    const run = runOf(logLine(base + 4_500, 'line 45'));
    a.add(logSource({ instanceGuid: 'old' }), [logLine(base + 4_500, 'line 45')]);
    a.end('old');
    a.late = [{ key: 'old', since: base + 4_000, reason: 'the disk is full' }];
    // The first of these lines has since been written to disk.
    a.waiting.set('old', {
      ...run,
      first: 3,
      count: 2,
      text: run.text + run.text.replace('line 45', 'line 46'),
    });
    const { out, err } = await skep(['logs', 'web/0', '--history', '--grep', 'line']);
    expect([numbersIn(out), err]).toEqual([[1, 2, 3, 4, 45, 46, 5], '']);
    a.lost = [{ from: base, to: base + 1_000 }];
    expect((await skep(['logs', 'web', '--since', time(1)])).err).toMatch(
      /on a from .* could not write the lines/,
    );
    expect((await skep(['logs', 'web', '--since', time(2)])).err).toBe('');
  });

  test('reports a down host instead of "not found" for workloads that ran only there', async () => {
    const roster = { v: 1, cells: { lost: { zone: '', lostAt: base } } } as const;
    const task = buildTask({ guid: 'night', state: 'RUNNING', cellId: 'lost', attempt: 'try' as never });
    const actual = [{ ...running('lost', 'cut'), presence: 'SUSPECT' } as const];
    await seed({ roster, tasks: [task], desired: [buildDesired()], actual });
    const away = expect.stringMatching(
      /^-- [^\n]* on lost [^\n]*the host (that stores the logs )?is down[^\n]*\n$/,
    );
    expect(await skep(['logs', 'night'])).toEqual({ code: 9, out: '', err: away });
    expect(await skep(['logs', 'web'])).toEqual({ code: 0, out: '', err: away });
  });

  test('a search exits 9 when the only instance is on a lost host', async () => {
    const roster = { v: 1, cells: { lost: { zone: '', lostAt: base } } } as const;
    await seed({ roster, desired: [buildDesired()], actual: [running('lost', 'cut')] });
    expect((await skep(['logs', 'web', '--history'])).code).toBe(9);
  });

  test('warns about a damaged log that could belong to any LRP', async () => {
    const { b } = await updated();
    b.add(logSource({ kind: 'task', guid: 'xyz', instanceGuid: 'xyz' }), lines(1, 2));
    expect((await skep(['logs', 'web', '--history'])).err).toMatch(/on b from .* damaged.*--host b/);
    expect((await skep(['logs', 'web', '--since', time(3)])).err).toBe('');
  });

  test('reads lines from the engine when a full disk kept them out of the store', async () => {
    const { b } = await updated();
    b.late = [{ key: 'new', since: base + 5_000, reason: 'the disk is full' }];
    engine.set('new', lines(3, 5, 6));
    expect(await numbers('web/0', '--history')).toEqual([1, 2, 3, 4, 5, 6]);
  });
});

describe('-f continues from the stored lines without gaps or duplicates', () => {
  const atOnce = (at: number, ...all: number[]) => all.map((number) => logLine(base + at, `line ${number}`));
  test.each([
    ['a few new lines', lines(...range(6, 9)), lines(10, 11)],
    ['more new lines than the overlap', lines(6), lines(...range(7, 400))],
    ['lines with the same timestamp', atOnce(6_000, ...range(6, 300)), atOnce(6_000, ...range(301, 320))],
    ['a clock that was set back', [...atOnce(900_000, 6), ...atOnce(7_000, 7)], atOnce(7_500, 8, 9)],
  ])('%s', async (_name, stored, fresh) => {
    const { b } = await updated();
    b.add(logSource({ instanceGuid: 'new', definition: '2' }), stored);
    engine.set('new', [...lines(3, 5), ...stored, ...fresh]);
    const run = start(['logs', '-f', 'web/0', '--history', '-n', 'all']);
    const all = range(1, 5 + stored.length + fresh.length);
    await eventually(() => expect(run.out.text).toContain(`line ${all.length}\n`));
    run.signal('SIGINT');
    await run.code;
    expect([numbersIn(run.out.text), run.err.text]).toEqual([all, '']);
  });

  test('reports a gap if the engine has deleted the lines in between', async () => {
    await updated();
    engine.set('new', lines(50));
    const run = start(['logs', '-f', 'web/0', '--history']);
    await eventually(() => expect(run.out.text).toContain('line 50'));
    run.signal('SIGINT');
    await run.code;
    expect(run.err.text).toContain('web/0: some lines were skipped');
  });
});

describe.each([
  ['the current container', []],
  ['a search', ['--history']],
])('--grep in %s', (_, more) => {
  async function grep(texts: readonly string[]) {
    const { b } = await seed({ desired: [buildDesired({ instances: 1 })], actual: [running('b', 'new')] });
    const all = texts.map((text, at) => logLine(base + at * 1_000, text));
    engine.set('new', all);
    for (let at = 0; at < all.length; at += 2)
      b.add(logSource({ instanceGuid: 'new' }), all.slice(at, at + 2));
    return async (...args: string[]) =>
      (await skep(['logs', 'web', '--no-prefix', ...more, '--grep', ...args])).out
        .trim()
        .replaceAll('\n', ',');
  }

  test('matches the text as displayed, ignoring control sequences', async () => {
    const found = await grep(['\u001b[31mERROR\u001b[0m payment', '\u001b[?1h\u001b=info', '10%\r50%']);
    expect(await found('ERROR payment')).toBe('ERROR payment');
    expect(await found('^info|10% 50%')).toBe('info,10% 50%');
    expect(await found('31m')).toBe('');
  });

  test("supports grep's -A, -B, -C and -v", async () => {
    const found = await grep('a b c X1 d e f g X2 h X3 i j'.split(' '));
    expect(await found('X', '-A', '1')).toBe('X1,d,--,X2,h,X3,i');
    expect(await found('X', '-B', '3')).toBe('a,b,c,X1,--,e,f,g,X2,h,X3');
    expect(await found('X', '-C', '2', '-A', '0')).toBe('b,c,X1,--,f,g,X2,h,X3');
    expect(await found('[a-j]', '-v')).toBe('X1,X2,X3');
  });
});

test('a search applies -n to matches and takes context lines from the same container', async () => {
  await updated();
  expect(await numbers('web/0', '--history', '--grep', '[12]', '-n', '1', '-C', '1')).toEqual([1, 2, 4]);
  expect(await numbers('web/0', '--history', '--grep', '[25]', '-n', '1', '-B', '1')).toEqual([3, 5]);
  expect((await skep(['logs', 'web', '-A', '1'])).err).toContain('require --grep');
});

test('reports when the default limit truncates a log', async () => {
  await updated();
  engine.set('new', lines(...range(1, 151)));
  expect((await skep(['logs', 'web'])).err).toContain('-n all');
  expect((await skep(['logs', 'web', '-n', '100'])).err).toBe('');

  engine.set('new', lines(...range(1, 99)));
  expect((await skep(['logs', 'web'])).err).toBe('');
});
