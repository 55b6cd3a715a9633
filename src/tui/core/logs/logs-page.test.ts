import fc from 'fast-check';
import { RE2JS } from 're2js';
import { describe, expect, test } from 'vitest';
import { linearExpression } from '../../../base/linear-expression.ts';
import type { ActionId } from '../actions/actions.ts';
import type { LogLine } from '../log-buffer.ts';
import { appendLines, emptyLogBuffer, firstLine, lineAt, linesOf } from '../log-buffer.ts';
import type { DrawContext, Effect, Page, PageContext } from '../page.ts';
import { attrOf, canvasOf, createFrame, type Frame, frameText } from '../screen/frame.ts';
import { palettes } from '../screen/palettes.ts';
import { themeOf, unicodeGlyphs } from '../screen/theme.ts';
import { logsPage } from './logs-page.ts';

const theme = themeOf('dark', palettes.dark, unicodeGlyphs);
const start = Date.UTC(2026, 10, 21, 12, 0, 0);

const line = (i: number, text = `line ${i}`, extra: Partial<LogLine> = {}): LogLine => ({
  at: start + i,
  source: 'web/0',
  cell: 'cell-1',
  stream: 'stdout',
  text,
  ...extra,
});
const some = (from: number, to: number): LogLine[] =>
  Array.from({ length: to - from }, (_, i) => line(from + i));

const request = { target: { lrp: 'web' }, tail: 100, previous: false } as const;

class World {
  page: Page;
  /** @param isPlain keep the defaults instead of prefixing each line with its instance and cell */
  constructor(page: Page = logsPage(request), isPlain = false) {
    this.page = page;
    if (!isPlain) this.act('logPrefix');
  }
  size = { columns: 80, rows: 10 };
  readonly effects: Effect[] = [];

  get context(): PageContext {
    return {
      now: start + 3_600_000,
      cluster: 'test',
      size: this.size,
      settings: { readOnly: false, theme: 'dark', times: 'utc', wide: false },
    };
  }
  #turn({ page, effects = [] }: ReturnType<Page['on']>): this {
    this.page = page;
    this.effects.push(...effects);
    return this;
  }
  come(lines: readonly LogLine[], anew = false): this {
    return this.#turn(
      this.page.on({ kind: 'data', want: 'logs', data: { kind: 'logs', lines, anew } }, this.context),
    );
  }
  act(...actions: ActionId[]): this {
    for (const action of actions) this.#turn(this.page.on({ kind: 'action', action }, this.context));
    return this;
  }
  filter(text: string): this {
    return this.#turn(this.page.on({ kind: 'filter', text }, this.context));
  }
  frame(): Frame {
    const frame = createFrame(this.size.columns, this.size.rows);
    const context: DrawContext = { ...this.context, theme, skewMs: 0 };
    this.page.draw(canvasOf(frame), context);
    return frame;
  }
  rows(): string[] {
    return frameText(this.frame()).split('\n');
  }
  /** Returns the visible lines without timestamps or prefixes. */
  texts(): string[] {
    return this.rows()
      .filter((row) => row !== '')
      .map((row) => row.replace(/^.*│ /, ''));
  }
  /** Returns the status text next to the tabs. */
  place(): string {
    return this.page.place?.(this.context) ?? '';
  }
}

describe('the buffer', () => {
  test('drops the oldest chunks and counts the dropped lines', () => {
    let buffer = emptyLogBuffer;
    for (let i = 0; i < 30; i += 1)
      buffer = appendLines(buffer, some(i * 100, i * 100 + 100), { lines: 1_000, bytes: 1e9 });
    expect(buffer.next).toBe(3_000);
    expect(buffer.next - firstLine(buffer)).toBeLessThanOrEqual(1_000);
    expect(buffer.dropped).toBe(firstLine(buffer));
    expect([...linesOf(buffer)].map(({ text }) => text)).toEqual(
      some(firstLine(buffer), 3_000).map(({ text }) => text),
    );
    expect(lineAt(buffer, 2_345)?.text).toBe('line 2345');
    expect(lineAt(buffer, 3)).toBeUndefined();
    expect(lineAt(buffer, 3_000)).toBeUndefined();
  });

  test('is also bounded by size, but keeps the newest line', () => {
    let buffer = emptyLogBuffer;
    for (let i = 0; i < 50; i += 1)
      buffer = appendLines(buffer, [line(i, 'x'.repeat(100_000))], { lines: 1e6, bytes: 1e6 });
    expect(buffer.bytes).toBeLessThan(512 * 200_100);
    expect(lineAt(buffer, 49)?.text).toHaveLength(100_000);
  });
});

test('shows the instance and cell by default only with multiple sources', () => {
  const world = new World(logsPage(request), true).come(some(0, 3));
  expect(world.rows()[0]).toBe('12:00:00.000 line 0');
  world.come([line(3, 'hello', { source: 'web/1', cell: 'cell-2' })]);
  expect(world.rows()[0]).toBe('12:00:00.000 web/0 cell-1 │ line 0');
  expect(world.act('logPrefix').rows()[0]).toBe('12:00:00.000 line 0');
});

test('follows new output, showing the time, instance and cell', () => {
  const world = new World().come(some(0, 100));
  expect(world.texts()).toEqual(some(90, 100).map(({ text }) => text));
  expect(world.rows()[0]).toBe('12:00:00.090 web/0 cell-1 │ line 90');
  expect(world.place()).toBe('');
  world.come(some(100, 103));
  expect(world.texts().at(-1)).toBe('line 102');
});

test('scrolling up pauses and counts new lines, and jumping to the end resumes following', () => {
  const world = new World().come(some(0, 1_000)).act('up');
  expect(world.texts()[0]).toBe('line 989');
  world.come(some(1_000, 2_204));
  expect(world.texts()[0]).toBe('line 989');
  expect(world.place()).toContain('PAUSED, 1,204 new');
  world.act('pageDown', 'pageDown');
  expect(world.texts()[0]).toBe('line 1007');
  expect(world.act('bottom').texts().at(-1)).toBe('line 2203');
  expect(world.place()).toBe('');
  world.act('top');
  expect(world.texts()[0]).toBe('line 0');
  expect(world.act('follow').place()).toBe('');
  expect(world.act('follow').place()).toContain('PAUSED, 0 new');
});

test('scrolling down to the end resumes following', () => {
  const world = new World().come(some(0, 30)).act('up', 'up', 'down');
  expect(world.place()).toContain('PAUSED');
  expect(world.act('down').place()).toBe('');
});

test('keeps the screen filled when the paused lines are dropped from the buffer', () => {
  const world = new World().come(some(0, 600)).act('top');
  for (let i = 0; i < 210; i += 1) world.come(some(600 + i * 500, 1_100 + i * 500));
  expect(world.texts()).toHaveLength(10);
  expect(world.place()).toMatch(/older lines dropped/);
});

test('a filter hides other lines, Tab highlights instead, and n and N jump between matches', () => {
  const world = new World().come(some(0, 1_000)).filter('line 1.5$');
  expect(world.texts()).toEqual(
    ['105', '115', '125', '135', '145', '155', '165', '175', '185', '195'].map((n) => `line ${n}`),
  );
  expect(world.place()).toBe('/line 1.5$');
  world.act('highlight');
  expect(world.texts().at(-1)).toBe('line 999');
  world.act('previousMatch');
  expect(world.texts()[0]).toBe('line 195');
  const frame = world.frame();
  expect(frame.attrs[28]).toBe(theme.attr('match'));
  expect(frame.attrs[80 + 28]).not.toBe(theme.attr('match'));
  expect(world.act('previousMatch').texts()[0]).toBe('line 185');
  expect(world.act('nextMatch').texts()[0]).toBe('line 195');
  world.act('nextMatch');
  expect(world.effects.at(-1)).toMatchObject({ do: 'flash', text: 'no more matches below' });
  world.act('highlight').filter('!line');
  expect(world.texts()).toEqual([' no matching lines']);
  world.filter('line 5(');
  expect(world.place()).toContain('literal match');
  world.act('escape');
  expect(world.page.filter).toBe('');
  expect(world.act('escape').effects.at(-1)).toEqual({ do: 'back' });
});

test('runs a catastrophic regex with RE2 if it is loaded, and as a literal otherwise', () => {
  const lines = [line(0, `${'a'.repeat(40)}!`), line(1, 'aaa')];
  const here = new World(logsPage(request, () => linearExpression(RE2JS))).come(lines).filter('(a+)+$');
  expect(here.texts()).toEqual(['aaa']);
  const without = new World().come(lines).filter('(a+)+$');
  expect(without.texts()).toEqual([' no matching lines']);
  expect(without.place()).toContain('literal match');
});

test('a filter is case-sensitive only if it contains uppercase letters', () => {
  const world = new World().come([line(0, 'Error one'), line(1, 'error two')]);
  expect(world.filter('error').texts()).toHaveLength(2);
  expect(world.filter('Error').texts()).toEqual(['Error one']);
});

test('wraps long lines, or scrolls horizontally with wrapping off', () => {
  const long = Array.from({ length: 30 }, (_, i) => `<${String(i).padStart(2, '0')}>${'x'.repeat(48)}`).join(
    '',
  );
  const world = new World().come([line(0, 'before'), line(1, long), line(2, 'after')]);
  expect(world.texts().at(-1)).toBe('after');
  expect(world.texts().at(-2)?.trimStart().length).toBeGreaterThan(1);
  world.act('top');
  expect(world.texts()[0]).toBe('before');
  expect(world.texts()[1]).toMatch(/^<00>x{48}$/);
  for (let i = 0; i < 3; i += 1) world.act('down');
  expect(world.texts()[0]?.trimStart()).toMatch(/^<02>x{48}$/);
  world.act('wrap');
  expect(world.texts()).toHaveLength(2);
  world.act('top', 'right', 'right');
  expect(world.texts()[1]).toMatch(/^x{20}<01>x{28}$/);
  expect(world.place()).toContain('from column 33');
});

test('filters by stderr, cycles through instances, and hides timestamps and prefixes', () => {
  const world = new World().come([
    line(0, 'a'),
    line(1, 'b', { source: 'web/10', stream: 'stderr' }),
    line(2, 'c', { source: 'web/2' }),
  ]);
  expect(world.act('logStderr').texts()).toEqual(['b']);
  world.act('logStderr', 'logInstances');
  expect(world.texts()).toEqual(['a']);
  expect(world.place()).toContain('only web/0');
  expect(world.act('logInstances').texts()).toEqual(['c']);
  expect(world.act('logInstances').texts()).toEqual(['b']);
  expect(world.act('logInstances').texts()).toHaveLength(3);
  world.act('logTimes', 'logPrefix');
  expect(world.rows()[0]).toBe('a');
});

test('filters keep marks and notes, and saved lines are untruncated and formatted as displayed', () => {
  const world = new World()
    .come([line(0, `x${'y'.repeat(20_000)}`), line(1, '-- web/0 exited 137 --', { stream: 'note' })])
    .act('logMark')
    .filter('nothing');
  expect(world.texts()).toHaveLength(2);
  world.filter('');
  expect(
    world
      .texts()
      .map((row) => row.trim())
      .join(''),
  ).toContain('20001 characters: press Ctrl-S to save the');
  const saved = world.page.lines(world.context);
  expect(saved[0]).toBe(`2026-11-21T12:00:00.000Z web/0 cell-1 | x${'y'.repeat(20_000)}`);
  expect(saved[2]).toContain('mark 13:00:00.000');
  world.act('logPrefix', 'logTimes');
  expect(world.page.lines(world.context)[0]).toHaveLength(20_001);
});

test('escapes control characters, renders colours and expands tabs', () => {
  const world = new World().come([line(0, 'a\x1b[31mred\x1b[0m\x1b]52;c;x\x07\tend\x9b1m')]);
  expect(world.texts()[0]).toBe('ared^[]52;c;x^G        end·1m');
  expect(world.frame().attrs[29]).toBe(attrOf(palettes.dark.bad));
  expect(world.filter('ared').texts()).toHaveLength(1);
});

test('the time range and previous-logs keys clear the page and change the request', () => {
  const world = new World().come(some(0, 100)).act('logFive');
  expect(world.page.wants).toMatchObject([{ request: { since: start + 3_300_000, previous: false } }]);
  expect(world.texts()).toEqual([' waiting for output']);
  expect(world.act('previousLogs').page.wants).toMatchObject([{ request: { previous: true } }]);
  expect(world.page.command(world.context)).toBe('skep logs web --previous -n 100000');
  expect(world.act('previousLogs', 'logTail').page.command(world.context)).toBe('skep logs web -f -n 500');
});

test('drops duplicate lines and keeps the position when the feed restarts', () => {
  const world = new World().come(some(0, 50)).act('up').come(some(40, 60), true).come(some(60, 65));
  expect(world.texts()[0]).toBe('line 39');
  expect(world.place()).toContain('PAUSED, 15 new');
  expect(world.act('bottom').texts().at(-1)).toBe('line 64');
  expect(world.page.lines(world.context)).toHaveLength(65);
  world.come([line(64), line(64, 'another of that moment'), line(3, 'late', { source: 'web/7' })], true);
  expect(world.page.lines(world.context)).toHaveLength(67);
});

test('requests the missed lines when the page is shown again', () => {
  const world = new World();
  const shown = (): void => {
    world.page = world.page.on({ kind: 'shown' }, world.context).page;
  };
  shown();
  expect(world.page.wants).toMatchObject([{ request: { tail: 100 } }]);
  world.come(some(0, 50));
  shown();
  expect(world.page.wants).toMatchObject([{ request: { since: start + 49 - 10_000 } }]);
  expect(world.page.command(world.context)).toBe('skep logs web -f -n 100');
});

test('reports a feed error and keeps the existing lines', () => {
  const world = new World().come(some(0, 5));
  world.page = world.page.on(
    {
      kind: 'data',
      want: 'logs',
      data: { kind: 'broken', error: { code: 'Unavailable', message: 'no server' } },
    },
    world.context,
  ).page;
  expect(world.place()).toContain('no server');
  expect(world.texts()).toHaveLength(5);
});

test('copies the visible lines', () => {
  const world = new World().come(some(0, 50)).act('copy');
  expect(world.effects.at(-1)).toMatchObject({ do: 'copy' });
});

const actions = fc.constantFrom<ActionId>(
  'up',
  'down',
  'pageUp',
  'pageDown',
  'top',
  'bottom',
  'follow',
  'wrap',
  'left',
  'right',
  'highlight',
  'nextMatch',
  'previousMatch',
  'logTimes',
  'logPrefix',
  'logStderr',
  'logInstances',
  'logMark',
  'logClear',
  'logMinute',
);
const text = fc.oneof(
  fc.string({ maxLength: 300 }),
  fc.constantFrom('漢字'.repeat(60), 'x'.repeat(500), '\x1b[1m', ''),
);
const event = fc.oneof(
  { weight: 5, arbitrary: fc.record({ act: actions }) },
  {
    weight: 3,
    arbitrary: fc.record({
      lines: fc.array(fc.tuple(text, fc.nat(3), fc.constantFrom('stdout', 'stderr', 'note')), {
        maxLength: 40,
      }),
    }),
  },
  { weight: 1, arbitrary: fc.record({ filter: fc.constantFrom('', 'x', '!x', '(', '字', '^$') }) },
  {
    weight: 1,
    arbitrary: fc.record({
      columns: fc.integer({ min: 40, max: 200 }),
      rows: fc.integer({ min: 5, max: 60 }),
    }),
  },
);

test('draws a full frame for any sequence of keys, lines, filters and sizes', () => {
  fc.assert(
    fc.property(fc.array(event, { maxLength: 40 }), (events) => {
      const world = new World();
      let at = 0;
      for (const each of events) {
        if ('act' in each) world.act(each.act);
        else if ('lines' in each)
          world.come(
            each.lines.map(([words, index, stream]) =>
              line((at += 1), words, { source: `web/${index}`, stream: stream as 'stdout' }),
            ),
          );
        else if ('filter' in each) world.filter(each.filter);
        else {
          world.size = each;
          world.page = world.page.on({ kind: 'resized' }, world.context).page;
        }
        const frame = world.frame();
        expect(frame.characters).toHaveLength(world.size.columns * world.size.rows);
      }
    }),
    { numRuns: 150 },
  );
});
