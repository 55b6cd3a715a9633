/** The application tree and the pages that open from it. After a change, run `npm run golden -- -u`. */

import { describe, expect, test } from 'vitest';
import { wantsOf } from '../../src/tui/core/app/app.ts';
import { topOf } from '../../src/tui/core/app/app-model.ts';
import { unicodeGlyphs } from '../../src/tui/core/screen/theme.ts';
import { keyOf } from '../kit/tui/page-driver.ts';
import { roleTheme, screenText } from '../kit/tui/screen-text.ts';
import type { TuiApp } from '../kit/tui/tui-app.ts';
import { applicationData } from '../kit/tui/tui-applications.ts';
import { clusterNow } from '../kit/tui/tui-cluster.ts';
import { viewData } from '../kit/tui/tui-data.ts';
import { openFailingShop, openShop } from '../kit/tui/tui-shop.ts';
import { answerView } from '../kit/tui/view-server.ts';

const theme = roleTheme(unicodeGlyphs);

test.each([
  ['first-page', 80, 24, ''],
  ['first-page', 160, 45, ''],
  ['first-page-volume', 80, 24, 'j j'],
  ['menu', 80, 24, 'j .'],
  ['problems', 80, 24, '! j j j'],
  ['lost-host', 80, 24, '2 j W'],
  ['past', 80, 24, '@ 1 h enter'],
  ['app-logs', 80, 24, 'l'],
  ['pages', 80, 24, '0'],
])('renders %s at %i by %i', async (name, columns, rows, keys) => {
  const { app, press } = openShop({ size: { columns, rows } });
  await press(...keys.split(' ').filter(Boolean));
  await expect(screenText(app.draw(theme), theme)).toMatchFileSnapshot(
    `screens/${name}-${columns}x${rows}.txt`,
  );
});

const selected = ({ model }: TuiApp) => topOf(model).page.resource?.name;

describe('the tree', () => {
  test('keeps rows below their application when it is filtered, sorted and folded', async () => {
    const { app, press, screen } = openShop();
    await press('C');
    expect(screen()).toMatch(/✗ shop .*\n.*├ web .*\n.*├ db /);
    await press('j', 'left');
    expect(screen()).toMatch(/>✗ shop \(\+7\).*\n.*blog/);
    app.type('/worker');
    expect(selected(app)).toBe('shop_worker');
    expect(screen()).toMatch(/✗ shop .*\n.*└ worker .*\n\s*\n/);
  });

  test('selects on click and opens on double click', () => {
    const { app } = openShop({ settings: { mouse: true } });
    const click = () => app.send({ kind: 'mouse', mouse: { kind: 'press', x: 6, y: 4 } });
    click();
    expect(selected(app)).toBe('shop_worker');
    click();
    expect(topOf(app.model).page.title).toBe('instances of shop_worker');
  });

  test('acts on marked rows of one kind', async () => {
    const { press, screen, select } = openShop();
    select('├ db');
    await press('space', 'space', 'r');
    expect(screen()).toContain('skep restart shop_db shop_web');
    await press('escape', 'g', 'space', 'r');
    expect(screen()).toContain('of the same type');
  });

  test('opens a shell in a running instance, and z stops only the selected service', async () => {
    const { app, press, screen, select } = openShop({ start: { isUnnamed: true } });
    select('├ db');
    await press('S');
    expect(app.effects.at(-1)).toMatchObject({ effect: { do: 'console', open: { target: 'shop_db/1' } } });
    await press('z');
    expect(screen()).toMatch(/Stop shop_db in this cluster\?[^]*one instance stops/);
  });
});

test.each([
  ['why shop', 'worker: exit 1'],
  ['why host-e', 'fail over to the copy'],
  ['describe host-e', 'fail over to the copy'],
  ['cell host-e', 'fail over to the copy'],
  ['why shop.example.com', 'route shop.example.com'],
  ['why shop/db', 'Mounted by'],
  ['why report', 'rake report'],
  ['logs shop', 'checkpoint complete'],
  ['logs removed', 'waiting for output'],
  ['history shop', 'current'],
  ['ps shop', 'instances in application'],
  ['stop shop', 'Stop application shop'],
  ['restart shop', 'skep restart shop_db shop_web shop_worker'],
  ['restart shpo', 'did you mean "shop"?'],
  ['rm web web/1', 'of the same type'],
  ['scale web 3', 'skep scale shop_web 3'],
  ['scale shop 3', '"scale" applies to a service, not an application'],
  ['blog', 'application blog'],
  ['at 2999-01-01', 'not between 1970 and now'],
  ['at noon', 'is not a time'],
])(':%s shows "%s"', async (line, text) => {
  const { command, screen } = openShop();
  await command(line);
  expect(screen()).toContain(text);
});

test('a suggested fix opens its plan, and runs nothing until the operator confirms', async () => {
  const { app, press, screen, select } = openShop();
  await press('!');
  select('fail over');
  await press('enter');
  expect(screen()).toContain('Fail over to the standby copy of shop/uploads');
  await press('escape', 'down', 'enter');
  expect([screen(), app.model.workspace.panes]).toEqual([
    expect.stringContaining('Cost: loses all its data'),
    [],
  ]);
  await press('tab', 'enter');
  expect(app.model.workspace.panes[0]?.request.args).toEqual(['volume', 'rm', '--lost', 'shop/uploads']);
});

test('the menu prefills a command that has no shortcut, and searching the help opens a page', async () => {
  const { app, press, select } = openShop();
  await press('2', '.');
  select('reboot');
  await press('enter');
  expect(app.model.prompt?.editor.text).toBe('host reboot host-b');
  await press('escape', '?');
  app.type('/secrets');
  await press('enter', 'enter');
  expect(topOf(app.model).page.kind).toBe('secrets');
});

test.each([
  ['l', 0],
  ['W', 0],
  ['m', 300_000],
])('the page opened by %s follows the selected time, and returns to the present', async (key, afterMs) => {
  const { app, press, command } = openShop({
    data: (want) => (want.id === 'apps' ? applicationData(want) : []),
  });
  const asked = (): string => JSON.stringify(wantsOf(app.model));
  await press('j', key);
  const present = asked();
  await command('at 1h');
  expect(asked()).toContain(String(clusterNow - 3_600_000 + afterMs));
  await press('G');
  expect(asked()).not.toContain('"kind":"logs"');
  await press('@', 'enter');
  expect(asked()).toBe(present);
});

test('logs show their fields, * shows raw lines, and filters match fields', async () => {
  const { app, press, screen } = openShop({ size: { columns: 160, rows: 24 } });
  await press('l', '*');
  expect(screen()).toContain('"user":"ann"');
  await press('*');
  expect(screen()).toContain('INFO  GET /cart 200 user=ann ms=12');
  app.type('/user=ann');
  expect(screen().match(/INFO.*|WARN.*/g)).toEqual(['INFO  GET /cart 200 user=ann ms=12']);
});

test.each(['1', '5'])('marks the rows of tab %s as stale on return, until new rows arrive', async (tab) => {
  const { app, press, screen } = openShop();
  await press(tab, '4');
  app.send({ kind: 'tick', now: clusterNow + 360_000 });
  app.send({ kind: 'key', key: keyOf(tab) });
  expect(screen()).toContain('STALE DATA, as of 22:12');
  expect(screen()).not.toMatch(/^.✓/m);
  app.feed();
  expect(screen()).not.toContain('STALE DATA');
});

test("closing a command's pane returns to the page, not to another console", async () => {
  const { app, press, command } = openShop();
  await command('shell web/1');
  await press('ctrl-]', 'q');
  await command('version');
  await press('ctrl-]', 'd');
  expect([app.model.inPanes, app.model.workspace.panes.length]).toEqual([false, 1]);
});

test('marks a text page as stale too', async () => {
  const { app, press, screen } = openShop();
  await press('W', '4');
  app.send({ kind: 'tick', now: clusterNow + 360_000 });
  app.send({ kind: 'key', key: keyOf('q') });
  expect(screen()).toContain('as of 22:12');
  app.feed();
  expect(screen()).not.toContain('as of');
});

test('does not reopen a menu on a different row', async () => {
  const { press, screen } = openShop();
  await press('.', 'escape', 'j', ']');
  expect(screen()).not.toContain('Actions for');
});

test('marks the tasks tab as failing when a task has failed', async () => {
  const { press, screen } = openShop({
    answer: (query) => answerView(viewData[query.kind].slice(0, 20), query),
  });
  await press('3');
  expect(screen()).toContain('[3:tasks ✗]');
});

test('the header and the problem list lead with a failover and its steps', async () => {
  const headline = 'h3 is down. shop fails over to h2 in about 40 s; no action is needed';
  const steps = ['done', 'running', 'waiting'].map((state, at) => ({
    application: 'shop',
    text: `step ${at}`,
    state,
  }));
  const { press, screen } = openFailingShop({ headline, needsAction: false, steps });
  await press('!');

  expect(screen().split('\n')[0]).toContain(headline);
  expect(screen()).toMatch(
    /needed\s+done +step 0\s+running +step 1\s+waiting +step 2.*try: wait for the failover/s,
  );
  expect(screen()).not.toContain('loses all its data');
});
