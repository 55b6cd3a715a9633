import { expect, test } from 'vitest';
import { drivePage, type PageDriver } from '../../../../test/kit/tui/page-driver.ts';
import type { SecretView } from '../../../api/secrets/secret-routes.ts';
import type { ActionId } from '../actions/actions.ts';
import type { Page } from '../page.ts';
import { secretsPage } from './secrets-page.ts';

const version = (number: number) => ({ number, at: 100_000, by: 'alice' });
const web = { guid: 'web', state: 'behind', why: 'its update failed: \x1b[2J' } as const;
const rows: SecretView[] = [
  { kind: 'file', name: 'app.conf', versions: [version(1)], users: [] },
  { kind: 'secret', name: 'db', versions: [version(2), version(1)], users: [{ ...web, versions: [1] }] },
];

function filled(page: Page, value = { rows }): PageDriver {
  const driver = drivePage(page);
  driver.send({ kind: 'data', want: 'secrets', data: { kind: 'answer', value } });
  return driver;
}

const act = (driver: PageDriver, ...all: ActionId[]) =>
  all.flatMap((action) => driver.send({ kind: 'action', action }))[0];

function opened(driver: PageDriver, ...all: ActionId[]): Page {
  const effect = act(driver, ...all);
  if (effect?.do === 'open') return effect.page;
  if (effect?.do === 'dialog') return effect.dialog;
  throw new Error(`nothing was opened: ${JSON.stringify(effect)}`);
}

test('lists a secret that failed to roll out first, with the reason and the fix', () => {
  const screen = filled(secretsPage()).screen();
  expect(screen).toMatch(/db +secret +2 .*web \(still on version 1\).*\n.*app\.conf/);
  expect(screen).toMatch(/because its update failed.*\n.*skep update web --secret db/);
  expect(screen).not.toContain('\x1b');
  expect(filled(secretsPage(), { rows: [] }).screen()).toContain(':secret set NAME');
});

test('only unused secrets and files can be removed', () => {
  const list = filled(secretsPage());
  expect(act(list, 'delete')).toMatchObject({
    do: 'flash',
    text: expect.stringContaining('secret db is in use by web'),
  });
  expect(drivePage(opened(list, 'down', 'delete')).screen()).toContain('skep file rm app.conf');
});

test('rolls back to the selected version', () => {
  const versions = filled(opened(filled(secretsPage()), 'enter'));
  expect(act(versions, 'returnSecret')).toMatchObject({
    text: expect.stringContaining('version 2 is already the latest'),
  });
  const dialog = drivePage(opened(versions, 'down', 'returnSecret'));
  expect(dialog.press('tab', 'enter')).toMatchObject([
    { route: 'setSecret', input: { body: { from: 1 } }, changes: true },
  ]);
});
