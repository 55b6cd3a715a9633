/** Tests the tree page: lazy loading, cursor tracking and key bindings. */
import { describe, expect, test } from 'vitest';
import { drivePage } from '../../../../test/kit/tui/page-driver.ts';
import { leadsTo } from '../../../../test/kit/tui/stub-pages.ts';
import type { ViewRow } from '../../../api/views/view-shapes.ts';
import type { Subject } from '../actions/subject.ts';
import { unfoldedMax } from '../lists/view-events.ts';
import { treePage } from './tree-page.ts';

const rows = (want: string, all: readonly ViewRow[], matched = all.length) => {
  const message = {
    type: 'rows',
    seq: 1,
    revision: 1,
    stale: '',
    total: matched,
    matched,
    counts: {},
  } as const;
  return {
    kind: 'data',
    want,
    data: { kind: 'view', message: { ...message, start: 0, rows: all } },
  } as const;
};
const lrp = (key: string, state = 'ok'): ViewRow => ({ key, values: { state, running: 2, desired: 2 } });
const instance = (key: string, state = 'RUNNING'): ViewRow => ({
  key,
  values: { state, cell: 'host-1', reason: state === 'RUNNING' ? '' : 'out of memory', ports: '80>2000' },
});

function open(subject?: Subject) {
  const driver = drivePage(treePage(subject), { size: { columns: 70, rows: 12 } });
  const act = (...actions: readonly string[]) =>
    actions.flatMap((action) => leadsTo(driver.send({ kind: 'action', action: action as 'up' })));
  return { driver, act, wants: () => driver.page.wants.map(({ id }) => id) };
}

describe('tree of all services', () => {
  test('requests instances when a node is expanded and drops them when it is collapsed', () => {
    const { driver, act, wants } = open();
    driver.send(rows('rows', [lrp('api'), lrp('web')]));
    expect(wants()).toEqual(['rows']);
    act('down', 'fold');
    expect(wants()).toEqual(['rows', 'lrp web']);
    driver.send(rows('lrp web', [instance('web/0'), instance('web/1', 'CRASHED')]));
    expect(driver.screen()).toMatch(/web\/1 +CRASHED +host-1 .*out of memory/);
    act('left');
    expect(wants()).toEqual(['rows']);
    expect(driver.screen()).not.toContain('web/1');
  });
  test('limits the number of expanded nodes', () => {
    const { driver, act, wants } = open();
    driver.send(
      rows(
        'rows',
        Array.from({ length: 20 }, (_, i) => lrp(`lrp-${i}`)),
      ),
    );
    for (let i = 0; i < 12; i += 1) act('right', 'down');
    expect(wants().length).toBe(unfoldedMax + 1);
  });
  test('shows when the instance list of a large LRP is truncated', () => {
    const { driver, act } = open();
    driver.send(rows('rows', [lrp('web')]));
    act('right');
    driver.send(rows('lrp web', [instance('web/0')], 100_000));
    expect(driver.screen()).toContain('the first 1 of 100,000');
  });
  test('handles an empty cluster and an unreachable one', () => {
    const { driver, act } = open();
    expect(driver.screen()).toContain('loading tree');
    driver.send(rows('rows', []));
    expect(driver.screen()).toContain('nothing to show');
    expect(act('enter', 'fold', 'down', 'logs')).toEqual([]);
    driver.pass(3_000);
    driver.send(rows('rows', [lrp('web')]));
    const error = { code: 'Unavailable', message: 'no server answers' } as const;
    driver.send({ kind: 'data', want: 'rows', data: { kind: 'broken', error } });
    expect(driver.screen()).toMatch(/web .*2 of 2 running/);
    expect(driver.screen()).toContain('no server answers');
  });
  test('reports an invalid filter', () => {
    const { driver } = open();
    driver.send({ kind: 'filter', text: '(' });
    const refused = { type: 'refused', seq: 1, message: 'missing closing )' } as const;
    driver.send({ kind: 'data', want: 'rows', data: { kind: 'view', message: refused } });
    expect(driver.screen()).toContain('missing closing )');
  });
});

describe('tree of one resource', () => {
  test("shows a cell's LRPs and instances in collapsible branches", () => {
    const { driver, act } = open({ kind: 'cell', id: 'host-1' });
    driver.send(rows('rows', [instance('api/0'), instance('web/0'), instance('web/4', 'CRASHED')]));
    expect(driver.screen()).toMatch(/host-1 +2 of 3 running/);
    expect(driver.screen()).toMatch(/web +1 of 2 running/);
    act('left');
    expect(driver.screen()).not.toContain('api');
    act('fold');
    expect(driver.screen()).toContain('api');
  });
  test('the cursor follows its node', () => {
    const { driver, act } = open({ kind: 'lrp', guid: 'web' });
    driver.send(rows('rows', [instance('web/0'), instance('web/2')]));
    act('down', 'down');
    driver.send(rows('rows', [instance('web/0'), instance('web/1'), instance('web/2')]));
    expect(act('enter')).toEqual(['instance [{"kind":"instance","guid":"web","index":2}]']);
  });
  test('starts with the cursor on the given instance', () => {
    const { driver, act } = open({ kind: 'instance', guid: 'web', index: 1 });
    driver.send(rows('rows', [instance('web/0'), instance('web/1')]));
    expect(act('why')).toEqual(['why [{"kind":"instance","guid":"web","index":1}]']);
  });
  test.each([
    ['enter', 'list [{"kind":"instances","scope":{"guid":"web"}}]'],
    ['describe', 'describe [{"kind":"lrp","guid":"web"}]'],
    ['events', 'events [{"kind":"lrp","guid":"web"}]'],
    ['logs', 'logs [{"target":{"lrp":"web"},"tail":200,"previous":false}]'],
    ['copy', 'copy'],
    ['escape', 'back'],
  ])('the %s action opens %s', (action, crumb) => {
    const { driver, act } = open({ kind: 'lrp', guid: 'web' });
    driver.send(rows('rows', [instance('web/0')]));
    expect(act(action)).toEqual([crumb]);
  });
  test('the logs of a cell open in a pane', () => {
    const { driver, act } = open({ kind: 'cell', id: 'host-1' });
    driver.send(rows('rows', [instance('web/0')]));
    expect(act('logs')).toEqual(['command skep logs --host host-1 -f']);
  });
});
