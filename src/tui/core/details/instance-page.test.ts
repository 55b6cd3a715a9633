/** Tests the instance page: data requests, per-container data and key bindings. */

import { describe, expect, test } from 'vitest';
import { drivePage } from '../../../../test/kit/tui/page-driver.ts';
import { leadsTo } from '../../../../test/kit/tui/stub-pages.ts';
import { now } from '../../../../test/kit/tui/tui-data.ts';
import { actualOf } from '../../../../test/kit/tui/tui-details-data.ts';
import { sampleOf } from '../../../../test/kit/tui/tui-samples.ts';
import type { ActualLrp } from '../../../model/actual-lrp.ts';
import type { LogLine } from '../log-buffer.ts';
import { instancePage } from './instance-page.ts';

const subject = { kind: 'instance', guid: 'payments-worker', index: 18 } as const;
const records = (...rows: readonly ActualLrp[]) =>
  ({ kind: 'data', want: 'instance', data: { kind: 'answer', value: { rows } } }) as const;
const said = (want: string, ...texts: readonly string[]) => {
  const line = (text: string): LogLine => ({ at: now, source: 'web/0', cell: 'a', stream: 'stderr', text });
  return { kind: 'data', want, data: { kind: 'logs', lines: texts.map(line) } } as const;
};
const stats = `stats ${actualOf(0).instanceGuid}`;
const measured = (at: number) =>
  ({ kind: 'data', want: stats, data: { kind: 'stats', sample: sampleOf(at, false) } }) as const;

function open(size = { columns: 80, rows: 30 }) {
  const driver = drivePage(instancePage(subject), { now, size });
  const act = (action: string) => leadsTo(driver.send({ kind: 'action', action: action as 'up' }));
  return { driver, act, ids: () => driver.page.wants.map(({ id }) => id) };
}

describe('data requests', () => {
  test('requests stats only while running, and last log lines only after a crash', () => {
    const { driver, ids } = open();
    expect(ids()).toEqual(['instance', 'events', 'why']);
    driver.send(records(actualOf(0)));
    expect(ids()).toEqual(['instance', 'events', 'why', stats]);
    driver.send(records(actualOf(18)));
    expect(ids()).toEqual(['instance', 'events', 'why', 'last 3']);
  });

  test('polls why more often while the instance is starting', () => {
    const { driver } = open();
    const whyWanted = (): unknown => driver.page.wants.find(({ id }) => id === 'why');
    driver.send(records(actualOf(0)));
    expect(whyWanted()).toMatchObject({ everyMs: 5_000 });
    driver.send(records({ ...actualOf(0), state: 'CLAIMED' }));
    expect(whyWanted()).toMatchObject({ everyMs: 2_000 });
  });
});

test('a filter can hide non-matching lines, and Escape clears it before leaving the page', () => {
  const { driver } = open();
  driver.send(records(actualOf(0)));
  expect(driver.screen()).toContain('running since');
  driver.send({ kind: 'action', action: 'highlight' });
  driver.send({ kind: 'filter', text: 'no such words' });
  expect(driver.screen()).toContain('no matching lines');
  driver.send({ kind: 'filter', text: 'STATE' });
  expect(driver.screen()).toContain('running since');
  expect(driver.screen()).not.toContain('no matching lines');
  expect(driver.page.filter).toBe('STATE');
  expect(driver.send({ kind: 'action', action: 'escape' })).toEqual([]);
  expect(driver.page.filter).toBe('');
  expect(driver.send({ kind: 'action', action: 'escape' })).toEqual([{ do: 'back' }]);
});

describe('data from a previous container', () => {
  test('replaces the last log lines after another crash', () => {
    const { driver } = open();
    const crashed = actualOf(18);
    driver.send(records(crashed));
    driver.send(said('last 3', 'out of memory'));
    expect(driver.screen()).toContain('out of memory');
    driver.send(records({ ...crashed, crashCount: 4, crashReason: 'exited with status 1' }));
    expect(driver.screen()).not.toContain('Last log lines');
    driver.send(said('last 3', 'late words of the one before'));
    expect(driver.screen()).not.toContain('late words');
    driver.send(said('last 4', 'segmentation fault'));
    expect(driver.screen()).toContain('segmentation fault');
  });
  test('does not show the old stats for a replacement instance', () => {
    const { driver } = open();
    driver.send(records(actualOf(0)));
    driver.send(measured(1));
    expect(driver.screen()).toContain('CPU');
    driver.send(records({ ...actualOf(0), instanceGuid: 'another' as never }));
    expect(driver.screen()).not.toContain('CPU');
  });
});

describe('content', () => {
  test('distinguishes a missing instance from one that is still loading', () => {
    const { driver } = open();
    expect(driver.screen()).toContain('from the cluster');
    driver.send(records());
    expect(driver.screen()).toContain('instance payments-worker/18 not found');
  });
  test('shows a suspect instance along with its replacement', () => {
    const { driver } = open();
    driver.send(records({ ...actualOf(0), presence: 'SUSPECT' }, actualOf(36)));
    expect(driver.screen()).toContain('running (suspect) since');
    expect(driver.screen()).toContain('waiting since');
  });
  test('escapes control characters in health check output', () => {
    const { driver } = open();
    driver.send(records({ ...actualOf(4), checkOutput: `\u001b[2J${'メ'.repeat(5_000)}` }));
    expect(driver.screen()).toContain('^[[2J');
    expect(driver.screen()).not.toContain('\u001b');
  });
  test('reports a feed error once and keeps the last data', () => {
    const { driver } = open();
    driver.send(records(actualOf(0)));
    const error = { code: 'Unavailable', message: 'no server answers' } as const;
    for (const want of ['why', 'instance'])
      driver.send({ kind: 'data', want, data: { kind: 'broken', error } });
    expect(driver.screen().match(/no server answers/g)).toHaveLength(1);
    expect(driver.screen()).toContain('running since');
  });
  test('shows the duration of each run', () => {
    const { driver } = open();
    const event = (id: string, ago: number, type: 'instance.running' | 'instance.crashed', message: string) =>
      ({ v: 1, id, at: now - ago, type, subject: 'payments-worker/18', message, cellId: 'a' }) as const;
    const events = [
      event('1', 600_000, 'instance.running', 'running on a'),
      event('2', 300_000, 'instance.crashed', 'exited with status 1'),
    ];
    driver.send({ kind: 'data', want: 'events', data: { kind: 'events', events } });
    expect(driver.screen()).toMatch(/5m ago: +crashed: exited with status 1 \(on a\)/);
    expect(driver.screen()).toMatch(/10m ago: +running on a, for 5 min/);
  });
});

describe('keys', () => {
  const instance = '{"kind":"instance","guid":"payments-worker","index":18}';
  test.each([
    ['shell', 'shell payments-worker/18'],
    ['shellFull', 'shell payments-worker/18 full'],
    ['attach', 'attach payments-worker/18'],
    ['logs', 'logs [{"target":{"instance":"payments-worker/18"},"tail":200,"previous":false}]'],
    ['previousLogs', 'logs [{"target":{"instance":"payments-worker/18"},"tail":200,"previous":true}]'],
    ['restart', `restartDialog [[{"subject":${instance},"values":{"cell":""}}]]`],
    ['delete', `deleteDialog [[{"subject":${instance},"values":{"cell":""}}]]`],
    ['owner', 'list [{"kind":"lrps","cursor":"payments-worker"}]'],
    ['events', `events [${instance}]`],
    ['why', `why [${instance}]`],
    ['describe', `describe [${instance}]`],
    ['raw', `raw [${instance}]`],
    ['tree', 'tree [{"kind":"instance","guid":"payments-worker","index":18}]'],
    ['copy', 'copy'],
    ['escape', 'back'],
    ['cellOf', 'flash'],
  ])('the %s action opens %s', (action, crumb) => {
    const { driver, act } = open();
    driver.send(records(actualOf(18)));
    expect(act(action)).toEqual([crumb]);
  });
  test("opens the instance's host, and stops scrolling at the end of the text", () => {
    const { driver, act } = open({ columns: 80, rows: 14 });
    driver.send(records(actualOf(0)));
    driver.send(measured(1));
    expect(act('cellOf')).toEqual(['cell ["host-05"]']);
    act('bottom');
    const end = driver.screen();
    expect(end).toContain('guid:');
    act('down');
    expect(driver.screen()).toBe(end);
  });
});

test('the charts add up the sidecars, and each container has a line', () => {
  const { driver } = open({ columns: 80, rows: 60 });
  driver.send(records(actualOf(0)));
  const sample = sampleOf(0, false);
  const one = (name: string, mb: number) => ({
    ...(sample.containers[0] ?? expect.unreachable()),
    name,
    memoryBytes: mb * 2 ** 20,
  });
  const containers = [one('web/0', 3), one('web/0:cache', 40)];
  driver.send({ kind: 'data', want: stats, data: { kind: 'stats', sample: { ...sample, containers } } });
  expect(driver.screen()).toMatch(
    /memory.* 43(\.0)? ?M.*main: .*memory 3.*cache: .*memory 40.*:shell web\/0:cache/s,
  );
});
