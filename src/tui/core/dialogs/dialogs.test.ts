/** Tests what dialogs preview, which requests they send, and how they guard against accidental changes. */
import { describe, expect, test } from 'vitest';
import { buildDesired } from '../../../../test/kit/builders.ts';
import { drivePage } from '../../../../test/kit/tui/page-driver.ts';
import { clusterStatus } from '../../../../test/kit/tui/tui-data.ts';
import type { Target } from '../actions/subject.ts';
import type { Effect } from '../page.ts';
import { cordonDialog, uncordonDialog } from './cordon-dialog.ts';
import { deleteDialog } from './delete-dialog.ts';
import { deadlineOf, drainDialog } from './drain-dialog.ts';
import { restartDialog } from './restart-dialog.ts';
import { amountOf, scaleDialog, stopDialog } from './scale-dialog.ts';

const lrp = (guid: string, desired: number): Target => ({
  subject: { kind: 'lrp', guid },
  values: { desired, running: desired },
});
const cell = (id: string, state = 'ready'): Target => ({ subject: { kind: 'cell', id }, values: { state } });
const calls = (effects: readonly Effect[]) => effects.filter((effect) => effect.do === 'call');
const shown = { kind: 'shown' } as const;

const plan = {
  summary: 'web gets 2 more instances; 1 finds no place',
  moves: [{ guid: 'web', index: 3, to: 'host-2' }],
  stops: [],
  unplaced: [
    {
      guid: 'web',
      index: 4,
      refusal: {
        message: 'no cell has enough memory',
        cells: 3,
        counts: { memory: 3 },
        nearest: { cellId: 'host-1', lacks: '128 MB' },
        change: 'memory 384 MB',
      },
    },
  ],
  tasks: 0,
};

describe('scale', () => {
  test.each([
    ['5', 3, 5],
    ['+2', 3, 5],
    ['-1', 3, 2],
    ['-9', 3, 0],
    ['x2', 3, 6],
    ['+2', undefined, undefined],
    ['seven', 3, undefined],
    ['1e3', 3, undefined],
  ])('%s applied to %s gives %s', (text, now, wanted) => {
    expect(amountOf(text, now)).toBe(wanted);
  });

  test('plans the typed count and shows unschedulable instances before changing anything', () => {
    const driver = drivePage(scaleDialog([lrp('web', 3)]));
    driver.send(shown);
    expect(driver.effects).toEqual([]);
    driver.type('5');
    expect(calls(driver.effects)).toEqual([
      {
        do: 'call',
        id: 'plan',
        route: 'plan',
        input: { body: { kind: 'scale', guid: 'web', instances: 5 } },
        changes: false,
      },
    ]);
    driver.send({ kind: 'answer', id: 'plan', value: plan });
    expect(driver.screen()).toContain('web from 3 to 5');
    expect(driver.screen()).toContain('cannot schedule web/4: no cell has enough memory; the closest match');
    expect(driver.screen()).toContain('starts on host-2: web/3');
    expect(driver.screen()).toContain('Scale web on test?');
    expect(driver.screen()).toContain('skep scale web 5');
  });

  test.each([
    ['typing replaces the prefilled number', [], '+2', 5],
    ['a second digit is appended to the first', [], '35', 35],
    ['typing appends after a cursor key', ['left', 'right'], '5', 35],
    ['typing after Backspace enters only the new digits', ['backspace'], '7', 7],
  ])('%s', (_what, first, text, instances) => {
    const driver = drivePage(scaleDialog([lrp('web', 3)]));
    driver.press(...first);
    driver.type(text);
    driver.press('enter');
    const bodies = calls(driver.press('enter')).map(({ input }) => input);
    expect(bodies).toMatchObject([{ body: { instances } }]);
  });

  test('requests one plan at a time, then replans for the latest count', () => {
    const driver = drivePage(scaleDialog([lrp('web', 3)]));
    driver.press('ctrl-u');
    driver.type('500');
    expect(calls(driver.effects)).toHaveLength(1);
    driver.send({ kind: 'answer', id: 'plan', value: plan });
    expect(calls(driver.effects).at(-1)).toMatchObject({ input: { body: { instances: 500 } } });
  });

  test('Enter moves from the field to the button, and only the button applies the change', () => {
    const driver = drivePage(scaleDialog([lrp('web', 3)], '+2'));
    expect(driver.press('enter').filter((effect) => effect.do === 'call' && effect.changes)).toEqual([]);
    expect(driver.press('enter')).toMatchObject([
      { route: 'updateLrp', input: { params: { guid: 'web' }, body: { instances: 5 } }, changes: true },
    ]);
    expect(driver.send({ kind: 'answer', id: 'do0', value: {} })).toMatchObject([
      { do: 'close' },
      { do: 'flash', level: 'info' },
    ]);
  });

  test('scales each marked service relative to its own count', () => {
    const driver = drivePage(scaleDialog([lrp('web', 3), lrp('api', 10)], 'x2'));
    driver.press('enter');
    expect(driver.press('enter')).toMatchObject([
      { input: { params: { guid: 'web' }, body: { instances: 6 } } },
      { input: { params: { guid: 'api' }, body: { instances: 20 } } },
    ]);
    driver.send({ kind: 'answer', id: 'do0', value: {} });
    driver.send({
      kind: 'failed',
      id: 'do1',
      error: { code: 'ResourceNotFound', message: 'service "api" not found' },
    });
    expect(driver.screen()).toContain('1 of 2 failed');
    expect(driver.screen()).toContain('service "api" not found');
    expect(driver.press('enter')).toMatchObject([{ do: 'close' }]);
  });

  test('a rejected form keeps its input, shows the error and can be resubmitted', () => {
    const driver = drivePage(scaleDialog([lrp('web', 3)]));
    driver.type('9');
    driver.press('enter', 'enter');
    driver.send({ kind: 'failed', id: 'do0', error: { code: 'InvalidRequest', message: 'over the limit' } });
    expect(driver.screen()).toMatch(/instances +9 *\n +over the limit/);
    driver.press('backspace', '4', 'enter');
    expect(driver.press('enter')).toMatchObject([{ input: { body: { instances: 4 } } }]);
    expect(driver.screen()).not.toContain('over the limit');
  });

  test('reports an invalid count and changes nothing', () => {
    const driver = drivePage(scaleDialog([lrp('web', 3)], 'many'));
    driver.press('enter');
    expect(driver.press('enter')).toEqual([
      { do: 'flash', level: 'warn', text: 'instances: enter a number, or +2, -1, x2' },
    ]);
  });

  test('does not interpret pasted control characters as key presses', () => {
    const driver = drivePage(scaleDialog([lrp('web', 3)]));
    driver.send({ kind: 'paste', text: '\r\n\u001b[B\r\r' });
    expect(calls(driver.effects).filter((effect) => effect.changes)).toEqual([]);
  });

  test('Escape closes it and changes nothing', () => {
    expect(drivePage(scaleDialog([lrp('web', 3)])).press('escape')).toEqual([{ do: 'close' }]);
  });
});

describe('stale plans', () => {
  const status = (revision: number) => ({ ...clusterStatus, revision });
  const count = (instances: number) => ({
    kind: 'data' as const,
    want: 'web',
    data: { kind: 'answer' as const, value: { desired: buildDesired({ guid: 'web', instances }) } },
  });

  test('after a concurrent scale, shows the new count, replans and sends it as a precondition', () => {
    const driver = drivePage(scaleDialog([lrp('web', 5)]));
    expect(driver.page.wants[0]).toMatchObject({ route: 'getLrp', input: { params: { guid: 'web' } } });
    driver.send(count(5));
    driver.type('+1');
    expect(calls(driver.effects).at(-1)).toMatchObject({ input: { body: { instances: 6 } } });
    driver.send({ kind: 'answer', id: 'plan', value: plan });
    driver.send(count(3));
    expect(driver.screen()).toContain('someone scaled web from 5 to 3');
    expect(driver.screen()).toContain('web from 3 to 4');
    expect(calls(driver.effects).at(-1)).toMatchObject({ input: { body: { instances: 4 } } });
    driver.send({ kind: 'answer', id: 'plan', value: plan });
    driver.press('enter');
    expect(driver.press('enter')).toMatchObject([{ do: 'flash', text: 'someone scaled web from 5 to 3' }]);
    driver.pass(1_000);
    expect(driver.press('enter')).toMatchObject([
      { route: 'updateLrp', input: { query: { ifInstances: 3 }, body: { instances: 4 } } },
    ]);
  });

  test('replans when the cluster changes, and notifies only if the plan differs', () => {
    const driver = drivePage(drainDialog([cell('host-4')]), { status: status(1) });
    driver.send(shown);
    driver.send({ kind: 'answer', id: 'plan', value: { ...plan, unplaced: [] } });
    driver.pass(10_000, { status: status(1) });
    expect(calls(driver.effects)).toHaveLength(1);
    driver.pass(1_000, { status: status(2) });
    expect(calls(driver.effects)).toHaveLength(2);
    expect(driver.screen()).toContain('starts on host-2: web/3');
    driver.send({ kind: 'answer', id: 'plan', value: { ...plan, unplaced: [] } });
    expect(driver.screen()).not.toContain('the cluster changed');
    driver.pass(5_000, { status: status(3) });
    driver.send({ kind: 'answer', id: 'plan', value: plan });
    expect(driver.screen()).toContain('the cluster changed, so the plan was updated');
  });

  test('replans after the server reports a conflict', () => {
    const driver = drivePage(scaleDialog([lrp('web', 5)], '6'));
    driver.send(shown);
    driver.send({ kind: 'answer', id: 'plan', value: plan });
    driver.press('enter', 'enter');
    const message = 'web is now scaled to 3 instances, not 5: nothing was changed';
    const error = { code: 'ResourceConflict', message, field: 'ifInstances' } as const;
    const [asked] = calls(driver.send({ kind: 'failed', id: 'do0', error }));
    expect(asked).toMatchObject({ route: 'plan' });
    expect(driver.screen()).toContain('web is now scaled to 3 instances');
  });

  test('blocks the change if the LRP was removed', () => {
    const driver = drivePage(scaleDialog([lrp('web', 5)], '6'));
    const error = { code: 'ResourceNotFound', message: 'service "web" not found' } as const;
    driver.send({ kind: 'data', want: 'web', data: { kind: 'broken', error } });
    driver.press('enter');
    expect(driver.press('enter')).toMatchObject([{ do: 'flash', text: 'service "web" no longer exists' }]);
  });
});

describe('destructive actions', () => {
  test('confirms removing a multi-instance LRP by typing its name', () => {
    const driver = drivePage(deleteDialog([lrp('web', 3)]));
    expect(driver.press('enter')).toMatchObject([{ do: 'flash', text: 'type web to confirm' }]);
    driver.type('web');
    expect(driver.press('enter')).toMatchObject([
      { route: 'removeLrp', input: { params: { guid: 'web' }, query: { ifInstances: 3 } }, changes: true },
    ]);
  });

  test('without anything to type, the first Enter only moves to the button', () => {
    const driver = drivePage(
      deleteDialog([{ subject: { kind: 'instance', guid: 'web', index: 2 }, values: {} }]),
    );
    expect(driver.press('enter')).toEqual([]);
    expect(driver.screen()).toContain('[ Stop ]');
    expect(driver.press('enter')).toMatchObject([
      { route: 'retireInstance', input: { params: { guid: 'web', index: 2 } } },
    ]);
  });

  test('cancels a running task and deletes a finished one', () => {
    const task = (state: string): Target => ({ subject: { kind: 'task', guid: 'job' }, values: { state } });
    const running = drivePage(deleteDialog([task('RUNNING')]));
    running.press('right');
    expect(running.press('enter')).toMatchObject([{ route: 'cancelTask' }]);
    const ended = drivePage(deleteDialog([task('FAILED')]));
    ended.press('right');
    expect(ended.press('enter')).toMatchObject([{ route: 'deleteTask' }]);
  });

  test('confirms stopping several LRPs by typing their count', () => {
    const driver = drivePage(stopDialog([lrp('web', 3), lrp('api', 1)]));
    driver.type('2');
    expect(driver.press('enter')).toMatchObject([
      { input: { params: { guid: 'web' }, body: { instances: 0 } } },
      { input: { params: { guid: 'api' }, body: { instances: 0 } } },
    ]);
  });
});

describe('cells', () => {
  test.each([
    ['90s', 90_000],
    ['15m', 900_000],
    ['2h', 7_200_000],
    ['none', null],
    ['soon', undefined],
    ['31d', undefined],
    ['', undefined],
  ])('parses the deadline %s', (text, ms) => {
    expect(deadlineOf(text)).toBe(ms);
  });

  test('previews unschedulable instances, then drains with the entered options', () => {
    const driver = drivePage(drainDialog([cell('host-4')]));
    driver.send(shown);
    expect(calls(driver.effects)).toMatchObject([{ input: { body: { kind: 'drain', cells: ['host-4'] } } }]);
    driver.send({ kind: 'answer', id: 'plan', value: plan });
    expect(driver.screen()).toContain('cannot schedule web/4');
    driver.type("Bob's disk");
    driver.press('enter', 'ctrl-u');
    driver.type('10m');
    driver.press('enter', 'enter');
    expect(driver.screen()).toContain('skep host drain host-4 --deadline 10m --anyway --reason');
    expect(driver.press('enter')).toMatchObject([
      {
        route: 'drainCell',
        input: {
          params: { id: 'host-4' },
          body: { reason: "Bob's disk", deadlineMs: 600_000, anyway: true, alongside: [] },
        },
      },
    ]);
  });

  test('omits "anyway" if everything fits, and does not replan when the reason changes', () => {
    const driver = drivePage(drainDialog([cell('host-4')]));
    driver.send(shown);
    driver.send({ kind: 'answer', id: 'plan', value: { ...plan, unplaced: [] } });
    driver.type('fan');
    expect(calls(driver.effects)).toHaveLength(1);
    expect(driver.screen()).toContain('starts on host-2');
    driver.press('enter', 'enter', 'enter');
    expect(driver.press('enter')).toMatchObject([{ route: 'drainCell', input: { body: { reason: 'fan' } } }]);
    expect(JSON.stringify(driver.effects.at(-1))).not.toContain('anyway');
  });

  test('lists the other cells in each request when draining several together', () => {
    const driver = drivePage(drainDialog([cell('a'), cell('b')]));
    driver.press('up', 'up', 'up');
    driver.type('2');
    expect(driver.press('enter')).toMatchObject([
      { input: { params: { id: 'a' }, body: { alongside: ['b'] } } },
      { input: { params: { id: 'b' }, body: { alongside: ['a'] } } },
    ]);
  });

  test('cordons with a reason, and uses undrain to uncordon a draining cell', () => {
    const driver = drivePage(cordonDialog([cell('a')]));
    driver.type('fan');
    driver.press('enter');
    expect(driver.press('enter')).toMatchObject([
      { route: 'cordonCell', input: { body: { reason: 'fan' } } },
    ]);
    expect(drivePage(uncordonDialog([cell('a', 'ready')])).screen()).toContain(
      'nothing: already schedulable',
    );
    const end = drivePage(uncordonDialog([cell('a', 'draining'), cell('b', 'cordoned')]));
    expect(end.page.command({} as never)).toBe('skep host undrain a && skep host uncordon b');
    end.press('right');
    expect(end.press('enter')).toMatchObject([{ route: 'undrainCell' }, { route: 'uncordonCell' }]);
  });
});

describe('restart', () => {
  test('restarts several services with a single request', () => {
    const driver = drivePage(restartDialog([lrp('web', 5), lrp('db', 1)]));
    expect(driver.screen()).toContain('6 instances. Where possible');
    expect(driver.screen()).toContain('An instance that writes to a volume stops first');
    driver.press('ctrl-u');
    driver.type('2');
    driver.press('enter');
    const body = { lrps: [{ guid: 'web' }, { guid: 'db' }], atOnce: 2 };
    const [asked, ...more] = driver.press('enter');
    expect([asked, more]).toMatchObject([{ route: 'restart', input: { body }, id: 'do0' }, []]);
    expect(driver.send({ kind: 'answer', id: 'do0', value: {} })).toMatchObject([
      { do: 'close' },
      { do: 'flash', text: '2 services: restarting. To cancel: skep cancel NAME' },
    ]);
  });

  test('groups the selected instances by LRP', () => {
    const one = (guid: string, index: number): Target =>
      ({ subject: { kind: 'instance', guid, index }, values: {} }) as never;
    const driver = drivePage(restartDialog([one('web', 3), one('db', 0), one('web', 1)]));
    driver.press('enter');
    const lrps = [
      { guid: 'web', indexes: [3, 1] },
      { guid: 'db', indexes: [0] },
    ];
    expect(driver.press('enter')).toMatchObject([{ input: { body: { lrps, atOnce: 1 } } }]);
  });
});
