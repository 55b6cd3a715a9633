/** Commands typed in a console, after its prefix and a colon. */
import { expect, test } from 'vitest';
import { driveTui, type TuiApp } from '../../../../test/kit/tui/tui-app.ts';
import { now, viewData } from '../../../../test/kit/tui/tui-data.ts';
import { focusedPane } from './workspace-model.ts';

function inShell(line: string): TuiApp {
  const app = driveTui({
    size: { columns: 100, rows: 30 },
    now,
    rows: (kind) => viewData[kind].slice(0, 20),
    home: (pages) => pages.list({ kind: 'instances' }),
  });
  for (const text of ['shell web/3', line]) {
    app.press(...(app.model.inPanes ? ['ctrl-]', ':'] : [':']));
    app.type(text);
    app.press('enter');
  }
  return app;
}

test.each([
  ['why', 'why(web/3)'],
  ['logs', 'logs(web/3)'],
  ['cells', 'cells'],
])(':%s shows its page and keeps the console open', (line, crumb) => {
  const { model } = inShell(line);
  expect([model.stack.at(-1)?.page.crumb, model.inPanes]).toEqual([crumb, false]);
  expect(model.workspace.panes).toHaveLength(1);
});

test("a command without a name targets the console's instance", () => {
  expect(inShell('restart').model.dialogs[0]?.page.title).toContain('web/3');
});

test('a command without a page runs in a new tab', () => {
  const { model } = inShell('version');
  expect([model.inPanes, model.workspace.tabs.length]).toEqual([true, 2]);
  expect(focusedPane(model.workspace)?.request).toMatchObject({ kind: 'command', args: ['version'] });
});
