/**
 * Golden screens of the lists, the brain page, help, messages and the prompt, rendered from fixed data. After a change,
 * run `npm run golden -- -u` and review the diff.
 */
import { describe, expect, test } from 'vitest';
import type { ViewKind } from '../../src/api/views/view-shapes.ts';
import { viewKinds } from '../../src/api/views/view-shapes.ts';
import { defaultBrainSettings } from '../../src/model/cell-spec.ts';
import type { Page } from '../../src/tui/core/page.ts';
import type { PageFactories } from '../../src/tui/core/pages.ts';
import { paletteOf } from '../../src/tui/core/screen/palettes.ts';
import { asciiGlyphs, type Theme, themeOf, unicodeGlyphs } from '../../src/tui/core/screen/theme.ts';
import { roleTheme, screenText } from '../kit/tui/screen-text.ts';
import { driveTui, type TuiApp } from '../kit/tui/tui-app.ts';
import { clusterStatus, now, viewData } from '../kit/tui/tui-data.ts';

const small = { columns: 80, rows: 24 };
const large = { columns: 132, rows: 43 };
const byRole = roleTheme(unicodeGlyphs);
const looks: Readonly<Record<string, Theme>> = {
  mono: themeOf('mono', paletteOf('mono', 0), unicodeGlyphs),
  ascii: roleTheme(asciiGlyphs),
};

const drive = (
  home: (pages: PageFactories) => Page,
  size: { columns: number; rows: number } = small,
): TuiApp => {
  const app = driveTui({ size, now, rows: (kind) => viewData[kind], home });
  app.send({ kind: 'status', status: clusterStatus, skewMs: 0 });
  return app;
};
const list = (kind: ViewKind) => (pages: PageFactories) => pages.list({ kind });

async function golden(app: TuiApp, name: string, look = ''): Promise<void> {
  const theme = looks[look] ?? byRole;
  await expect(screenText(app.draw(theme), theme)).toMatchFileSnapshot(`screens/${name}.txt`);
}

describe('pages', () => {
  test.each(viewKinds)('%s', async (kind) => {
    await golden(drive(list(kind)), kind);
  });
  test('brain', async () => {
    const app = drive((pages) => pages.brain(), large);
    const value = { ...defaultBrainSettings, maxStarting: 40 };
    app.send({ kind: 'data', page: 'p0', want: 'settings', data: { kind: 'answer', value } });
    const etcd = { version: '3.4.23', dbBytes: 412e6, dbBytesInUse: 288e6, quotaBytes: 8.6e9, alarms: [] };
    const own = { ...etcd, fsyncP99Ms: 8, commitP99Ms: 32 };
    const members = ['host-01', 'host-02', 'host-03'].map((server, at) => ({
      server,
      dbBytes: 412e6 + at * 3e6,
    }));
    const store = { server: 'host-01', own, problem: '', members };
    app.send({ kind: 'data', page: 'p0', want: 'store', data: { kind: 'answer', value: store } });
    await golden(app, 'brain');
  });
  test('help', async () => {
    const app = drive(list('instances'));
    app.press('?');
    await golden(app, 'help');
  });
  test('renders marked, changed, sorted and filtered instances', async () => {
    let rows = viewData.instances;
    const app = driveTui({ size: large, now, rows: () => rows, home: list('instances') });
    app.send({ kind: 'status', status: clusterStatus, skewMs: 0 });
    app.press('down', 'space', 'space', 'down', '/');
    app.type('worker');
    app.press('enter');
    rows = rows.map((row, at) =>
      at === 6 ? { ...row, values: { ...row.values, state: 'CRASHED', crashes: 4, ready: false } } : row,
    );
    app.feed();
    await golden(app, 'instances-work');
  });
});

test.each(['mono', 'ascii'])('renders the LRP list in %s', async (look) => {
  await golden(drive(list('lrps')), `lrps-${look}`, look);
});

describe('error states', () => {
  test('shows stale, read-only data when no server responds', async () => {
    const app = drive(list('cells'));
    const error = { code: 'Unavailable', message: 'no server answers' } as const;
    app.send({ kind: 'data', page: 'p0', want: 'rows', data: { kind: 'broken', error } });
    const connection = {
      server: 'host-01',
      state: 'lost',
      since: now,
      reason: 'connection refused',
    } as const;
    app.send({ kind: 'connection', connection });
    app.send({ kind: 'tick', now: (now + 42_000) as typeof now });
    await golden(app, 'no-server');
  });
  test('rejects an invalid filter', async () => {
    const app = drive(list('instances'));
    app.press('/');
    app.type('(wor');
    await golden(app, 'filter-refused');
  });
  test('renders a filter that matches nothing', async () => {
    const app = drive(list('instances'));
    app.press('/');
    app.type('nothing-like-it');
    app.press('enter');
    await golden(app, 'filter-empty');
  });
  test('shows placeholders while rows load', async () => {
    const app = drive(list('instances'));
    const late = driveTui({ size: small, now, rows: () => [], home: list('lrps'), answer: () => undefined });
    await golden(late, 'asking');
    app.press('G');
    app.send({ kind: 'key', key: { name: 'g', text: 'g', bytes: 'g' } });
    await golden(app, 'placeholders');
  });
  test('messages', async () => {
    const app = drive(list('cells'));
    app.send({ kind: 'flash', level: 'error', text: 'no server took the change', hint: 'try again' });
    app.send({ kind: 'flash', level: 'info', text: 'web is scaled to 5' });
    app.press(':');
    app.type('messages');
    app.press('enter');
    await golden(app, 'messages');
  });
});

describe('prompts and navigation', () => {
  test('suggests a command inline, then completes it', async () => {
    const app = drive(list('cells'));
    app.press(':');
    app.type('drain host-0');
    await golden(app, 'command');
    app.press('tab', 'tab');
    await golden(app, 'command-tab');
  });
  test('reports an unknown command', async () => {
    const app = drive(list('cells'));
    app.press(':');
    app.type('celsl');
    app.press('enter');
    await golden(app, 'command-wrong');
  });
  test('renders the column picker', async () => {
    const app = drive(list('instances'));
    app.press('L', 'down', 'down', 'space');
    await golden(app, 'columns');
  });
  test('renders all columns, scrolled sideways, with times in UTC', async () => {
    const app = drive(list('cells'));
    app.press('ctrl-w', 'T', 'T', 'right', 'right', 'right', 'right');
    await golden(app, 'wide');
  });
  test('shows breadcrumbs in a nested list', async () => {
    const app = drive(list('cells'));
    app.press('down', 'enter');
    await golden(app, 'drill-down');
  });
  test('renders on a 40 by 10 screen', async () => {
    await golden(drive(list('instances'), { columns: 40, rows: 10 }), 'smallest');
  });
});
