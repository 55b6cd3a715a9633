/** Behaviour shared by all pages: the mouse, confirmations, notices and colours. */
import { expect, test } from 'vitest';
import { wantsOf } from '../../src/tui/core/app/app.ts';
import { trafficSeverity } from '../../src/tui/core/routes/traffic.ts';
import { noticeMs } from '../../src/tui/core/waiting.ts';
import type { TuiApp } from '../kit/tui/tui-app.ts';
import { clickOn, darkTheme } from '../kit/tui/tui-app.ts';
import { openShop } from '../kit/tui/tui-shop.ts';
import { updatingStatus } from '../kit/tui/tui-update.ts';

const openWide = () => openShop({ size: { columns: 160, rows: 45 }, settings: { mouse: true } });
const changes = ({ effects }: TuiApp) =>
  effects.filter((one) => 'effect' in one && one.effect.do === 'call' && one.effect.changes);

test.each([
  ['shop_worker is down', 'PROBLEMS AND FIXES'],
  ['5:LRPs', '[5:LRPs'],
  ['why', '[why]'],
  ['Tab next', '[why]'],
  ['✓ host-a', 'host host-a'],
  ['NAME', 'NAME^'],
  ['l logs', 'logs of shop'],
  ['Enter open', 'application shop'],
])('a click on "%s" shows "%s"', (target, result) => {
  const { app, screen } = openWide();
  expect(screen()).not.toContain(result);
  clickOn(app, target);
  expect(screen()).toContain(result);
});

test.each([
  ['enter', 0],
  ['enter enter', 1],
  ['tab enter', 1],
  ['y', 1],
  ['n', 0],
  ['enter tab enter', 0],
])('in a dialog, "%s" makes %i changes', async (keys, count) => {
  const { app, select, press } = openWide();
  select('schedule report');
  await press('X', ...keys.split(' '));
  expect(changes(app)).toHaveLength(count);
});

test('buttons can be clicked, but nothing behind a dialog can', async () => {
  const { app, select, press } = openWide();
  select('schedule report');
  await press('X');
  clickOn(app, '2:cells');
  expect(app.model.dialogs).toHaveLength(1);
  clickOn(app, 'Cancel');
  expect([app.model.dialogs, changes(app)]).toEqual([[], []]);

  await press('X', 'enter');
  clickOn(app, '[ Run');
  expect(changes(app)).toHaveLength(1);
});

test('the first page is the first tab, and Escape never leaves it', async () => {
  const { press, screen } = openShop();
  await press('2', '1', 'l', 'escape', 'escape', 'escape');
  expect(screen()).toMatch(/^\[1:apps\]/m);
});

test('without a server, nothing is marked as healthy', () => {
  const { app, screen } = openWide();
  app.send({ kind: 'connection', connection: { ...app.model.connection, state: 'lost' } });
  expect(screen()).toContain('NO SERVER');
  expect(screen()).not.toContain('✓');
});

test('a route whose requests all fail is an error', () => {
  expect([1, 0.01, 0].map((errorRate) => trafficSeverity({ rate: 1, errorRate }))).toEqual([
    'bad',
    'warn',
    undefined,
  ]);
});

test('a service has its own colour, in the tree and in the logs', () => {
  const { app, screen } = openShop();
  const cells = screen()
    .split('\n')
    .map((line) => line.padEnd(80))
    .join('');
  const styleOf = (text: string) => app.draw().attrs[cells.indexOf(text)];
  expect(styleOf('web  ')).toBe(styleOf('web/1'));
  expect(new Set(['web/0', 'db/0', 'worker/0'].map(styleOf)).size).toBe(3);
  expect(styleOf('user=ann')).toBe(darkTheme.attr('dim'));
  expect(styleOf('blog')).toBe(darkTheme.attr('strong'));
});

test('connection notices take one row of the log pane, and expire', () => {
  const { app, screen } = openShop();
  const { now } = app.model;
  const notice = { at: now, source: '', cell: '', stream: 'note', isNotice: true } as const;
  const lines = Array.from({ length: 9 }, (_, at) => ({
    ...notice,
    text: `notice ${at} ${'long '.repeat(40)}`,
  }));
  for (const { page, want } of wantsOf(app.model))
    if (want.kind === 'logs') app.send({ kind: 'data', page, want: want.id, data: { kind: 'logs', lines } });

  expect(screen().match(/notice \d|checkpoint/g)).toEqual(['checkpoint', 'notice 8']);
  app.send({ kind: 'tick', now: now + noticeMs });
  expect(screen()).not.toContain('notice');
});

test('the notice about a finished update expires', () => {
  const { app, screen } = openWide();
  const status = { ...updatingStatus(), now: app.model.now };
  for (const running of [status.changes, []])
    app.send({ kind: 'status', status: { ...status, changes: running }, skewMs: 0 });

  expect(screen()).toContain('update shop-api done');
  app.send({ kind: 'tick', now: status.now + noticeMs });
  expect(screen()).not.toContain('update shop-api');
});

test('library output appears only in :messages', async () => {
  const { app, screen, command } = openShop();
  app.send({ kind: 'libraryOutput', text: 'queue exceeded' });
  expect(screen()).not.toContain('queue exceeded');
  await command('messages');
  expect(screen()).toContain('queue exceeded');
});

test('B on a service plans a rollback to the last version that worked', () => {
  const { app, select, screen } = openShop();
  select('├ worker');
  app.press('B');

  const definitions = [{ number: 5 }, { number: 4, failed: { at: 0, text: 'crashed' } }, { number: 3 }];
  for (const value of [{ desired: { generation: 5 } }, { definitions }]) {
    const last = app.effects.at(-1);
    if (last && 'effect' in last && last.effect.do === 'call')
      app.send({ kind: 'answer', page: last.page, id: last.effect.id, value });
  }
  expect(screen()).toContain('Roll back to version 3 of shop_worker');
  expect(app.effects.at(-1)).toMatchObject({ effect: { route: 'plan', input: { body: { to: 3 } } } });
});

test('B on an application plans a rollback to the last revision that worked', async () => {
  const { app, press } = openShop();
  await press('B');
  expect(app.effects.at(-1)).toMatchObject({ effect: { changes: false, input: { body: { to: 1 } } } });
});
