/** The page of a host with a full disk. */
import { expect, test } from 'vitest';
import { frameText } from '../../src/tui/core/screen/frame.ts';
import { asciiGlyphs, unicodeGlyphs } from '../../src/tui/core/screen/theme.ts';
import { roleTheme, screenText } from '../kit/tui/screen-text.ts';
import type { TuiApp } from '../kit/tui/tui-app.ts';
import { clickOn } from '../kit/tui/tui-app.ts';
import { openFullHost } from '../kit/tui/tui-host.ts';

const screen = (app: TuiApp): string => frameText(app.draw());

function openPage(...options: Parameters<typeof openFullHost>): TuiApp {
  const app = openFullHost(...options);
  app.press('!', 'enter');
  return app;
}

test.each([
  [
    [
      ['press !', '!'],
      ['Enter inspect', 'enter'],
    ],
  ],
  [
    [
      ['press !', '!'],
      ['see what is using the space', 'down'],
      ['Enter open', 'enter'],
    ],
  ],
  [
    [
      ['2:cells ✗', '2'],
      ['host-b', 'down'],
      ['Enter inspect', 'enter'],
    ],
  ],
] as const)('on-screen hints lead to what fills a disk within five keystrokes: %j', (steps) => {
  const app = openFullHost();
  for (const [cue, key] of steps) {
    expect(screen(app)).toContain(cue);
    app.press(key);
  }
  expect(screen(app)).toMatch(/host host-b.*\n ✗ host-b: the disk at \/ is 98% full/);
  expect(screen(app)).toMatch(/98% +1G free of 50G\n.*worker\/0 +31G.*container/);
});

test.each([
  [80, 24, 'unicode'],
  [160, 45, 'unicode'],
  [80, 24, 'ascii'],
])('renders the host page at %ix%i in %s', async (columns, rows, name) => {
  const theme = roleTheme(name === 'ascii' ? asciiGlyphs : unicodeGlyphs);
  const frame = openPage({ columns, rows }).draw(theme);
  expect(/^[\n -~]*$/.test(frameText(frame))).toBe(name === 'ascii');
  await expect(screenText(frame, theme)).toMatchFileSnapshot(
    `screens/full-host-${name}-${columns}x${rows}.txt`,
  );
});

test('lists unmanaged Compose projects', () => {
  const rows = [
    { name: 'wiki', containers: 2, running: 2 },
    { name: 'old', containers: 1, running: 0 },
  ];
  const app = openPage(undefined, { listComposeProjects: { kind: 'answer', value: { rows } } });
  expect(screen(app)).toContain('Unmanaged Compose projects: wiki (2/2 running), old (0/1 running)');
});

test('charts start with the stored history, and reach the top at 100%', () => {
  expect(screen(openPage({ columns: 160, rows: 45 }))).toMatch(/ CPU .*\n {5,20}█/);
});

test.each(['W', 'd'])('%s shows the problem first, and the real free space', (key) => {
  const app = openPage();
  app.press(key);
  expect(screen(app).split('\n')[2]).toContain('the disk at / is 98% full');
  expect(screen(app)).toContain('/ is 98% full (1G free of 50G)');
  expect(screen(app)).not.toContain('Accepts any');
});

test.each([
  ['1G free', 'skep image prune --host host-b'],
  ['container', 'skep restart --recreate worker/0'],
  ['old copy', 'skep volume rm shop/db@c1'],
  ['46G', 'Skep never cleans up volume data'],
])('X on "%s" shows "%s" and runs nothing yet', (row, text) => {
  const app = openPage({ columns: 100, rows: 45 });
  clickOn(app, row);
  app.press('X');
  expect(screen(app)).toContain(text);
  expect([app.effects, app.model.workspace.panes]).toEqual([[], []]);
});

test('Tab and the mouse reach the instances and processes', () => {
  const app = openPage();
  app.press('tab');
  expect(app.model.stack.at(-1)?.page.resource?.kind).toBe('instance');
  clickOn(app, 'processes');
  expect(screen(app)).toMatch(/> +python3 .* 312 +1.9G +worker\/0/);
  clickOn(app, 'MEM');
  expect(screen(app)).toMatch(/COMMAND\n.* postgres /);
});

test.each([
  ['ResourceNotFound', 'no disks found'],
  ['InvalidRequest', 'the agent is too old'],
] as const)('after %s for the disks, the rest of the page works', (code, text) => {
  const app = openPage(undefined, {
    getHostDisks: { kind: 'broken', error: { code, message: 'the agent is too old' } },
  });
  expect(screen(app)).toContain(text);
  expect(screen(app)).toContain('RUNNING');
  expect(screen(app)).not.toContain('STALE');
});

test('the I/O chart starts with the stored history', () => {
  expect(screen(openPage({ columns: 160, rows: 45 }))).toMatch(/last 15 min +peak 76M\/s *\n/);
});

test.each([
  ['everything else', 'sudo du -xh --max-depth=3 / | sort -h'],
  ['/var/log', 'sudo du -xh --max-depth=3 /var/log | sort -h'],
])('Enter on "%s" shows how to look inside, and offers a shell on the host', (row, command) => {
  const app = openPage();
  clickOn(app, row);
  app.press('enter');
  expect(screen(app)).toContain(command);
  expect(app.model.stack.at(-1)?.page.resource).toMatchObject({ kind: 'host', name: 'host-b' });
});

test('the actions menu distinguishes the name of a row from the name of its host', () => {
  const app = openPage({ columns: 100, rows: 45 });
  app.press('down', '.');
  expect(screen(app).match(/copy (host )?name/g)).toEqual(['copy name', 'copy host name']);
});
