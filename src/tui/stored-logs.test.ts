/** The logs page with cells that have stored lines. */
import { expect, test } from 'vitest';
import { logLine, logSource } from '../../test/kit/logs/fake-log-store.ts';
import { logFixture } from '../../test/kit/logs/log-fixture.ts';
import type { ActionId } from './core/actions/actions.ts';
import type { LogLine } from './core/log-buffer.ts';
import { logsPage } from './core/logs/logs-page.ts';
import type { PageContext, PageEvent } from './core/page.ts';
import { storedPage } from './stored-logs.ts';

const { scene, seed } = logFixture();
const base = Date.UTC(2020, 0, 2);
const range = (from: number, to: number): number[] =>
  Array.from({ length: to - from + 1 }, (_, at) => from + at);
/** Every three lines share a timestamp. */
const timeOf = (number: number): number => base + Math.floor(number / 3);
const stored = (numbers: number[]) => numbers.map((number) => logLine(timeOf(number), `line ${number}`));
const live = (numbers: number[]): LogLine[] =>
  numbers.map((number) => ({
    at: timeOf(number),
    source: 'web/0',
    cell: 'b',
    stream: 'stdout',
    text: `line ${number}`,
  }));

const context: PageContext = {
  now: base + 3 * 86_400_000,
  cluster: 'test',
  size: { columns: 80, rows: 10 },
  settings: { readOnly: false, theme: 'dark', times: 'utc', wide: false },
};

/** Lines before 3000 come from an earlier container on another cell. The engine has sent those from 4991 on. */
async function opened() {
  const { a, b } = await seed();
  const key = a.add(logSource({ instanceGuid: 'old' }), stored(range(1, 2_999)));
  b.add(logSource({ instanceGuid: 'new' }), stored(range(3_000, 5_000)));
  let page = logsPage({ target: { lrp: 'web' }, tail: 10, previous: false });
  let searches = 0;
  const send = async (event: PageEvent): Promise<void> => {
    page = page.on(event, context).page;
    const want = page.wants.find((each) => each.kind === 'storedLogs');
    if (want === undefined) return;
    searches += 1;
    const answer = await storedPage(scene.api.client, want.ask, scene.api.signal);
    await send({ kind: 'data', want: want.id, data: { kind: 'storedLogs', answer } });
  };
  const numbersIn = (text: string): number[] => [...text.matchAll(/line (\d+)/g)].map(([, n]) => Number(n));
  const world = {
    deleteOldest: () => a.delete(key, 3),
    send,
    come: (numbers: number[]) =>
      send({ kind: 'data', want: 'logs', data: { kind: 'logs', lines: live(numbers) } }),
    async act(...actions: ActionId[]) {
      for (const action of actions) await send({ kind: 'action', action });
    },
    text: () => page.lines?.(context).join('\n') ?? '',
    all: () => numbersIn(world.text()),
    visible() {
      const [copy] = page.on({ kind: 'action', action: 'copy' }, context).effects ?? [];
      return numbersIn(copy?.do === 'copy' ? copy.text : '');
    },
    place: () => page.place?.(context),
    follows: () => page.wants.some(({ kind }) => kind === 'logs'),
    searches: () => searches,
  };
  await world.come(range(4_991, 4_998));
  await send({ kind: 'tick' });
  await world.come([4_999, 5_000, 5_001]);
  return world;
}

test('scrolls back to the first line without duplicates, then stops querying', async () => {
  const world = await opened();
  expect(world.all()).toEqual(range(3_001, 5_001));
  world.deleteOldest();
  await world.act('top');
  expect(world.visible()[0]).toBe(3_001);
  expect(world.place()).toBe('PAUSED, 0 new  2020-01-02');
  await world.act('up');
  expect(world.visible()[0]).toBe(3_000);
  await world.act('top', 'top', 'top', 'up');
  await world.send({ kind: 'tick' });
  expect([world.all(), world.searches()]).toEqual([range(1, 5_001), 3]);
  expect(world.text()).toContain(
    'logs for web/0 on a before 2020-01-02 00:00:00 are missing: the host deleted the lines',
  );
});

test('a filter finds old lines, and clearing it shows their context', async () => {
  const world = await opened();
  await world.send({ kind: 'filter', text: 'LINE' });
  await world.send({ kind: 'filter', text: 'line 7$' });
  expect(world.searches()).toBe(1);
  await world.send({ kind: 'tick' });
  expect(world.visible()).toEqual([7]);
  await world.act('up', 'escape');
  expect([world.visible(), world.follows(), world.place()]).toEqual([
    range(4, 13),
    false,
    'PAST  2020-01-02',
  ]);
  for (let pages = 0; pages < 600 && !world.follows(); pages++) await world.act('pageDown');
  await world.come([5_000, 5_001]);
  expect(world.all()).toEqual(range(1, 5_001));
});

test('N chooses among matches that all fit on the screen', async () => {
  const world = await opened();
  await world.send({ kind: 'filter', text: 'line (7|70|700)$' });
  await world.send({ kind: 'tick' });
  await world.act('previousMatch', 'previousMatch', 'escape');
  expect(world.visible()).toEqual(range(67, 76));
});

test('in highlight mode, N jumps to an old match and G returns to live output', async () => {
  const world = await opened();
  await world.act('highlight');
  await world.send({ kind: 'filter', text: 'line (7|2500)$' });
  await world.act('previousMatch');
  expect(world.visible()).toEqual(range(2_500, 2_509));
  await world.act('previousMatch');
  expect(world.visible()[0]).toBe(7);
  await world.act('bottom');
  expect([world.follows(), world.all()]).toEqual([true, []]);
});

test('does not reload cleared lines until the user scrolls up', async () => {
  const world = await opened();
  await world.act('logClear');
  await world.send({ kind: 'tick' });
  expect(world.all()).toEqual([]);
  await world.act('up');
  expect(world.visible().at(-1)).toBe(5_000);
});
