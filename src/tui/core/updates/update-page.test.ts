/** Tests the content and key bindings of the update and history pages. */
import { describe, expect, test } from 'vitest';
import { drivePage } from '../../../../test/kit/tui/page-driver.ts';
import { leadsTo, stubPages } from '../../../../test/kit/tui/stub-pages.ts';
import { clusterNow } from '../../../../test/kit/tui/tui-cluster.ts';
import {
  definitions,
  instances,
  lrpView,
  updateData,
  updatingStatus,
} from '../../../../test/kit/tui/tui-update.ts';
import { answerView } from '../../../../test/kit/tui/view-server.ts';
import type { RolloutView } from '../../../api/updates/rollout-routes.ts';
import type { ActionId } from '../actions/actions.ts';
import type { Page, PageContext } from '../page.ts';
import { historyPage } from './history-page.ts';
import { cutAlike } from './side-by-side.ts';
import { updatePage } from './update-page.ts';

const problem = { code: 'crashed', index: 3, text: 'the replacement of shop-api/3 crashed: exit 1' };

function fed(page: Page, change: Partial<RolloutView> = {}, context: Partial<PageContext> = {}) {
  const size = { columns: 120, rows: 40 };
  const driver = drivePage(page, { now: clusterNow, size, status: updatingStatus(change), ...context });
  for (const want of page.wants) {
    const all =
      want.kind === 'view'
        ? [{ kind: 'view' as const, message: answerView(instances, want.query) }]
        : updateData(want, change);
    for (const data of all) driver.send({ kind: 'data', want: want.id, data });
  }
  const act = (action: ActionId) => driver.send({ kind: 'action', action });
  return { driver, act, screen: () => driver.screen() };
}
const open = (change: Partial<RolloutView> = {}, context: Partial<PageContext> = {}) =>
  fed(updatePage('shop-api', stubPages), change, context);

describe('update page', () => {
  test('shows old and new settings and instances side by side', () => {
    const text = open().screen();
    expect(text).toMatch(/VERSION 3 +VERSION 4/);
    expect(text).toMatch(/memory +512 MiB +640 MiB/);
    expect(text).toMatch(/\/3 +✓ host-d +still serving +! host-d +not ready: GET \/ready/);
    expect(text).toMatch(/\/0 +✓ host-a +44 +398M/);
    expect(text).toMatch(/\/5 +✓ host-c +43 +391M/);
  });

  test('shows a reason only once, even if it is too long for its column', () => {
    expect(
      open({}, { size: { columns: 80, rows: 30 } })
        .screen()
        .match(/not ready/g),
    ).toHaveLength(1);
  });

  test.each([
    [{ phase: 'preparing', before: 'shop-api-before-4' }, 'Running pre-update task shop-api-before-4'],
    [
      { phase: 'canary', problem: { ...problem, text: 'look at it' } },
      'The update is awaiting your approval: look at it',
    ],
    [{ phase: 'watching', until: clusterNow + 60_000 }, 'Monitoring them until 22:13'],
    [{ phase: 'returning', problem }, `Rolling back to version 3: ${problem.text}`],
    [{ phase: 'ended', endedAt: clusterNow, problem, done: 6 }, '6 of 6 rolled back'],
    [{ kind: 'rollback', done: 6 }, '6 of 6 rolled back'],
    [{ phase: 'ended', endedAt: clusterNow }, 'Finished at 22:12'],
    [{ phase: 'ended', endedAt: clusterNow, problem }, `rolled back to version 3: ${problem.text}`],
  ])('%j', (change, said) => {
    expect(open(change).screen()).toContain(said);
  });

  test('pauses a running update and resumes a paused one', () => {
    const steer = (order: string) => [{ route: 'steerUpdate', input: { params: { order } }, changes: true }];
    expect(open().act('pauseUpdate')).toMatchObject(steer('pause'));
    expect(open({ phase: 'paused' }).act('pauseUpdate')).toMatchObject(steer('continue'));
    expect(open({ phase: 'canary' }).act('pauseUpdate')).toMatchObject(steer('continue'));
    expect(open({ phase: 'ended' }).act('pauseUpdate')).toMatchObject([{ do: 'flash' }]);
  });

  test('shows the error if the server rejects pausing or resuming', () => {
    const error = { code: 'ResourceNotFound', message: 'no update of "shop-api" is in progress' } as const;
    const effects = open().driver.send({ kind: 'failed', id: 'steer', error });
    expect(effects).toMatchObject([{ do: 'flash', level: 'error', text: error.message }]);
  });

  test('rollback cancels a running update, or returns to the old definition after it ends', () => {
    expect(leadsTo(open().act('rollback'))[0]).toMatch(/^abortDialog/);
    expect(leadsTo(open({ phase: 'ended' }).act('rollback'))).toEqual(['rollbackDialog ["shop-api",3]']);
    expect(open({ phase: 'returning' }).act('rollback')).toMatchObject([{ do: 'flash' }]);
  });

  test("opens the new instances' logs and the next update", () => {
    const [logs = ''] = leadsTo(open().act('logs'));
    expect(logs).toContain('{"lrp":"shop-api"},"definition":4');
    expect(open().act('nextUpdate')).toMatchObject([{ text: 'no other update is in progress' }]);
    const status = updatingStatus();
    const [first] = status.changes ?? [];
    const two = { ...status, changes: first === undefined ? [] : [first, { ...first, name: 'web' }] };
    expect(leadsTo(open({}, { status: two }).act('nextUpdate'))).toEqual(['update ["web"]']);
  });

  test.each([
    ['replacing', /\/3 +✓ host-d +still serving +! +waiting to start/],
    ['returning', /\/3 +! +waiting to start +✓ host-d +still serving/],
  ])('shows an unplaced replacement in the correct column: %s', (phase, shown) => {
    const { driver, screen } = open({ phase });
    const definition = phase === 'replacing' ? 3 : 4;
    const rows = instances
      .filter(({ key }) => key.startsWith('shop-api/3'))
      .map((row) => {
        const isWaiting = !row.key.endsWith('evacuating');
        const state = isWaiting ? { cell: '', state: 'UNCLAIMED', why: 'leaves host-d' } : {};
        return { ...row, values: { ...row.values, definition, ...state } };
      });
    const message = answerView(rows, { kind: 'instances', window: { start: 0, count: 9 } });
    driver.send({ kind: 'data', want: 'instances', data: { kind: 'view', message } });
    expect(screen()).toMatch(shown);
  });

  test('shows a restart with a single version', () => {
    const { screen, act } = open({ kind: 'restart', from: undefined, to: undefined });
    expect(screen()).toContain('restart   3 of 6 updated');
    expect(screen()).toMatch(/VERSION 4\n/);
    expect(screen()).toMatch(/\/5 +✓ host-c/);
    expect(act('rollback')).toMatchObject([{ do: 'flash' }]);
    expect(act('pauseUpdate')).toMatchObject([{ do: 'flash' }]);
  });

  test('shows the result after the server has dropped the update', () => {
    const [change] = updatingStatus({ done: 6, phase: 'ended' }).changes ?? [];
    const ended = change === undefined ? [] : [{ ...change, isSeen: false, endedAt: 0 }];
    const { driver, screen } = open({}, { ended });
    const { rollout: _gone, ...view } = lrpView();
    driver.send({ kind: 'data', want: 'lrp', data: { kind: 'answer', value: view } });
    expect(screen()).toContain('The last update replaced 6 of 6 instances');
  });
});

describe('history page', () => {
  const history = () => fed(historyPage('shop-api', stubPages));

  test('shows what the selected definition changed', () => {
    const { act, screen } = history();
    expect(screen()).toMatch(/4 +4m +maria +shop-api:2\.9\.0 +running +search without the old index/);
    expect(screen()).toMatch(/env SEARCH_URL +http:\/\/search:9200/);
    act('down');
    // Version 2 failed, so the comparison skips it.
    expect(screen()).toMatch(/VERSION 1 +VERSION 3/);
    act('bottom');
    expect(screen()).toMatch(/Rolling back to version 1 would change:[^]*VERSION 4 +VERSION 1[^]*2\.9\.0/);
  });

  test('rolls back to the selected version, or from the current one to the last working one', () => {
    const { act } = history();
    expect(act('rollback')).toMatchObject([{ do: 'dialog', dialog: { title: 'Roll back shop-api' } }]);
    act('down');
    act('down');
    expect(leadsTo(act('rollback'))).toEqual(['rollbackDialog ["shop-api",2]']);
    expect(leadsTo(act('enter'))[0]).toMatch(/^definition \["shop-api"/);
  });

  test('supports filtering and keeps its rows when the server is unreachable', () => {
    const { driver, screen } = history();
    driver.send({ kind: 'filter', text: 'tom' });
    expect(screen()).not.toContain('2.9.0 ');
    expect(screen()).toContain('VERSION 3');
    const error = { code: 'Unavailable', message: 'no server answers' } as const;
    driver.send({ kind: 'data', want: 'definitions', data: { kind: 'broken', error } });
    expect(screen()).toMatch(/STALE DATA, as of .*: no server answers/);
    expect(screen()).toContain('tom');
  });

  test('handles an LRP with only one definition', () => {
    const driver = drivePage(historyPage('web', stubPages));
    const value = {
      revision: 1,
      definitions: definitions.slice(-1).map((one) => ({ ...one, isWanted: true })),
    };
    driver.send({ kind: 'data', want: 'definitions', data: { kind: 'answer', value } });
    expect(driver.screen()).toContain('No known good version before 1');
  });
});

test('cutAlike trims the common prefix of long texts to show the difference', () => {
  const [old, fresh] = cutAlike(`${'a'.repeat(60)}:1.0`, `${'a'.repeat(60)}:1.1`, 20);
  expect([old.length, fresh.length]).toEqual([20, 20]);
  expect([old, fresh]).toEqual([expect.stringMatching(/^…a+:1\.0$/), expect.stringMatching(/^…a+:1\.1$/)]);
  expect(cutAlike('web:1', 'web:2', 20)).toEqual(['web:1', 'web:2']);
  expect(cutAlike('', 'x'.repeat(40), 20)).toEqual(['', 'x'.repeat(40)]);
});
