/** Tests the `:` prompt: commands, abbreviations, errors and completion. */
import { describe, expect, test } from 'vitest';
import { driveTui, type TuiApp, testShell } from '../../../../test/kit/tui/tui-app.ts';
import { now, viewData } from '../../../../test/kit/tui/tui-data.ts';
import { actionIds, actions } from '../actions/actions.ts';
import { focusedPane } from '../consoles/workspace-model.ts';
import type { ListRequest } from '../pages.ts';
import { frameText } from '../screen/frame.ts';
import { commands } from './command-table.ts';
import { commandLanguage } from './commands.ts';

const drive = (kind: ListRequest['kind'] = 'cells', readOnly = false): TuiApp =>
  driveTui({
    size: { columns: 80, rows: 24 },
    now,
    rows: (each) => viewData[each].slice(0, 40),
    home: (pages) => pages.list({ kind }),
    settings: { readOnly },
  });
const run = (line: string, kind: ListRequest['kind'] = 'cells', readOnly = false): TuiApp => {
  const app = drive(kind, readOnly);
  app.press(':');
  app.type(line);
  app.press('enter');
  return app;
};
const completions = (line: string, { model, pages }: TuiApp) =>
  commandLanguage(pages, testShell).completeCommand(line, model);
const top = ({ model }: TuiApp) => model.stack.at(-1)?.page;

test.each([
  ['cells', 'cells', 'cells'],
  ['c', 'cells', 'cells'],
  [':lrps', 'lrps', 'LRPs'],
  ['l', 'lrps', 'LRPs'],
  ['inst web', 'instances', 'instances of web'],
  ['instances cell=host-02', 'instances', 'instances on host-02'],
  ['inst host-02', 'instances', 'instances on host-02'],
  ['inst cell:host-99', 'instances', 'instances on host-99'],
  ['i', 'instances', 'instances'],
  ['po web', 'instances', 'instances of web'],
  ['t', 'tasks', 'tasks'],
  ['route-data web', 'routes', 'routes of web'],
  ['events web/2', 'events', 'events of web/2'],
  ['brain', 'text', 'brain'],
  ['INSTA web', 'instances', 'instances of web'],
  ['skep logs web/0 --previous', 'logs', 'previous logs of web/0'],
  [':skep why web', 'text', 'why web'],
])(':%s opens %s', (line, kind, title) => {
  expect([top(run(line))?.kind, top(run(line))?.title]).toEqual([kind, title]);
});

test.each([
  ['lrps /web (a|b)', 'web (a|b)'],
  ['inst web /!RUN', '!RUN'],
  ['events /-l a=b & x', '-l a=b & x'],
])(':%s opens with its filter', (line, filter) => expect(top(run(line))?.filter).toBe(filter));

test.each([
  ['scale web 5', 'Scale web'],
  ['drain host-02', 'Drain host-02'],
  ['cordon host-02 host-03', '2 hosts'],
  ['stop web', 'web'],
  ['delete web/2', 'web/2'],
])(':%s opens a dialog', (line, title) => {
  const { model } = run(line);
  expect(model.dialogs).toHaveLength(1);
  expect(model.dialogs[0]?.page.title.toLowerCase()).toContain(title.toLowerCase());
});

test.each([
  ['celsl', 'unknown command "celsl"', 'did you mean "cells"?'],
  ['s', '"s" is ambiguous', 'more of the name'],
  ['cells host-1 nonsense', 'does not accept "nonsense"', 'filters start with /'],
  ['theme drak', 'unknown theme "drak"', 'did you mean dark?'],

  ['agent', '":agent" is not available in the UI', '"skep agent" in a shell'],
  ['version "web', 'unterminated quote', 'version "web'],
  ['theme -x', 'does not accept "-x"', ':theme'],
  ['logs web /error', 'does not accept a filter', ':logs [NAME'],
  ['scale web 3 4', 'does not accept "4"', ':scale [NAME [N]]'],
  ['scale 4', 'applies to a service, not a host', 'press . for actions'],
  ['why web api', 'does not accept "api"', ':why [NAME]'],
  ['set wide on off', 'does not accept "off"', ':set'],
  ['pulses web', 'does not accept "web"', 'this command takes no arguments'],
])(':%s shows an error with a hint', (line, text, hint) => {
  const { flash, stack } = run(line).model;
  expect(flash?.text).toContain(text);
  expect(flash?.hint).toContain(hint);
  expect(stack).toHaveLength(1);
});

test.each([
  ['version', ['version']],
  ['backup ls', ['backup', 'ls']],
  ['server add "host 4" --force', ['server', 'add', 'host 4', '--force']],
  ['logs web -x', ['logs', 'web', '-x']],
  ['scale web 4 --detach', ['scale', 'web', '4', '--detach']],
  ['rm web --yes', ['rm', 'web', '--yes']],
  ['cell drain host-02 --stop', ['cell', 'drain', 'host-02', '--stop']],
  ['exec web psql', ['exec', 'web', 'psql']],
  ['exec web /bin/ash', ['exec', 'web', '/bin/ash']],
  ['vers', ['version']],
])(':%s runs the CLI command in a pane', (line, args) => {
  const { effects, model } = run(line);
  expect(model.flash).toBeUndefined();
  expect(effects).toEqual([]);
  expect(model.workspace.tabs).toHaveLength(1);
  expect(focusedPane(model.workspace)?.request).toMatchObject({ kind: 'command', args });
});

test('read-only mode runs only read-only commands', () => {
  const kindOf = (line: string) => focusedPane(run(line, 'cells', true).model.workspace)?.request.kind;
  expect(kindOf('backup ls')).toBe('command');
  expect(kindOf('backup restore x')).toBeUndefined();
  expect(run('backup restore x', 'cells', true).model.flash?.text).toContain('read-only');
});

test.each([
  ['top', 'instances', 'instances'],
  ['top web', 'instances', 'instances of web'],
  ['top cells', 'cells', 'cells'],
  ['ps', 'lrps', 'LRPs'],
  ['ps web', 'instances', 'instances of web'],
  ['logs web odd', 'logs', 'logs of web, odd'],
  ['cell ls', 'cells', 'cells'],
  ['cell show host-02', 'cell', 'host host-02'],
])('the CLI command :%s opens the equivalent page', (line, kind, title) => {
  expect([top(run(line))?.kind, top(run(line))?.title]).toEqual([kind, title]);
});

test.each([
  ['rm web', 'remove'],
  ['delete web', 'remove'],
  ['task rm nightly', 'cancel'],
  ['cell drain host-02', 'drain'],
  ['restart web', 'restart'],
])(':%s opens the same dialog as its key', (line, word) => {
  expect(run(line).model.dialogs[0]?.page.title.toLowerCase()).toContain(word);
});

test('a name selects its row, and an unknown name shows a message', () => {
  const app = run('cells host-05');
  app.press('enter');
  expect(top(app)?.title).toBe('host host-05');
  expect(run('cells host-99').model.flash?.text).toBe('host-99 not found in cells');
  expect(top(run('inst web/2'))?.kind).toBe('instance');
});

test('read-only mode rejects changes', () => {
  const { model } = run('drain host-02', 'cells', true);
  expect(model.dialogs).toHaveLength(0);
  expect(model.flash?.text).toContain('read-only');
});

test('commands change settings and run actions', () => {
  expect(run('theme mono').model.settings.theme).toBe('mono');
  expect(run('set times utc').model.settings.times).toBe('utc');
  expect(run('ro').model.settings.readOnly).toBe(true);
  expect(run('q').effects.map((each) => 'effect' in each && each.effect.do)).toContain('quit');
  expect(top(run('messages'))?.kind).toBe('messages');
  expect(run('ctx').model.flash).toMatchObject({
    text: expect.stringContaining('cluster prod'),
    hint: 'use ":ctx NAME" to switch to staging',
  });
});

describe('switching contexts', () => {
  const asked = ({ effects }: TuiApp) => effects.flatMap((each) => ('effect' in each ? [each.effect] : []));
  test('switches by name, but not to an unknown or the current context', () => {
    expect(asked(run('ctx staging'))).toContainEqual({ do: 'context', name: 'staging' });
    expect(run('ctx stagin').model.flash).toMatchObject({ text: 'context "stagin" not found' });
    expect(asked(run('ctx prod'))).toEqual([]);
    expect(completions('ctx s', run('cells'))).toEqual(['ctx set', 'ctx show', 'ctx staging']);
  });
  test('prompts first if consoles are open', () => {
    const app = drive();
    const command = (line: string) => {
      app.press(':');
      app.type(line);
      app.press('enter');
    };
    command('shell web/0');
    app.press('ctrl-]', 'q');
    command('ctx staging');
    expect(frameText(app.draw())).toContain('Your console stays open on');
    app.press('enter', 'tab', 'enter');
    expect(app.model.dialogs).toEqual([]);
    expect(asked(app)).toEqual([]);
    command('ctx staging');
    app.press('right', 'enter');
    expect(asked(app)).toContainEqual({ do: 'context', name: 'staging' });
  });
});

test('resolves a host name without a kind prefix', () => {
  expect(top(run('cell host-02'))?.kind).toBe('cell');
  const { model } = run('drain host-02', 'cells');
  expect(model.dialogs[0]?.page.title).toContain('host-02');
});

test("every action's command exists and command names are unique", () => {
  const words = commands.flatMap(({ names }) => names);
  expect(new Set(words).size).toBe(words.length);
  for (const id of actionIds) {
    const { command } = actions[id];
    if (command !== undefined) expect(words).toContain(command);
  }
});

describe('completion', () => {
  const complete = (line: string, kind: ListRequest['kind'] = 'cells') => completions(line, drive(kind));
  test('completes commands, flags and names on the page', () => {
    expect(complete('ce')).toEqual(['cells', 'cell', 'cert']);
    expect(complete('cell d')).toEqual(['cell drain']);
    expect(complete('backup ')).toContain('backup restore');
    expect(complete('backup save --')).toEqual(['backup save --timeout']);
    expect(complete('restart host-01 --')).toEqual(['restart host-01 --timeout']);
    expect(complete('drain host-0').slice(0, 2)).toEqual(['drain host-01', 'drain host-02']);
    expect(complete('theme m')).toContain('theme mono');
    expect(complete('nothing-like-it')).toEqual([]);
    expect(complete('cells /ho')).toEqual([]);
  });
  test('Right accepts the suggestion and Tab cycles through completions', () => {
    const app = drive();
    app.press(':');
    app.type('drain host-0');
    expect(app.model.prompt?.ghost).toBe('1');
    app.press('right');
    expect(app.model.prompt?.editor.text).toBe('drain host-01');
    app.press('backspace', 'tab', 'tab');
    expect(app.model.prompt?.editor.text).toBe('drain host-02');
    app.press('shift-tab');
    expect(app.model.prompt?.editor.text).toBe('drain host-01');
  });
  test('lists history entries after other completions', () => {
    const app = drive();
    app.press(':');
    app.type('inst web');
    app.press('enter', ':');
    app.type('in');
    expect(app.model.prompt?.ghost).toBe('stances');
    app.press('tab', 'tab');
    expect(app.model.prompt?.editor.text).toBe('inst web');
  });
});

test('shows a command error until the next key press', () => {
  const app = run('sclae web 3');
  const foot = (): string => frameText(app.draw()).split('\n').at(-1) ?? '';
  expect(foot()).toContain('unknown command "sclae"');
  app.press('j');
  expect(foot()).not.toContain('sclae');
});

test(":scale with only a number targets the console's service", () => {
  const app = run('shell web/2');
  app.press('ctrl-]', ':');
  app.type('scale 4');
  app.press('enter');
  expect(frameText(app.draw())).toMatch(/Scale web .*to 4/s);
});

test(':logs and :shell reach a sidecar', () => {
  expect(top(run('logs web/0:cache'))?.wants).toContainEqual(
    expect.objectContaining({
      request: expect.objectContaining({ target: { instance: 'web/0' }, sidecar: 'cache' }),
    }),
  );
  expect(focusedPane(run('shell web:cache').model.workspace)?.request.args).toEqual(['exec', 'web:cache']);
});

describe('consoles in read-only mode', () => {
  test.each(['sh web', 'sh web:proxy', 'sh cell:host-01', 'sh task:one', 'exec web -- true'])(
    ':%s does not open a console',
    (line) => {
      const { model } = run(line, 'cells', true);
      expect([model.workspace.panes, model.prompt]).toEqual([[], undefined]);
      expect(model.flash?.text).toContain('read-only');
    },
  );

  test.each(['$', 'S'])('the %s key does not open a console', (key) => {
    const app = drive('instances', true);
    app.press(key);
    expect([app.model.workspace.panes, app.effects]).toEqual([[], []]);
    expect(app.model.flash?.text).toContain('read-only');
  });

  test('an existing shell cannot receive input, be duplicated or be closed', () => {
    const app = run('sh web/0');
    const switchMode = () => app.press('ctrl-]', ':', 'r', 'o', 'enter');
    switchMode();
    app.press('x', 'ctrl-]', 'c', 'ctrl-]', 'r', 'ctrl-]', 'x', 'y');
    app.send({ kind: 'paste', text: 'rm x' });
    expect([app.model.workspace.panes.length, app.effects]).toEqual([1, []]);
    switchMode();
    app.press('x');
    expect(app.effects).toMatchObject([{ pane: { do: 'input' } }]);
  });

  test('allows attaching to a process and typing into a read-only command', () => {
    expect(run('attach web/0', 'cells', true).model.workspace.panes).toHaveLength(1);
    const app = run('doctor', 'cells', true);
    app.press('q');
    expect(app.effects).toMatchObject([{ pane: { do: 'input' } }]);
  });
});
