/** Checks the facts that `skep show` and the UI both render. */
import { describe, expect, test } from 'vitest';
import {
  buildCell,
  buildDesired,
  buildDrained,
  buildState,
  buildTask,
  builtAt,
} from '../../../test/kit/builders.ts';
import type { CellId } from '../../model/ids.ts';
import { cellView, lrpView } from '../../server/views/rows.ts';
import type { Description, TimeFormat } from './description.ts';
import { describeHost } from './host.ts';
import { describeService } from './service.ts';
import { describeTask } from './task.ts';

const time: TimeFormat = {
  now: builtAt,
  ago: (at) => `${builtAt - at} ms ago`,
  duration: (ms) => `${ms} ms`,
  localize: (message) => message,
};

const linesOf = (description: Description): string[] =>
  description.flatMap(({ title, facts }) => [
    ...(title === undefined ? [] : [`# ${title}`]),
    ...facts.map(({ label, text }) => (label ? `${label}: ${text}` : text)),
  ]);

describe('a service', () => {
  const described = (change: Parameters<typeof buildDesired>[0]) =>
    linesOf(describeService(lrpView(buildState({}), buildDesired(change)), time));

  test('lists the main settings, but no other defaults', () => {
    const lines = described({});
    expect(lines).toEqual(expect.arrayContaining(['command: image default', 'cores: no limit']));
    expect(lines.join('\n')).not.toMatch(/privileged|restart policy|sticky|: none/);
  });

  test('lists the restart policy, aliases and the timings of checks', () => {
    const lines = described({
      restart: { maxAttempts: 3 },
      service: { aliases: ['www'] },
      checks: [{ kind: 'tcp', port: 80, timeoutMs: 1_000, intervalMs: 30_000 }],
    });
    expect(lines).toEqual(
      expect.arrayContaining([
        'restart policy: max attempts 3',
        'aliases: www',
        'health checks: tcp,timeout=1s,every=30s:80',
      ]),
    );
  });
});

describe('a task', () => {
  test('shows its outcome, run time and each line of its result', () => {
    const times = { startedAt: builtAt - 90_500, firstCompletedAt: builtAt };
    const task = buildTask({ state: 'COMPLETED', exitCode: 0, result: 'one\ntwo\n', ...times });
    const lines = linesOf(describeTask(task, time));
    expect(lines.slice(0, 4)).toEqual([
      'state: completed successfully',
      'exit status: 0',
      'result: one',
      'two',
    ]);
    expect(lines).toContain('ran for: 1m30s');
  });

  test('gives the reason for a failure once', () => {
    const task = buildTask({ state: 'COMPLETED', failed: true, failureReason: 'task was cancelled' });
    const lines = linesOf(describeTask(task, time));
    expect(lines.filter((line) => line.includes('cancelled'))).toEqual(['why: task was cancelled']);
  });
});

test('a host that is empty is described as drained, without a deadline', () => {
  const specs = [buildDrained('a', { deadlineAt: builtAt + 60_000 })];
  const view = cellView(buildState({ cells: [buildCell('a')], specs }), 'a' as CellId);
  expect(view && linesOf(describeHost(view, time, {})).slice(0, 3)).toEqual([
    'state: drained',
    'Unschedulable: drained, requested 0 ms ago by uid 0: disk swap',
    'running: 0 instances, 0 tasks',
  ]);
});
