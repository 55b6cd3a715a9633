/** Tests the list page: marks, sorting, filters, navigation, actions and errors. */

import fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { darkTheme, driveTui, type TuiApp } from '../../../../test/kit/tui/tui-app.ts';
import { now, viewData } from '../../../../test/kit/tui/tui-data.ts';
import { answerView } from '../../../../test/kit/tui/view-server.ts';
import { type ViewKind, type ViewMessage, type ViewRow, viewKinds } from '../../../api/views/view-shapes.ts';
import type { Millis } from '../../../model/ids.ts';
import { actionIds, actions } from '../actions/actions.ts';
import { wantsOf } from '../app/app.ts';
import { contextOf } from '../app/app-model.ts';
import type { Want } from '../page.ts';
import type { ListRequest } from '../pages.ts';
import { frameText } from '../screen/frame.ts';
import { marksMax } from './view-state.ts';

const size = { columns: 80, rows: 24 };
interface Options {
  readonly rows?: (kind: ViewKind) => readonly ViewRow[];
  readonly settings?: Parameters<typeof driveTui>[0]['settings'];
}
const drive = (request: ListRequest | ViewKind, { rows, settings }: Options = {}): TuiApp =>
  driveTui({
    size,
    now,
    rows: rows ?? ((kind) => viewData[kind].slice(0, 300)),
    home: (pages) => pages.list(typeof request === 'string' ? { kind: request } : request),
    ...(settings === undefined ? {} : { settings }),
  });
const page = ({ model }: TuiApp) => model.stack.at(-1)?.page;
/** Returns the status text next to the tabs. */
const place = (app: TuiApp): string | undefined => page(app)?.place?.(contextOf(app.model));
const screen = (app: TuiApp): string => frameText(app.draw());
const lineOf = (app: TuiApp, text: string): string =>
  screen(app)
    .split('\n')
    .find((line) => line.includes(text)) ?? '';
const queryOf = (app: TuiApp) => {
  const want = wantsOf(app.model)
    .map((each): Want => each.want)
    .find(({ kind }) => kind === 'view');
  return want?.kind === 'view' ? want.query : undefined;
};

describe('marks', () => {
  test('survive a filter and a refresh, and dialogs get all of them', () => {
    const app = drive('cells');
    app.press('space', 'space', '/');
    app.type('rack-1');
    app.press('enter');
    expect(place(app)).toContain('2 marked');
    app.press('escape', 'g');
    expect(lineOf(app, 'host-04')).toMatch(/^>✗\*/);
    app.press('D');
    expect(app.model.dialogs.at(-1)?.page.title).toContain('2');
    expect(app.model.dialogs.at(-1)?.page.lines).toBeDefined();
  });
  test('V marks the range from the last marked row to the cursor', () => {
    const app = drive('instances');
    app.press('space', 'down', 'down', 'V');
    expect(place(app)).toContain('4 marked');
    app.press('U');
    expect(place(app)).not.toContain('marked');
  });
  test('rejects a range that is not fully loaded, with a hint', () => {
    const app = drive('instances', { rows: () => viewData.instances });
    app.press('space', 'G', 'V');
    expect(app.model.flash?.text).toContain('too far away');
    expect(app.model.flash?.hint).toContain('Space');
  });
  test('are limited to marksMax rows', () => {
    const app = drive('instances', { rows: () => viewData.instances });
    const rounds = Math.ceil(marksMax / 50) + 1;
    for (let round = 0; round < rounds; round += 1)
      app.press('space', ...Array<string>(3).fill('pagedown'), 'V');
    expect(app.model.flash?.text).toContain(`at most ${marksMax}`);
  });
  test('a second press unmarks', () => {
    const app = drive('cells');
    app.press('space', 'up', 'space');
    expect(place(app)).not.toContain('marked');
  });
});

describe('order', () => {
  test('sorts by name, age, health or an adjacent column, and reverses on a second press', () => {
    const app = drive('cells');
    app.press('A');
    expect(queryOf(app)?.sort).toEqual({ column: 'since', descending: true });
    app.press('A');
    expect(queryOf(app)?.sort).toEqual({ column: 'since', descending: false });
    app.press('P');
    expect(queryOf(app)?.sort).toEqual({ column: 'health', descending: false });
    app.press('>', '>');
    expect(queryOf(app)?.sort).toEqual({ column: 'zone', descending: false });
    expect(screen(app)).toContain('ZONE^');
    app.press('>');
    expect(queryOf(app)?.sort).toEqual({ column: 'hostCpuPercent', descending: true });
    app.press('<', '<', '<');
    expect(queryOf(app)?.sort?.column).toBe('since');
    app.press('ctrl-n', 'O');
    expect(queryOf(app)?.sort).toEqual({ column: 'cell', descending: true });
  });
  test('is remembered for later lists of the same kind', () => {
    const app = drive('cells');
    app.press('A', ':');
    app.type('tasks');
    app.press('enter', ':');
    app.type('cells');
    app.press('enter');
    expect(app.model.stack).toHaveLength(3);
    expect(queryOf(app)?.sort).toEqual({ column: 'since', descending: true });
  });
  test('warns when sorting by age in a list with no age column', () => {
    const app = drive('routes');
    app.press('A');
    expect(app.model.flash?.text).toContain('no such column');
  });
});

describe('filter', () => {
  test('applies while typing, and keeps the rows and shows the error if it is invalid', () => {
    const app = drive('cells');
    app.press('/');
    app.type('host-03');
    expect(queryOf(app)?.filter).toBe('host-03');
    expect(screen(app)).toContain('/host-03 1 of 28');
    for (let i = 0; i < 7; i += 1) app.press('backspace');
    app.type('(x');
    expect(place(app)).toContain('filter ignored: missing closing )');
    expect(screen(app)).toContain('host-03');
    app.press('escape');
    expect(queryOf(app)?.filter).toBe('');
  });
  test('Escape clears the filter, then faults, then marks, then goes back', () => {
    const app = drive('lrps');
    app.press('enter', 'ctrl-z', '/');
    app.type('worker');
    app.press('enter', 'space', 'escape');
    expect([queryOf(app)?.filter, queryOf(app)?.faults]).toEqual(['', true]);
    app.press('escape');
    expect([queryOf(app)?.faults, place(app)]).toEqual([false, expect.stringMatching(/^1 marked/)]);
    app.press('escape');
    expect(place(app)).not.toContain('marked');
    app.press('escape');
    expect(page(app)?.kind).toBe('lrps');
  });
});

describe('going back', () => {
  test('restores the cursor and marks', () => {
    const app = drive('cells');
    app.press('down', 'down', 'space', 'enter', '[');
    expect(place(app)).toMatch(/^1 marked/);
    app.press('enter');
    expect(page(app)?.title).toBe('host host-01');
    app.press('[', ']');
    expect(page(app)?.title).toBe('host host-01');
  });
});

describe('navigation keys', () => {
  test.each([
    ['cells', 'enter', 'cell', 'host host-04'],
    ['cells', 'o', 'cell', undefined],
    ['lrps', 'enter', 'instances', 'instances of payments-worker'],
    ['lrps', 'I', 'edge', 'routes to payments-worker'],
    ['lrps', 'v', 'events', 'events of payments-worker'],
    ['lrps', 'l', 'logs', undefined],
    ['instances', 'enter', 'instance', undefined],
    ['instances', 'J', 'lrps', 'LRPs'],
    ['tasks', 'enter', 'task', undefined],
    ['routes', 'enter', 'instances', 'instances of api'],
    ['services', 'enter', 'text', 'service service-0'],
    ['events', 'enter', 'instance', undefined],
    ['events', 'o', 'cell', undefined],
  ] as const)('on %s, %s opens %s', (kind, key, opened, title) => {
    const app = drive(kind);
    app.press(key);
    const top = app.model.stack.at(-1)?.page;
    expect(app.model.stack.length).toBe(2);
    // Unimplemented pages are stubbed as dialogs.
    if (top?.kind !== 'dialog') expect(top?.kind).toBe(opened);
    if (title !== undefined) expect(top?.title).toBe(title);
  });
  test("J jumps to the instance's LRP", () => {
    const app = drive('instances');
    app.press('J', 'enter');
    expect(page(app)?.title).toBe('instances of payments-worker');
  });
  test('opens an instance shell in a pane and a task shell in full screen', () => {
    const app = drive('instances');
    app.press('$');
    expect(app.model.workspace.panes.length).toBe(1);
    expect(app.model.inPanes).toBe(true);
    const tasks = drive('tasks');
    tasks.press('S');
    const open = { target: 'nightly-003', kind: 'shell', task: true, full: true };
    expect(tasks.effects).toContainEqual({ page: 'p0', effect: { do: 'console', open } });
  });
  test('row actions only warn when the list is empty', () => {
    const app = drive('cells', { rows: () => [] });
    for (const key of ['enter', 'd', 'r', 'c', 'space', 'V', 'Y', 'W']) {
      app.press(key);
      expect(app.model.flash?.level).toBe('warn');
      expect([app.model.stack.length, app.model.dialogs.length]).toEqual([1, 0]);
    }
  });
  test('copies the names of the marked rows', () => {
    const app = drive('instances');
    app.press('space', 'space', 'Y');
    const text = 'payments-worker/18\npayments-worker/36';
    expect(app.effects).toContainEqual({ page: 'p0', effect: { do: 'copy', text, what: '2 names' } });
  });
});

describe('column chooser', () => {
  test('hides, reorders and resets columns, and saves the choice', () => {
    const app = drive('cells');
    expect(screen(app)).toContain('ZONE');
    app.press('L', 'down', 'space', 'enter');
    expect(app.model.dialogs).toHaveLength(0);
    expect(screen(app)).not.toContain('ZONE');
    expect(app.model.settings.views?.cells?.columns).not.toContain('zone');
    app.press('L', 'down', '>', 'enter');
    expect(app.model.settings.views?.cells?.columns?.slice(0, 3)).toEqual([
      'cell',
      'hostMemoryPercent',
      'hostCpuPercent',
    ]);
    app.press('L', 'D', 'escape');
    expect(screen(app)).toContain('ZONE');
  });
  test('never hides the name column', () => {
    const app = drive('cells');
    app.press('L', 'space', 'enter');
    expect(screen(app)).toContain('host-01');
  });
});

describe('stale data', () => {
  const broken = { kind: 'broken', error: { code: 'Unavailable', message: 'no server answers' } } as const;
  test('stays visible with a timestamp and reason until fresh data arrives', () => {
    const app = drive('cells');
    app.send({ kind: 'data', page: 'p0', want: 'rows', data: broken });
    app.send({ kind: 'tick', now: (now + 42_000) as Millis });
    app.send({ kind: 'data', page: 'p0', want: 'rows', data: broken });
    expect(place(app)).toBe('as of 12:00: no server answers');
    expect(screen(app)).toContain('host-01');
    app.feed();
    expect(place(app)).not.toContain('as of');
  });
  test('is reported when the server itself is behind', () => {
    const app = drive('cells');
    const message = answerView(
      viewData.cells,
      queryOf(app) ?? { kind: 'cells', window: { start: 0, count: 10 } },
    );
    const stale = { ...message, stale: 'etcd is not responding' } as typeof message;
    app.send({ kind: 'data', page: 'p0', want: 'rows', data: { kind: 'view', message: stale } });
    expect(place(app)).toBe('as of 12:00: etcd is not responding');
  });
  test('has no timestamp if it was stale when the list opened', () => {
    const app = driveTui({
      size,
      now,
      rows: () => [],
      home: (pages) => pages.list({ kind: 'cells' }),
      answer: (query) => ({ ...answerView(viewData.cells, query), stale: 'no quorum' }) as ViewMessage,
    });
    app.feed();
    expect(place(app)).toBe('may be stale: no quorum');
  });
  test('shows progress while a long list is being sorted', () => {
    const app = drive('instances');
    const message = { type: 'building', seq: 2, done: 100_000, of: 250_000 } as const;
    app.send({ kind: 'data', page: 'p0', want: 'rows', data: { kind: 'view', message } });
    expect(place(app)).toBe('sorting, 40%');
  });
});

describe('while rows change', () => {
  const at = (ms: number): Millis => (now + ms) as Millis;
  const lrp = (name: string, health: string): ViewRow => ({ key: name, values: { lrp: name, health } });
  const names = (app: TuiApp): readonly string[] => screen(app).match(/[abc]{3}/g) ?? [];
  let rows: readonly ViewRow[] = [];
  const begin = (): TuiApp => {
    rows = [lrp('aaa', 'ok'), lrp('bbb', 'ok'), lrp('ccc', 'ok')];
    return drive('lrps', { rows: () => rows });
  };
  test('briefly flags a row whose state changed', () => {
    const app = begin();
    rows = [lrp('aaa', 'bad'), ...rows.slice(1)];
    app.feed();
    expect(screen(app)).toContain('✗ aaa~');
    app.send({ kind: 'tick', now: at(3_000) });
    expect(screen(app)).not.toContain('aaa~');
  });
  test('moves unhealthy rows to the top, but not right after a key press', () => {
    const app = begin();
    app.send({ kind: 'tick', now: at(10_000) });
    app.press('down');
    rows = [...rows.slice(0, 2), lrp('ccc', 'bad')];
    app.feed();
    expect(names(app)).toEqual(['aaa', 'bbb', 'ccc']);
    expect(screen(app)).toContain('✗ ccc');
    app.send({ kind: 'tick', now: at(12_000) });
    expect(names(app)[0]).toBe('aaa');
    app.send({ kind: 'tick', now: at(13_000) });
    expect(names(app)).toEqual(['ccc', 'aaa', 'bbb']);
    expect(screen(app)).toContain('>✓ bbb');
  });
  test('applies a requested sort immediately', () => {
    const app = begin();
    app.press('down', 'ctrl-n', 'O');
    expect(names(app)).toEqual(['ccc', 'bbb', 'aaa']);
  });
});

test('Ctrl-S saves the loaded rows with their range and the total', () => {
  const app = drive('instances', { rows: () => viewData.instances });
  app.press('ctrl-s');
  const save = app.effects.find((each) => 'effect' in each && each.effect.do === 'save');
  const text = save !== undefined && 'effect' in save && save.effect.do === 'save' ? save.effect.text : '';
  expect(text.split('\n')[0]).toMatch(/^INSTANCE +CELL/);
  expect(text).toContain('1-150 of 12,000');
});

test('draws a frame of the right size for any sequence of keys and data', () => {
  const keys = [...new Set(actionIds.flatMap((id) => actions[id].keys as readonly string[]))].filter(
    (key) => key !== 'ctrl-c',
  );
  const step = fc.oneof(
    { weight: 8, arbitrary: fc.record({ key: fc.constantFrom(...keys, 'a', '(', '5', 'backspace', 'z') }) },
    { weight: 2, arbitrary: fc.record({ keep: fc.func(fc.boolean()) }) },
    {
      weight: 1,
      arbitrary: fc.record({
        columns: fc.integer({ min: 1, max: 200 }),
        rows: fc.integer({ min: 1, max: 60 }),
      }),
    },
  );
  fc.assert(
    fc.property(fc.constantFrom(...viewKinds), fc.array(step, { maxLength: 40 }), (kind, steps) => {
      let keep: (key: string) => boolean = () => true;
      const app = drive(kind, {
        rows: (each) => viewData[each].slice(0, 200).filter(({ key }) => keep(key)),
      });
      for (const each of steps) {
        if ('key' in each) app.press(each.key);
        else if ('keep' in each) keep = each.keep as (key: string) => boolean;
        else app.send({ kind: 'resize', size: each });
        const frame = app.draw(darkTheme);
        expect(frame.characters).toHaveLength(app.model.size.columns * app.model.size.rows);
      }
    }),
    { numRuns: 60 },
  );
});
