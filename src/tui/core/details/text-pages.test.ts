/** Tests the content and key bindings of the describe, raw, why, drain and task pages. */

import { describe, expect, test } from 'vitest';
import { parse, stringify } from 'yaml';
import { drivePage } from '../../../../test/kit/tui/page-driver.ts';
import { leadsTo, stubPages } from '../../../../test/kit/tui/stub-pages.ts';
import { now } from '../../../../test/kit/tui/tui-data.ts';
import { cellViewOf, detailData, drainView, lrpView } from '../../../../test/kit/tui/tui-details-data.ts';
import type { CellView } from '../../../api/endpoints.ts';
import type { Subject } from '../actions/subject.ts';
import type { Page } from '../page.ts';
import { textPage } from '../text-page.ts';
import { describePage, rawPage, whyText } from './describe-page.ts';
import { drainPage, progressOf } from './drain-page.ts';
import { taskPage } from './task-page.ts';

const yaml = { parse, stringify };
const lrp: Subject = { kind: 'lrp', guid: 'payments-worker' };
const cell = (id: string): Subject => ({ kind: 'cell', id });
const answer = (want: string, value: unknown) =>
  ({ kind: 'data', want, data: { kind: 'answer', value } }) as const;

/** Loads the fixtures into a page, on a screen large enough to show everything. */
function fed(page: Page) {
  const driver = drivePage(page, { now, size: { columns: 120, rows: 100 } });
  for (const want of page.wants)
    for (const data of detailData(want)) driver.send({ kind: 'data', want: want.id, data });
  const act = (action: string) => leadsTo(driver.send({ kind: 'action', action: action as 'up' }));
  return { driver, act, screen: driver.screen() };
}

describe('describe', () => {
  test('describes an LRP with readable labels and units', () => {
    const { screen } = fed(describePage(lrp));
    expect(screen).toContain('36 of 40 ready');
    expect(screen).toMatch(/memory: +512 MiB\n/);
    expect(screen).toMatch(/total: +20G of memory/);
    expect(screen).toMatch(/placement tags: +ssd\n spread by: +rack\n max per host: +4\n/);
    expect(screen).not.toMatch(/memoryMb|isHere|\[object/);
  });
  test('shows limits, privileged mode and a pending removal', () => {
    const { driver } = fed(describePage(lrp));
    const desired = { ...lrpView.desired, memoryMb: 0, cpuMilli: 1_500, privileged: true, removedAt: now };
    driver.send(answer('lrp', { ...lrpView, desired }));
    expect(driver.screen()).toMatch(/memory: +no limit\n/);
    expect(driver.screen()).toMatch(/cores: +1\.5\n/);
    expect(driver.screen()).toContain('privileged');
    expect(driver.screen()).toContain('being removed');
  });
  test.each([
    ['cell', fed(describePage(cell('host-08'))), 'Remaining workloads will be stopped in 51m.'],
    ['task', fed(describePage({ kind: 'task', guid: 'nightly-003' })), 'exited with status 2'],
    [
      'instance',
      fed(describePage({ kind: 'instance', guid: 'payments-worker', index: 18 })),
      'exited with status 137 (out of memory)',
    ],
  ])('describes the %s', (_kind, { screen }, text) => {
    expect(screen).toContain(text);
  });
  test('keys', () => {
    const { act } = fed(describePage(lrp));
    expect(act('raw')).toEqual(['raw [{"kind":"lrp","guid":"payments-worker"}]']);
    expect(act('why')).toEqual(['why [{"kind":"lrp","guid":"payments-worker"}]']);
    expect(act('events')).toEqual(['events [{"kind":"lrp","guid":"payments-worker"}]']);
  });
});

describe('records', () => {
  const linesOf = (page: Page): string =>
    page.lines({ now, cluster: 'c', size: { columns: 80, rows: 20 }, settings: {} as never }).join('\n');
  test('the YAML and JSON output both parse back to the API response', () => {
    const first = fed(rawPage(lrp, yaml));
    expect(parse(linesOf(first.driver.page))).toEqual(JSON.parse(JSON.stringify(lrpView)));
    const [replace] = first.driver.send({ kind: 'action', action: 'raw' });
    if (replace?.do !== 'replace') throw new Error('there is no JSON');
    expect(replace.page.crumb).toBe('json(payments-worker)');
    expect(JSON.parse(linesOf(fed(replace.page).driver.page))).toEqual(JSON.parse(JSON.stringify(lrpView)));
  });
});

describe('why', () => {
  test('shows placement scores and marks the current host', () => {
    const { screen } = fed(textPage(whyText({ kind: 'instance', guid: 'payments-worker', index: 0 })));
    expect(screen).toContain(
      '21 of 27 hosts eligible, ranked by spread across label values, then across zones, then lowest placement score:',
    );
    expect(screen).toMatch(/host-11 +1000\.412/);
    expect(screen).toMatch(/host-05 \(here\) +2000\.881/);
  });
  test('does not repeat the summary of a single instance', () => {
    const { screen } = fed(textPage(whyText({ kind: 'instance', guid: 'payments-worker', index: 36 })));
    expect(screen.match(/the closest match is host-03/g)).toHaveLength(1);
    expect(screen).toContain('24 of 27 hosts: memory');
  });
  test('lists services too large for a host, and why the host is unschedulable', () => {
    const { driver } = fed(textPage(whyText(cell('host-05'))));
    const row = (key: string, memoryMb: number) => ({ key, values: { memoryMb } });
    const message = {
      type: 'rows',
      seq: 1,
      revision: 1,
      stale: '',
      total: 2,
      matched: 2,
      counts: {},
    } as const;
    const rows = [row('huge', 20_480), row('small', 128)];
    driver.send({
      kind: 'data',
      want: 'largest',
      data: { kind: 'view', message: { ...message, start: 0, rows } },
    });
    expect(driver.screen()).toContain('Accepts any workload that fits on this host.');
    expect(driver.screen()).toMatch(/huge: +20G per instance/);
    expect(driver.screen()).not.toContain('small');
    driver.send(answer('cell', cellViewOf('host-04')));
    expect(driver.screen()).toContain(
      'Unschedulable: the container engine is not responding: connect ECONNREFUSED',
    );
    driver.send(answer('cell', cellViewOf('host-10')));
    expect(driver.screen()).toContain('Unschedulable: cordoned, requested 9m ago');
  });
  test('shows that a host is overcommitted', () => {
    const view = cellViewOf('host-05');
    const over: CellView = {
      ...view,
      used: { ...view.used, memoryMb: view.presence.capacity.memoryMb + 1_024 },
    };
    const { driver } = fed(textPage(whyText(cell('host-05'))));
    driver.send(answer('cell', over));
    expect(driver.screen()).toContain('0M of 64G unreserved, overcommitted by 1G');
  });
});

describe('drain', () => {
  test('shows progress and lists stuck instances first, with the reason', () => {
    const { screen } = fed(drainPage('host-08', stubPages));
    expect(screen).toContain('22 of 31 drained, about 4m to go');
    const places = ['crashed', 'waiting', 'not ready', 'starting', 'healthy', 'stopping', 'queued'].map(
      (state) => screen.indexOf(` ${state} `),
    );
    expect([...places].sort((a, b) => a - b)).toEqual(places);
    expect(screen).toContain('GET /ready answered 503');
  });
  test.each([
    ['the initial count is unknown', { instances: undefined }, 0],
    ['more instances remain than at the start', { instances: 3 }, 0],
    ['half', { instances: 18 }, 0.5],
    ['done', { done: true, left: { ordinary: 0, evacuating: 0, suspect: 0, tasks: 0 } }, 1],
    [
      'there were no instances to begin with',
      { instances: 0, left: { ordinary: 0, evacuating: 0, suspect: 0, tasks: 0 } },
      1,
    ],
  ])('computes progress: %s', (_what, change, part) => {
    const { instances: _instances, ...rest } = drainView;
    expect(progressOf({ ...rest, ...change } as typeof drainView).part).toBe(part);
  });
  test.each([
    [{ deadlineAt: undefined, force: false }, 'none: waits indefinitely'],
    [{ deadlineAt: now - 60_000, force: false }, 'passed 1m ago: stopping remaining workloads'],
    [{ deadlineAt: undefined, force: true }, 'none: everything stops immediately'],
  ])('describes the deadline for %j', (change, text) => {
    const { driver } = fed(drainPage('host-08', stubPages));
    const spec = { ...drainView.spec, drain: { ...drainView.spec?.drain, ...change } };
    driver.send(answer('drain', { ...drainView, spec }));
    expect(driver.screen()).toContain(text);
  });
  test('reports a finished drain, a host that is down and a cancelled drain', () => {
    const { driver, act } = fed(drainPage('host-08', stubPages));
    driver.send(answer('drain', { ...drainView, done: true, rows: [], present: false }));
    expect(driver.screen()).toContain('drained: you can power off the host');
    expect(driver.screen()).toContain('the host is down');
    driver.send(answer('drain', { ...drainView, spec: undefined }));
    expect(driver.screen()).toContain('this host is not being drained');
    expect(act('uncordon')).toEqual([expect.stringContaining('uncordonDialog')]);
  });
});

describe('task page', () => {
  test("shows a finished task's result and passes its state to the delete dialog", () => {
    const { act, screen } = fed(taskPage('nightly-003'));
    expect(screen).toMatch(/exit status: +2/);
    expect(screen).toMatch(/ran for: +36m30s/);
    expect(act('delete')).toEqual([
      'deleteDialog [[{"subject":{"kind":"task","guid":"nightly-003"},"values":{"state":"FAILED","cell":"host-04"}}]]',
    ]);
  });
  test('shows the last lines of output', () => {
    const line = { at: 1, source: 'nightly-003', cell: 'host-05', stream: 'stderr' } as const;
    const driver = drivePage(taskPage('nightly-003'));
    const texts = ['one', '\u001b[31mno space left\u001b[0m'];
    const lines = texts.map((text) => ({ ...line, text }));
    driver.send({ kind: 'data', want: 'output', data: { kind: 'logs', lines } });
    expect(driver.screen()).toMatch(/Last log lines\s+one\s+no space left\n/);
  });
  test.each([
    ['logs', 'logs [{"target":{"task":"nightly-003"},"tail":200,"previous":false}]'],
    ['shell', 'shell nightly-003'],
    ['shellFull', 'shell nightly-003 full'],
    ['attach', 'attach nightly-003'],
    ['events', 'events [{"kind":"task","guid":"nightly-003"}]'],
    ['why', 'why [{"kind":"task","guid":"nightly-003"}]'],
    ['describe', 'describe [{"kind":"task","guid":"nightly-003"}]'],
    ['raw', 'raw [{"kind":"task","guid":"nightly-003"}]'],
  ])('the %s action opens %s', (action, crumb) => {
    expect(fed(taskPage('nightly-003')).act(action)).toEqual([crumb]);
  });
});
