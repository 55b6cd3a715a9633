import { expect, test } from 'vitest';
import { drivePage, type PageDriver } from '../../../../test/kit/tui/page-driver.ts';
import { stubPages } from '../../../../test/kit/tui/stub-pages.ts';
import { lrpView, updatePlan } from '../../../../test/kit/tui/tui-update.ts';
import { variableDialog } from './variable-dialog.ts';

const level = { name: 'LEVEL', value: 'info' };
const zone = { name: 'TZ', value: 'UTC' };

function ask(text: string): PageDriver {
  const driver = drivePage(
    variableDialog({ subject: { kind: 'lrp', guid: 'shop-api' }, values: {} }, stubPages),
  );
  const view = lrpView({ phase: 'ended' });
  const value = { ...view, desired: { ...view.desired, env: [level, zone] } };
  driver.send({ kind: 'data', want: 'lrp', data: { kind: 'answer', value } });
  driver.type(text);
  return driver;
}

test('lists the current variables', () => {
  expect(ask('').screen()).toMatch(/Current variables: LEVEL.*TZ/);
});

test.each([
  ['LEVEL=debug', [{ ...level, value: 'debug' }, zone], '--env LEVEL=debug'],
  ['OPTS=a=b c-', [level, zone, { name: 'OPTS', value: 'a=b c-' }], "--env 'OPTS=a=b c-'"],
  ['TZ=', [level, { ...zone, value: '' }], '--env TZ='],
  ['LEVEL-', [zone], '--env-rm LEVEL'],
])('%s is planned, and keeps the other variables', (text, env, flag) => {
  const driver = ask(text);
  expect(driver.press('enter')).toMatchObject([{ route: 'plan', input: { body: { change: { env } } } }]);
  driver.send({ kind: 'answer', id: 'plan', value: updatePlan });
  expect(driver.screen()).toContain(`skep update shop-api ${flag}`);
  expect(driver.press('enter')).toMatchObject([
    { route: 'startUpdate', input: { body: { change: { env } } } },
  ]);
});

test.each([
  ['LEVEL', 'use NAME=VALUE to set, or NAME- to remove'],
  ['LEVL-', 'variable "LEVL" is not set'],
  ['=1', 'the name must not be blank'],
  ['A B=1', 'the name must not contain "=", spaces or NUL'],
])('rejects %s', (text, reason) => {
  const driver = ask(text);
  driver.press('enter', 'enter');
  expect(driver.screen()).toContain(`variable: ${reason}`);
  expect(driver.effects.filter((effect) => effect.do === 'call')).toEqual([]);
});
