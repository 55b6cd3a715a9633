/**
 * Golden screens of an update: its page, the history, the plan for a new image, and the lists during the rollout. After
 * a change, run `npm run golden -- -u` and review the diff.
 */
import { describe, expect, test } from 'vitest';
import type { RolloutView } from '../../src/api/updates/rollout-routes.ts';
import type { Page } from '../../src/tui/core/page.ts';
import type { PageFactories } from '../../src/tui/core/pages.ts';
import type { Size } from '../../src/tui/core/screen/key.ts';
import { asciiGlyphs, unicodeGlyphs } from '../../src/tui/core/screen/theme.ts';
import { roleTheme, screenText } from '../kit/tui/screen-text.ts';
import { driveTui, type TuiApp } from '../kit/tui/tui-app.ts';
import { clusterNow, clusterRows } from '../kit/tui/tui-cluster.ts';
import { instances, updateData, updatePlan, updatingStatus } from '../kit/tui/tui-update.ts';
import { answerView } from '../kit/tui/view-server.ts';

const sizes: readonly Size[] = [
  { columns: 80, rows: 24 },
  { columns: 132, rows: 43 },
  { columns: 200, rows: 50 },
];
const [small] = sizes as [Size];
const theme = roleTheme(unicodeGlyphs);

function open(
  home: (pages: PageFactories) => Page,
  size: Size = small,
  change: Partial<RolloutView> = {},
): TuiApp {
  const rows = clusterRows('healthy');
  const app = driveTui({
    size,
    now: clusterNow,
    rows: () => [],
    home,
    data: (want) => updateData(want, change),
    answer: (query) => answerView(query.kind === 'instances' ? instances : rows[query.kind], query),
  });
  app.send({ kind: 'status', status: updatingStatus(change), skewMs: 0 });
  return app;
}

async function golden(app: TuiApp, name: string, look = theme): Promise<void> {
  await expect(screenText(app.draw(look), look)).toMatchFileSnapshot(`screens/${name}.txt`);
}

/** Simulates the operator entering a new image and receiving the plan. */
function planned(size: Size): TuiApp {
  const app = open((pages) => pages.list({ kind: 'lrps' }), size, { phase: 'ended' });
  app.press('i', 'backspace', '1', 'enter');
  const page = app.model.dialogs.at(-1)?.key ?? '';
  app.send({ kind: 'answer', page, id: 'plan', value: updatePlan });
  return app;
}

describe.each(sizes)('at $columns by $rows', (size) => {
  const at = `${size.columns}x${size.rows}`;
  test('renders the update page', async () => {
    await golden(
      open((pages) => pages.update('shop-api'), size),
      `update-${at}`,
    );
  });
  test('renders the history page', async () => {
    await golden(
      open((pages) => pages.history('shop-api'), size),
      `history-${at}`,
    );
  });
  test('the plan for a new image', async () => {
    await golden(planned(size), `update-plan-${at}`);
  });
  test('the LRP and instance lists during an update', async () => {
    const scope = { guid: 'shop-api' };
    await golden(
      open((pages) => pages.list({ kind: 'lrps' }), size),
      `update-lrps-${at}`,
    );
    await golden(
      open((pages) => pages.list({ kind: 'instances', scope }), size),
      `update-instances-${at}`,
    );
  });
});

const problem = {
  code: 'crashed',
  index: 3,
  text: 'the replacement of shop-api/3 crashed: exited with status 1',
};
test('a failed update, in ASCII', async () => {
  const app = open((pages) => pages.update('shop-api'), small, { phase: 'returning', done: 4, problem });
  await golden(app, 'update-returning-ascii', roleTheme(asciiGlyphs));
});

test('a full definition, and the built-in editor', async () => {
  const app = open((pages) => pages.history('shop-api'));
  app.press('enter');
  await golden(app, 'definition');
  const edit = open((pages) => pages.list({ kind: 'lrps' }));
  edit.press('e');
  const page = edit.model.dialogs.at(-1)?.key ?? '';
  const error = { code: 'InvalidConfig', message: 'the editor "vi": failed to start' } as const;
  edit.send({ kind: 'failed', page, id: 'edit', error });
  await golden(edit, 'edit-built-in');
});
