/** Tests the image update, rollback and cancel dialogs: the plan comes first, and the server detects stale requests. */
import { describe, expect, test } from 'vitest';
import { drivePage, type PageDriver } from '../../../../test/kit/tui/page-driver.ts';
import { stubPages } from '../../../../test/kit/tui/stub-pages.ts';
import { lrpView, rollout, updatePlan } from '../../../../test/kit/tui/tui-update.ts';
import type { RolloutView } from '../../../api/updates/rollout-routes.ts';
import type { Target } from '../actions/subject.ts';
import type { Effect } from '../page.ts';
import { abortDialog, imageDialog, rollbackDialog } from './update-dialog.ts';

const target: Target = { subject: { kind: 'lrp', guid: 'shop-api' }, values: {} };
const calls = (effects: readonly Effect[]) => effects.filter((effect) => effect.do === 'call');
const planned = { kind: 'answer', id: 'plan', value: updatePlan } as const;

function askImage(change: Partial<RolloutView> = { phase: 'ended' }): PageDriver {
  const driver = drivePage(imageDialog(target, stubPages));
  const data = { kind: 'answer', value: lrpView(change) } as const;
  driver.send({ kind: 'data', want: 'lrp', data });
  driver.send({ kind: 'data', want: 'shop-api', data });
  return driver;
}

describe('u', () => {
  test('prefills the current image and plans once the new one is entered', () => {
    const driver = askImage();
    expect(driver.screen()).toContain('registry.example.com/shop/shop-api:2.9.0');
    driver.press('backspace');
    driver.type('1');
    expect(driver.screen()).toContain('press Enter to see the plan');
    expect(calls(driver.effects)).toEqual([]);
    const image = 'registry.example.com/shop/shop-api:2.9.1';
    const request = { change: { image } };
    expect(calls(driver.press('enter'))).toMatchObject([
      { route: 'plan', input: { body: { kind: 'update', guid: 'shop-api', ...request } } },
    ]);
    expect(driver.press('enter')).toMatchObject([{ do: 'flash', text: 'waiting for the plan' }]);
    driver.send(planned);
    expect(driver.screen()).toContain('replaces 6 instances of shop-api, one at a time');
    expect(driver.screen()).toContain(`skep update shop-api --image`);
    expect(driver.press('enter')).toMatchObject([
      {
        route: 'startUpdate',
        input: { params: { guid: 'shop-api' }, body: { ...request, ifDefinition: 3 } },
      },
    ]);
    expect(driver.send({ kind: 'answer', id: 'do0', value: {} })).toMatchObject([
      { do: 'close' },
      { do: 'flash' },
      { do: 'open', page: { crumb: 'update ["shop-api"]' } },
    ]);
  });

  test('shows the error when the server rejects the plan request', () => {
    const driver = askImage();
    driver.press('enter');
    driver.send({
      kind: 'failed',
      id: 'plan',
      error: { code: 'ResourceConflict', message: 'a restart goes on' },
    });
    expect(driver.screen()).toMatch(/a restart goes on[^]*planning failed: see above/);
  });

  test('drops the plan when another image is typed', () => {
    const driver = askImage();
    driver.press('enter');
    driver.send(planned);
    driver.press('shift-tab', 'shift-tab');
    driver.type('9');
    expect(driver.screen()).not.toContain('replaces 6 instances');
  });

  test('rejects an invalid or unchanged image', () => {
    const driver = askImage();
    driver.type(':x');
    driver.press('enter');
    expect(driver.press('enter')).toMatchObject([{ do: 'flash', text: expect.stringMatching(/^image: /) }]);
    const same = askImage();
    same.press('enter');
    same.send({ ...planned, value: { ...updatePlan, differences: [] } });
    expect(same.press('enter')).toMatchObject([{ do: 'flash', text: 'no changes' }]);
  });

  test('supersedes an update in progress, with a warning', () => {
    const driver = askImage({});
    driver.press('enter');
    expect(driver.screen()).toContain('supersedes the update to version 4 started by maria');
    driver.send(planned);
    expect(driver.press('enter')).toMatchObject([{ input: { body: { takeOver: true } } }]);
  });

  test('replans after a conflicting update', () => {
    const driver = askImage();
    driver.press('enter');
    driver.send(planned);
    driver.press('enter');
    const message = 'shop-api is now at version 5, not 3: nothing was changed';
    const error = { code: 'ResourceConflict', message, field: 'ifDefinition' } as const;
    expect(driver.send({ kind: 'failed', id: 'do0', error })).toMatchObject([{ route: 'plan' }]);
    expect(driver.screen()).toContain('shop-api is now at version 5');
  });

  test('shows plan warnings and instances that must stop first', () => {
    const driver = askImage();
    driver.press('enter');
    const stopFirst = [
      { guid: 'shop-api', index: 2, from: 'host-c', code: 'no-room', reason: 'no room for two' },
    ];
    driver.send({
      ...planned,
      value: { ...updatePlan, stopFirst, warnings: ['cells hold different images'] },
    });
    expect(driver.screen()).toContain('shop-api/2 stops before the new one starts: no room for two');
    expect(driver.screen()).toContain('cells hold different images');
  });

  test('requires typing the name if the update deletes data', () => {
    const driver = askImage();
    driver.press('enter');
    driver.send({ ...planned, value: { ...updatePlan, deletes: ['/var/lib/shop'] } });
    expect(driver.screen()).toContain('deletes the data in /var/lib/shop');
    expect(driver.press('enter')).toMatchObject([{ do: 'flash', text: 'type shop-api to confirm' }]);
    driver.type('shop-api');
    expect(driver.press('enter')).toMatchObject([{ route: 'startUpdate' }]);
  });

  test('reports a missing LRP, and closes on Escape', () => {
    const error = { code: 'ResourceNotFound', message: 'service "shop-api" not found' } as const;
    const driver = drivePage(imageDialog(target, stubPages));
    expect(driver.screen()).toContain('loading details');
    expect(driver.send({ kind: 'data', want: 'lrp', data: { kind: 'broken', error } })).toMatchObject([
      { do: 'close' },
      { do: 'flash', text: error.message },
    ]);
    expect(drivePage(imageDialog(target, stubPages)).press('escape')).toEqual([{ do: 'close' }]);
  });
});

test('plans a rollback as soon as the dialog opens', () => {
  const driver = drivePage(rollbackDialog('shop-api', 2, stubPages));
  expect(calls(driver.send({ kind: 'shown' }))).toMatchObject([
    { input: { body: { kind: 'update', to: 2 } } },
  ]);
  driver.send(planned);
  expect(driver.screen()).toContain('skep rollback shop-api 2');
  driver.press('right');
  expect(driver.press('enter')).toMatchObject([{ route: 'startUpdate', input: { body: { to: 2 } } }]);
});

test('an update in progress is cancelled after confirmation', () => {
  const driver = drivePage(abortDialog('shop-api', rollout));
  expect(driver.screen()).toContain('Roll back to version 3 of shop-api on test?');
  expect(driver.press('enter')).toEqual([]);
  expect(driver.press('enter')).toMatchObject([
    { route: 'steerUpdate', input: { params: { guid: 'shop-api', order: 'abort' } } },
  ]);
});
