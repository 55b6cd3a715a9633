import { describe, expect, test } from 'vitest';
import { buildDrained } from '../../../test/kit/builders.ts';
import type { DrainRow, DrainView } from '../../api/cells/cell-shapes.ts';
import type { CellId, ProcessGuid } from '../../model/ids.ts';
import { DrainReporter, drainSummary, rowLine } from './drain-progress.ts';

const row = (index: number, state: DrainRow['state'], change: object = {}): DrainRow => ({
  guid: 'web' as ProcessGuid,
  index,
  state,
  ...change,
});
const view = (rows: DrainRow[], change: Partial<DrainView> = {}): DrainView => ({
  cellId: 'a' as CellId,
  present: true,
  spec: buildDrained('a'),
  left: { ordinary: 0, evacuating: rows.length, suspect: 0, tasks: 0 },
  rows,
  done: rows.length === 0,
  ...change,
});

test.each([
  [row(0, 'queued'), 'web/0 is queued'],
  [row(0, 'queued', { isLast: true }), 'web/0 will stop last'],
  [
    row(0, 'waiting', { why: 'no memory' }),
    'web/0 is waiting for its replacement to be scheduled: no memory',
  ],
  [row(0, 'starting', { to: 'b' }), 'web/0 is starting on b'],
  [row(0, 'not ready', { to: 'b', why: 'refused' }), 'web/0 is running on b, but is not ready yet: refused'],
  [row(0, 'crashed', { why: 'exit 1' }), 'the replacement for web/0 crashed: exit 1'],
  [row(0, 'healthy', { to: 'b' }), 'web/0 is healthy on b'],
  [row(0, 'stopping', { why: 'its replacement runs on b' }), expect.stringContaining('runs on b')],
])('formats row %j', (given, said) => expect(rowLine(given)).toEqual(said));

test('the summary shows counts and any upcoming deadline', () => {
  const spec = buildDrained('a', { deadlineAt: 61_000 });
  const seen = view([row(0, 'waiting'), row(1, 'starting')], { spec });
  expect(drainSummary(seen, 1_000)).toBe(
    'a: 2 instances and 0 tasks left, 1 waiting, 1 starting, 1m until the deadline',
  );
  expect(drainSummary({ ...seen, present: false }, 61_000)).toBe(
    'a: 2 instances and 0 tasks left, 1 waiting, 1 starting, the host is not connected',
  );
});

test('the summary shows a progress bar and time estimate if the initial count is known', () => {
  const seen = view([row(3, 'queued')], { instances: 4, remainingMs: 40_000 });
  expect(drainSummary(seen, 1_000)).toBe(
    'a: [###############-----] 3 of 4 drained, 1 instance and 0 tasks left, 1 queued, about 40s to go',
  );
});

describe('between polls', () => {
  test('reports only changes, including where instances moved', () => {
    const reporter = new DrainReporter('a');
    expect(reporter.lines(view([row(0, 'waiting'), row(1, 'starting', { to: 'b' })]))).toHaveLength(2);
    expect(reporter.lines(view([row(0, 'starting', { to: 'c' }), row(1, 'starting', { to: 'b' })]))).toEqual([
      'web/0 is starting on c',
    ]);
    expect(reporter.lines(view([row(0, 'healthy', { to: 'c' })]))).toEqual([
      'web/0 is healthy on c',
      'web/1 has moved to b',
    ]);
    reporter.lines(view([]));
    expect(reporter.verdict(view([]))).toEqual({ text: 'a is drained: 2 instances moved.', exit: 0 });
  });
  test('reports instances stopped early as a partial success, unless the drain was forced', () => {
    const reporter = new DrainReporter('a');
    reporter.lines(view([row(0, 'stopping', { why: 'the deadline' })]));
    expect(reporter.lines(view([]))).toEqual(['web/0 has stopped']);
    expect(reporter.verdict(view([]))).toEqual({
      text: 'a is drained. These instances stopped before their replacements were running: web/0',
      exit: 9,
    });
    expect(reporter.verdict(view([], { spec: buildDrained('a', { force: true }) })).exit).toBe(0);
  });
  test('does not report instances that stop last as stopped early', () => {
    const reporter = new DrainReporter('a');
    reporter.lines(view([row(0, 'stopping', { isLast: true })]));
    expect(reporter.lines(view([]))).toEqual(['web/0 has stopped']);
    expect(reporter.verdict(view([]))).toEqual({ text: 'a is drained.', exit: 0 });
  });
  test('reports the remaining tasks when one finishes', () => {
    const reporter = new DrainReporter('a');
    const left = (tasks: number) => view([], { left: { ordinary: 0, evacuating: 0, suspect: 0, tasks } });
    reporter.lines(left(2));
    expect(reporter.lines(left(1))).toEqual(['a is still running 1 task']);
  });
  test('a cancelled drain exits with 1', () => {
    expect(new DrainReporter('a').verdict(view([row(0, 'waiting')])).exit).toBe(1);
  });
});
