import { expect, test } from 'vitest';
import { drivePage } from '../../../../test/kit/tui/page-driver.ts';
import type { Target } from '../actions/subject.ts';
import { forwardDialog, forwardsPage, type ShownForward, wholeTarget } from './forward-pages.ts';

const dialogOf = (target: Target) => drivePage(forwardDialog(target));

const web = { kind: 'instance', guid: 'web', index: 1 } as const;

test.each([
  [{ ports: '10.0.0.1:20001→80,20002→443' }, 'skep forward web/1 8080:80'],
  [{ connect: 'db:5432' }, 'skep forward web/1 5432'],
  [{}, 'skep forward web/1 PORT'],
])('the dialog suggests the first port in %o', (values, command) => {
  expect(dialogOf({ subject: web, values }).screen()).toContain(command);
});

test("the dialog suggests an instance's exposed port unless one was already typed", () => {
  const exposed = [{ containerPort: 5_432, hostPort: 20_001, protocol: 'tcp' }];
  const data = { kind: 'answer', value: { rows: [{ netInfo: { ports: [], exposed } }] } } as const;
  const screenAfter = (typed: string) => {
    const dialog = dialogOf({ subject: { kind: 'lrp', guid: 'db' }, values: {} });
    dialog.type(typed);
    dialog.send({ kind: 'data', want: 'ports', data });
    return dialog.screen();
  };
  expect(screenAfter('')).toContain('skep forward db 5432');
  expect(screenAfter('81')).toContain('skep forward db 81');
});

test('the dialog starts a forward for valid ports and rejects invalid ones', () => {
  const effectsOf = (ports: string) => {
    const dialog = dialogOf({ subject: { kind: 'task', guid: 'night' }, values: {} });
    dialog.type(ports);
    return dialog.press('enter', 'enter');
  };
  expect(effectsOf('9000:')).toMatchObject([{ do: 'flash', level: 'warn' }]);
  expect(effectsOf('9000:80')).toContainEqual({
    do: 'forward',
    id: 'do0',
    request: { target: 'night', task: true, local: 9_000, remote: 80 },
  });
});

test('the list shows each forward with its error, and stops the selected one', () => {
  const page = drivePage(forwardsPage(), { size: { columns: 120, rows: 20 } });
  const db = { target: 'db', task: false, local: 15_432, remote: 5_432, instance: 'db/0', connections: 2 };
  const value: ShownForward[] = [{ ...db, startedAt: 0, trouble: 'nothing is listening on port 5432' }];
  page.send({ kind: 'data', want: 'forwards', data: { kind: 'answer', value } });
  expect(page.screen()).toMatch(/127\.0\.0\.1:15432 +db:5432 +db\/0 +2 .*nothing is listening/);
  expect(page.send({ kind: 'action', action: 'endForward' })).toEqual([{ do: 'endForward', local: 15_432 }]);
});

test('resolves an unambiguous short name, preferring an exact LRP name', () => {
  const lrps = ['shop_db', 'shop_web', 'blog_web', 'shop_cache', 'cache', 'my_old_api'].map((guid) => ({
    guid,
    domain: guid.split('_')[0] ?? '',
  }));
  const meant = ['db', 'db/1', 'cache', 'shop_web', 'api'].map((typed) => wholeTarget(typed, lrps));
  expect(meant).toEqual(['shop_db', 'shop_db/1', 'cache', 'shop_web', 'api']);
  expect(() => wholeTarget('web', lrps)).toThrow('"web" is ambiguous: it matches shop_web, blog_web');
});
