/** Marked rows: each action of each list is about all of them, or says that it takes one. */
import { expect, test } from 'vitest';
import { stubPages } from '../../../../test/kit/tui/stub-pages.ts';
import { driveTui } from '../../../../test/kit/tui/tui-app.ts';
import { now, viewData } from '../../../../test/kit/tui/tui-data.ts';
import { viewKinds } from '../../../api/views/view-shapes.ts';
import { type ActionId, moving, tabling } from '../actions.ts';
import type { Effect } from '../page.ts';
import { subjectName } from '../subject.ts';
import { listKinds } from './view-kinds.ts';
import { rowAction } from './view-row-actions.ts';

const cases = viewKinds.flatMap((kind) =>
  listKinds[kind].actions
    // The list of forwards is about no row.
    .filter((action) => !moving.includes(action) && !tabling.includes(action) && action !== 'forwards')
    .map((action) => [kind, action] as const),
);

/** What an effect says of the rows, in one text. */
const said = (effects: readonly Effect[]): string =>
  effects
    .map((effect) => JSON.stringify(effect, (key, value) => (key === 'crumb' ? String(value) : value)))
    .join(' ');

test.each(cases)('%s: %s', (viewKind, action: ActionId) => {
  const kind = listKinds[viewKind];
  const rows = viewData[viewKind].filter((row) => kind.subjectOf(row) !== undefined).slice(0, 4);
  const [row] = rows;
  if (row === undefined || rows.length < 4) throw new Error(`the test data has too few ${viewKind}`);
  const names = rows.map((each) => subjectName(kind.subjectOf(each) ?? { kind: 'lrp', guid: '' }));
  const effects = rowAction(action, { kind, pages: stubPages, row, rows }) ?? [];
  expect(effects).not.toEqual([]);
  const text = said(effects);
  const takesOne = /takes one row/.test(text);
  const isOfAll = names.every((name) => text.includes(name.split('/')[0] ?? name));
  // The cells of four instances, or the LRP that four routes lead to.
  const leadsElsewhere =
    action === 'cellOf' || action === 'owner' || /belongs to no LRP|no logs of cells/.test(text);
  expect({ action, text, is: takesOne || isOfAll || leadsElsewhere }).toMatchObject({ is: true });
});

test('the shells of four marked instances stand side by side, and the logs of four are one page', () => {
  const app = driveTui({
    size: { columns: 160, rows: 40 },
    now,
    rows: (kind) => viewData[kind].slice(0, 40),
    home: (pages) => pages.list({ kind: 'instances' }),
  });
  app.press('space', 'space', 'space', 'space', 'l');
  expect(app.model.stack.at(-1)?.page.kind).toBe('logs');
  expect(app.model.stack.at(-1)?.page.wants).toHaveLength(1);
  app.press('escape', 's');
  expect(app.model.workspace.tabs).toHaveLength(1);
  expect(app.model.workspace.panes).toHaveLength(4);
});
