/** Tests that every list action either applies to all marked rows or reports that it needs a single row. */

import { expect, test } from 'vitest';
import { stubPages } from '../../../../test/kit/tui/stub-pages.ts';
import { driveTui } from '../../../../test/kit/tui/tui-app.ts';
import { now, viewData } from '../../../../test/kit/tui/tui-data.ts';
import type { ActionId } from '../actions/actions.ts';
import { contextOf, topOf } from '../app/app-model.ts';
import { perform } from '../keys.ts';
import type { Effect } from '../page.ts';
import { resourceActions } from '../resources/resource-actions.ts';
import { pageKeys } from '../resources/resource-keys.ts';

const cases = (
  [
    ['cells', 'host'],
    ['lrps', 'service'],
    ['instances', 'instance'],
    ['tasks', 'task'],
  ] as const
).flatMap(([list, kind]) =>
  (Object.keys(resourceActions[kind]) as ActionId[]).map((action) => [list, action] as const),
);

/** Serializes effects so they can be searched for row names. */
const said = (effects: readonly Effect[]): string =>
  effects
    .map((effect) => JSON.stringify(effect, (key, value) => (key === 'crumb' ? String(value) : value)))
    .join(' ');

test.each(cases)('%s: %s handles marked rows', (viewKind, action: ActionId) => {
  const app = driveTui({
    size: { columns: 80, rows: 24 },
    now,
    rows: (kind) => viewData[kind].slice(0, 5),
    home: (pages) => pages.list({ kind: viewKind }),
  });
  app.press('space', 'space', 'space', 'space');
  const { page } = topOf(app.model);
  const names = (page.marked ?? []).map(({ name }) => name);
  expect(names).toHaveLength(4);
  const effects = perform(pageKeys(page, stubPages, contextOf(app.model))[action] ?? '');
  expect(effects).not.toEqual([]);
  const text = said(effects);
  const takesOne = /works on a single row/.test(text);
  const isOfAll = names.every((name) => text.includes(name.split('/')[0] ?? name));
  // These actions open related resources, such as the instances' cells or the routes' LRP.
  const leadsElsewhere =
    action === 'cellOf' || action === 'owner' || /does not belong to a service/.test(text);
  expect({ action, text, is: takesOne || isOfAll || leadsElsewhere }).toMatchObject({ is: true });
});

test('opens one logs page, but four shell panes, for four marked instances', () => {
  const app = driveTui({
    size: { columns: 160, rows: 40 },
    now,
    rows: (kind) => viewData[kind].slice(0, 40),
    home: (pages) => pages.list({ kind: 'instances' }),
  });
  app.press('space', 'space', 'space', 'space', 'l');
  expect(app.model.stack.at(-1)?.page.kind).toBe('logs');
  expect(app.model.stack.at(-1)?.page.wants).toHaveLength(1);
  app.press('escape', 'S');
  expect(app.model.workspace.tabs).toHaveLength(1);
  expect(app.model.workspace.panes).toHaveLength(4);
});
