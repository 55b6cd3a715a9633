/** Tests the cell page: its instances and their resource usage, drain progress and navigation. */
import { describe, expect, test } from 'vitest';
import { drivePage } from '../../../../test/kit/tui/page-driver.ts';
import { leadsTo, stubPages } from '../../../../test/kit/tui/stub-pages.ts';
import { now } from '../../../../test/kit/tui/tui-data.ts';
import { cellViewOf, drainView } from '../../../../test/kit/tui/tui-details-data.ts';
import { sampleOf } from '../../../../test/kit/tui/tui-samples.ts';
import type { ViewRow } from '../../../api/views/view-shapes.ts';
import { samplesMax } from '../facts.ts';
import { cellPage } from './cell-page.ts';

const row = (key: string, values: ViewRow['values'] = {}): ViewRow => ({
  key,
  values: { instance: key, state: 'RUNNING', instanceGuid: `g-${key}`, since: now - 60_000, ...values },
});
const rows = (...all: readonly ViewRow[]) => {
  const counted = { total: all.length, matched: all.length, counts: {} };
  const message = { type: 'rows', seq: 1, revision: 1, stale: '', start: 0, rows: all, ...counted } as const;
  return { kind: 'data', want: 'rows', data: { kind: 'view', message } } as const;
};
const answer = (want: string, value: unknown) =>
  ({ kind: 'data', want, data: { kind: 'answer', value } }) as const;

function open(id = 'host-05') {
  const driver = drivePage(cellPage(id, stubPages), { now });
  const act = (action: string) => leadsTo(driver.send({ kind: 'action', action: action as 'up' }));
  act('paneNext');
  return { ...driver, driver, act };
}

describe('the instance list', () => {
  test('keeps the cursor on its instance as rows are added and removed', () => {
    const { driver, act } = open();
    driver.send(rows(row('a/0'), row('b/0'), row('c/0')));
    act('down');
    driver.pass(3_000);
    driver.send(rows(row('0/0'), row('a/0'), row('a/1'), row('b/0')));
    expect(act('enter')).toEqual(['instance [{"kind":"instance","guid":"b","index":0}]']);
    driver.send(rows(row('a/0')));
    expect(act('enter')).toEqual(['instance [{"kind":"instance","guid":"a","index":0}]']);
  });
  test('shows an empty state and opens nothing on Enter', () => {
    const { driver, act } = open();
    driver.send(answer('cell', cellViewOf('host-05')));
    driver.send(rows());
    expect(act('enter')).toEqual(['flash']);
    expect(act('down')).toEqual([]);
    expect(driver.screen()).toContain('no instances');
  });
  test('matches metrics by instance guid rather than name', () => {
    const { driver } = open();
    const [container] = sampleOf(1, true).containers;
    if (container === undefined) throw new Error('the sample has no container');
    const measured = { ...container, instanceGuid: 'g-web/1', name: 'web/0', memoryBytes: 77 * 1_048_576 };
    driver.send(rows(row('web/0'), row('web/1')));
    const sample = { ...sampleOf(1, true), containers: [measured] };
    driver.send({ kind: 'data', want: 'stats', data: { kind: 'stats', sample } });
    const lines = driver.screen().split('\n');
    expect(lines.find((line) => line.includes('web/1'))).toContain('77M');
    expect(lines.find((line) => line.includes('web/0'))).not.toContain('77M');
  });
  test('sorts by memory usage', () => {
    const { driver, act } = open();
    driver.send(rows(row('a/0', { memoryUsedMb: 9 }), row('b/0', { memoryUsedMb: 80 })));
    act('sortMemory');
    expect(driver.screen()).toMatch(/b\/0.*\n.*a\/0/);
  });
  test('a click selects the row, accounting for the header', () => {
    const { driver, act } = open();
    driver.send(rows(row('a/0'), row('b/0'), row('c/0')));
    const y = driver
      .screen()
      .split('\n')
      .findIndex((line) => line.includes('b/0'));
    driver.send({ kind: 'mouse', mouse: { kind: 'press', x: 5, y }, isDouble: false });
    expect(act('enter')).toEqual(['instance [{"kind":"instance","guid":"b","index":0}]']);
  });
  test('sends the filter to the server', () => {
    const { driver, act } = open();
    driver.send({ kind: 'filter', text: 'web' });
    expect(driver.page.wants).toContainEqual(
      expect.objectContaining({ id: 'rows', query: expect.objectContaining({ filter: 'web' }) }),
    );
    expect(act('escape')).toEqual([]);
    expect(driver.page.filter).toBe('');
    expect(act('escape')).toEqual(['back']);
  });
});

describe('the host details', () => {
  test('uses the singular for one instance', () => {
    const { driver } = open();
    driver.send(answer('cell', { ...cellViewOf('host-05'), instances: 1 }));
    expect(driver.screen()).toContain(' 1 instance  ');
  });
  test('still draws charts after exceeding the sample limit', () => {
    const { driver } = open();
    for (let i = 0; i < 3 * samplesMax; i += 1)
      driver.send({ kind: 'data', want: 'stats', data: { kind: 'stats', sample: sampleOf(i, true) } });
    expect(driver.screen()).toMatch(/CPU.*\n.*[▁-█]/);
  });
  test('does not show zero values before metrics arrive', () => {
    const { driver } = open();
    driver.send(answer('cell', cellViewOf('host-05')));
    expect(driver.screen()).not.toContain('0.0%');
  });
  test('reports a broken feed and keeps the other data', () => {
    const { driver } = open();
    driver.send(answer('cell', cellViewOf('host-05')));
    const error = { code: 'Unavailable', message: 'the cell does not answer', hint: 'skep hosts' } as const;
    driver.send({ kind: 'data', want: 'stats', data: { kind: 'broken', error } });
    expect(driver.screen()).toContain('the cell does not answer: skep hosts');
    expect(driver.screen()).toContain('ready');
  });
});

describe('drain progress', () => {
  test('is fetched and shown only while the cell is draining', () => {
    const { driver } = open('host-08');
    expect(driver.page.wants.map(({ id }) => id)).not.toContain('drain');
    driver.send(answer('cell', cellViewOf('host-08')));
    expect(driver.page.wants.map(({ id }) => id)).toContain('drain');
    driver.send(rows(row('payments-worker/49'), row('web/3')));
    driver.send(answer('drain', drainView));
    expect(driver.screen()).toContain('22 of 31 drained, about 4m to go');
    expect(driver.screen()).toMatch(/payments-worker\/49 +RUNNING +starting on host-02/);
    driver.send(answer('cell', cellViewOf('host-05')));
    expect(driver.screen()).not.toContain('of 31 drained');
  });
});

test.each([
  [
    'cordon',
    'cordonDialog [[{"subject":{"kind":"cell","id":"host-08"},"values":{"state":"draining","hostShell":false}}]]',
  ],
  [
    'uncordon',
    'uncordonDialog [[{"subject":{"kind":"cell","id":"host-08"},"values":{"state":"draining","hostShell":false}}]]',
  ],
  [
    'drain',
    'drainDialog [[{"subject":{"kind":"cell","id":"host-08"},"values":{"state":"draining","hostShell":false}}]]',
  ],
  ['drainProgress', 'drainProgress ["host-08"]'],
  ['describe', 'describe [{"kind":"cell","id":"host-08"}]'],
  ['raw', 'raw [{"kind":"cell","id":"host-08"}]'],
  ['events', 'events [{"kind":"cell","id":"host-08"}]'],
  ['why', 'why [{"kind":"cell","id":"host-08"}]'],
  ['tree', 'tree [{"kind":"cell","id":"host-08"}]'],
  ['copyCell', 'copy'],
  ['escape', 'back'],
])('the %s action opens %s', (action, crumb) => {
  const { driver, act } = open('host-08');
  driver.send(answer('cell', cellViewOf('host-08')));
  expect(act(action)).toEqual([crumb]);
});

describe('opening a host shell', () => {
  const cellWith = (hostShell: boolean) => {
    const view = cellViewOf('host-05');
    return { ...view, presence: { ...view.presence, hostShell } };
  };
  test('opens if the cell allows it', () => {
    const { driver } = open();
    driver.send(answer('cell', cellWith(true)));
    expect(driver.send({ kind: 'action', action: 'hostShell' })).toEqual([
      { do: 'console', open: { target: 'host-05', host: true, kind: 'shell' } },
    ]);
  });
  test('explains how to enable it otherwise', () => {
    const { driver } = open();
    driver.send(answer('cell', cellWith(false)));
    expect(driver.send({ kind: 'action', action: 'hostShell' })).toEqual([
      expect.objectContaining({ do: 'flash', text: expect.stringContaining('hostShell: true') }),
    ]);
  });
});
