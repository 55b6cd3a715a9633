/** A form whose command runs in a pane. */
import { expect, test } from 'vitest';
import { unicodeGlyphs } from '../../src/tui/core/screen/theme.ts';
import { firstBackupDialog } from '../../src/tui/core/volumes/volume-dialogs.ts';
import { PaneWorld } from '../kit/tui/pane-world.ts';
import { roleTheme, screenText } from '../kit/tui/screen-text.ts';
import { driveTui } from '../kit/tui/tui-app.ts';
import { volumeViews } from '../kit/tui/tui-applications.ts';

const theme = roleTheme(unicodeGlyphs);

/** Submits the first-backup form, lets the command finish and closes its pane. */
async function backUp(code: number, output: string) {
  const world = new PaneWorld(async () => ({
    output: (async function* () {
      yield { data: new TextEncoder().encode(output) };
    })(),
    write: async () => undefined,
    resize: async () => undefined,
    exitCode: Promise.resolve(code),
  }));
  const app = driveTui({
    size: world.size,
    now: 0,
    rows: () => [],
    screens: world.consoles.screens,
    home(pages) {
      const list = pages.list({ kind: 'lrps' });
      const dialog = firstBackupDialog(volumeViews[0]!);
      const page = { ...list, wants: [], keys: { backUp: () => [{ do: 'dialog', dialog } as const] } };
      return { ...page, actions: () => [], on: () => ({ page: list }) };
    },
  });
  app.type('b/srv/x');
  app.press('enter', 'enter');
  world.workspace = app.model.workspace;
  world.sync();
  await world.settle();
  await world.clock.advance(2_000);
  app.press('enter');
  return app;
}

test('a failed first backup returns to the form with the input and the error', async () => {
  const app = await backUp(2, 'password: s3cret\r\nskep: /srv/x is not allowed\r\n  hint: take another\r\n');
  const screen = screenText(app.draw(theme), theme);
  expect(screen).toMatch(/to +\/srv\/x[^]*\/srv\/x is not allowed; hint: take another/);
  expect(screen).not.toContain('s3cret');
  app.type('y');
  app.press('enter', 'enter');
  expect(app.model.workspace.panes[0]?.request.args?.at(-1)).toBe('/srv/xy');
});

test('the form closes when its command has succeeded', async () => {
  expect((await backUp(0, 'done\r\n')).model).toMatchObject({ dialogs: [], inPanes: false });
});
